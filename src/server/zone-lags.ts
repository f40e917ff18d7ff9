import { type LagReport, summarizeZones, type WireTopology, type ZoneSummary } from '@memdb/protocol';
import { hasServingMajority } from '../cluster/epochs/epoch-roles.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { allRootKeys, type RootKey } from '../model/root-keys.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Turn } from '../ports/turn.js';
import type { OutgoingStream } from '../replicas/outgoing-stream.js';
import { StreamLag } from '../replicas/stream-lag.js';
import type { MissingPageFetcher } from '../serial/collections/page-pulls.js';
import type { Store } from '../storage/store.js';

const SAMPLE_INTERVAL_MS = 20;

export interface ZoneLagsOptions {
  readonly self: number;
  readonly topology: WireTopology;
  readonly store: Store;
  readonly turn: Turn;
  readonly telemetry: Telemetry;
  readonly links: readonly (PeerLink | undefined)[];
  readonly streams: readonly (OutgoingStream | undefined)[];
  readonly reachable: (member: number) => boolean;
  readonly isCaughtUp: () => boolean;
  readonly pulls: Pick<MissingPageFetcher, 'unfinished'>;
}

/** How far each zone is behind, as this node sees it (docs/reference/regions.md#watch-the-lag). */
export class ZoneLags {
  readonly #options: ZoneLagsOptions;
  readonly #rootKeys: readonly RootKey[];
  #topology!: WireTopology;
  #zones: readonly ZoneSummary[] = [];
  #byMember: ReadonlyMap<number, StreamLag> = new Map();
  #sampledMs: number;
  readonly #startedMs: number;
  #caughtUpMs: number | undefined;

  constructor(options: ZoneLagsOptions) {
    this.#options = options;
    this.#rootKeys = allRootKeys(options.topology.hashSeed);
    this.#sampledMs = options.turn.nowMs;
    this.#startedMs = options.turn.nowMs;
    this.onEpoch(options.topology);
  }

  onEpoch(topology: WireTopology): void {
    const { telemetry, turn } = this.#options;
    this.#topology = topology;
    this.#zones = summarizeZones(topology, []);
    const members = topology.nodes.map(({ number }) => number);
    this.#byMember = new Map(
      members.map((member) => [member, this.#byMember.get(member) ?? new StreamLag(turn.nowMs)]),
    );
    for (const { zone } of this.#zones) {
      const read = (figure: (summary: ZoneSummary) => number) => (): number | undefined =>
        this.#zones.filter((summary) => summary.zone === zone).map(figure)[0];
      telemetry.gauge(
        'zone_lag_seconds',
        'Age of the oldest write that this zone may lack. Take the largest of all nodes.',
        read((one) => this.#secondsOf(one)),
        { of: zone },
      );
      telemetry.gauge(
        'zone_loss_stops_cluster',
        '1 if the cluster cannot serve all keys without this zone.',
        read((one) => Number(one.lossStopsCluster)),
        { of: zone },
      );
    }
  }

  sweep(nowMs: number): void {
    if (nowMs - this.#sampledMs < SAMPLE_INTERVAL_MS) return;
    const { streams, store, reachable, isCaughtUp } = this.#options;
    this.#sampledMs = nowMs;
    if (this.#hasMajority() && isCaughtUp()) this.#caughtUpMs = nowMs;
    for (const [member, lag] of this.#byMember) {
      const stream = streams[member];
      if (stream !== undefined) lag.sample(stream, reachable(member), store.lastLsn, nowMs);
    }
  }

  msTo(member: number): number | undefined {
    const lag = this.#byMember.get(member);
    return lag?.isKnown === true ? lag.ms : undefined;
  }

  #hasMajority(): boolean {
    const { reachable } = this.#options;
    return (
      this.#topology.nodes.every(({ number }) => reachable(number)) || hasServingMajority(this.#topology, reachable)
    );
  }

  report(): LagReport {
    const { links, pulls, store, turn } = this.#options;
    const hashes = new Set(pulls.unfinished.map(({ hash }) => hash));
    const roots = this.#rootKeys.filter(({ hash }) => hashes.has(hash));
    const secondsSince = (atMsOf: (link: PeerLink) => number | undefined): Record<number, number> =>
      Object.fromEntries(
        links.flatMap((link) => {
          const atMs = link && atMsOf(link);
          return link === undefined || atMs === undefined ? [] : [[link.number, inSeconds(turn.nowMs - atMs)]];
        }),
      );
    return {
      zones: this.#zones.map((summary) => ({ zone: summary.zone, seconds: this.#secondsOf(summary) })),
      heard: secondsSince((link) => link.clock?.heardMs),
      inStep: secondsSince((link) => link.inStepAtMs),
      behindSeconds: this.#caughtUpMs === undefined ? null : inSeconds(this.#sampledMs - this.#caughtUpMs),
      databases: roots.map(({ database }) => database),
      collections: hashes.size - roots.length,
      dropped: this.#rootKeys.flatMap(({ database, hash, key }) => (store.serial.isDropped(hash, key) ? database : [])),
    };
  }

  #secondsOf({ nodes }: ZoneSummary): number {
    const { self, pulls, links, reachable } = this.#options;
    const streamsMs = nodes.map((member) => this.#byMember.get(member)?.ms ?? 0);
    if (nodes.includes(self))
      streamsMs.push(...links.flatMap((link) => (link && reachable(link.number) ? link.lagMs : [])));
    // No stream shows what this node lacks while it fetches pages, or from a cut until it has caught up.
    const ownSinceMs = nodes.includes(self)
      ? [this.#caughtUpMs ?? this.#startedMs, ...pulls.unfinished.map(({ sinceMs }) => sinceMs)]
      : [];
    return inSeconds(Math.max(...streamsMs, ...ownSinceMs.map((ms) => this.#sampledMs - ms)));
  }
}

function inSeconds(ms: number): number {
  return Math.max(0, Math.round(ms)) / 1000;
}
