import { keepsOneOrder, partitionOfHash, rankZones, sortPreferenceLists, type WireTopology } from '@memdb/protocol';
import { PreferenceLists } from '../cluster/epochs/epoch-roles.js';
import type { LinkTraffic, PeerLink } from '../cluster/links/peer-link.js';
import type { Telemetry } from '../ports/telemetry.js';
import { rankGateways } from './gateways.js';

/** A link to another zone is long from this round-trip time on: it then takes more time than a sync or a round's work. */
const LONG_LINK_MS = 5;
/** How often the zones are ranked anew by the links' measurements. */
const RANKING_INTERVAL_MS = 200;

export interface ZonesOptions {
  readonly self: number;
  readonly topology: WireTopology;
  readonly telemetry: Telemetry;
  /** The connection to each peer, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
}

/**
 * How far the other members are from this node (docs/design/quorum.md#the-nearest-replicas). The topology says which
 * zone a member is in, and pings say how far that zone is.
 *
 * Invariant: the members of one zone are equally near. So in a cluster of one zone no measurement changes a route.
 */
export class Zones {
  /** Whether the members are in more than one zone. */
  areSeveral = false;
  /** The round-trip time to the farthest zone; 0 if no link is long. */
  longLinkMs = 0;
  readonly #options: ZonesOptions;
  #topology: WireTopology;
  #ownZone = '';
  #memberByUuid: ReadonlyMap<string, number> = new Map();
  #roundTripsMs: ReadonlyMap<string, number> = new Map();
  #ranks: ReadonlyMap<string, number> = new Map();
  #trafficByZone: ReadonlyMap<string, LinkTraffic> = new Map();
  #nearest!: PreferenceLists;
  #followers!: PreferenceLists;
  #gateways!: PreferenceLists;
  #rankedMs: number = Number.NEGATIVE_INFINITY;

  constructor(options: ZonesOptions) {
    this.#options = options;
    this.#topology = options.topology;
    this.onEpoch(options.topology);
  }

  /** The current replicas of a partition: the nearest first, and equally near ones as in its preference list. */
  nearestReplicas(partition: number): Uint16Array {
    return this.#nearest.of(partition);
  }

  nearestReplicasOfHash(hash: number): Uint16Array {
    return this.nearestReplicas(partitionOfHash(hash, this.#topology.partitions));
  }

  /** Likewise, but of equally near replicas this node's gateway to their copyset comes first. */
  gatewaysOfHash(hash: number): Uint16Array {
    return this.#gateways.of(partitionOfHash(hash, this.#topology.partitions));
  }

  /** Like `nearestReplicas`, but with one order the list goes round from this node. So each replica comes first for one of the others. */
  followersOf(partition: number): Uint16Array {
    return this.#followers.of(partition);
  }

  /** The number of the member with this UUID; 0 for any other. */
  memberOf(uuid: string | undefined): number {
    return uuid === undefined ? 0 : (this.#memberByUuid.get(uuid) ?? 0);
  }

  onEpoch(topology: WireTopology): void {
    const { nodes } = topology;
    this.#topology = topology;
    this.#ownZone = nodes.find(({ number }) => number === this.#options.self)?.zone ?? this.#ownZone;
    this.#memberByUuid = new Map(nodes.map(({ uuid, number }) => [uuid, number]));
    const otherZones = [...new Set(nodes.map(({ zone }) => zone))].filter((zone) => zone !== this.#ownZone);
    this.areSeveral = otherZones.length !== 0;
    this.#trafficByZone = new Map(otherZones.map((zone) => [zone, this.#registerMetrics(zone)]));
    this.#ranks = new Map();
    this.#update();
  }

  /** A joining node chooses its sources as soon as it has links. */
  onUp(): void {
    if (this.areSeveral) this.#update();
  }

  sweep(nowMs: number): void {
    if (!this.areSeveral || nowMs - this.#rankedMs < RANKING_INTERVAL_MS) return;
    this.#rankedMs = nowMs;
    this.#update();
  }

  #update(): void {
    const { links } = this.#options;
    const { nodes, owners, replicas } = this.#topology;
    const roundTripsMs = new Map([[this.#ownZone, 0]]);
    for (const { number, zone } of nodes) {
      const roundTrip = links[number]?.roundTrip;
      const ms = roundTrip?.isMeasured === true ? roundTrip.ms : Number.POSITIVE_INFINITY;
      roundTripsMs.set(zone, Math.min(ms, roundTripsMs.get(zone) ?? ms));
    }
    this.#roundTripsMs = roundTripsMs;
    this.longLinkMs = Math.max(0, ...[...roundTripsMs.values()].filter(isLong));
    for (const { number, zone } of nodes) {
      const link = links[number];
      if (link === undefined) continue;
      link.crossZoneTraffic = this.#trafficByZone.get(zone);
      link.isLong = isLong(roundTripsMs.get(zone) ?? 0);
    }
    const ranks = rankZones(roundTripsMs, this.#ownZone);
    if ([...ranks].every(([zone, rank]) => this.#ranks.get(zone) === rank)) return;
    this.#ranks = ranks;
    const rankByMember = new Map(nodes.map(({ number, zone }) => [number, ranks.get(zone)]));
    const sorted = (lists: Uint16Array, by: ReadonlyMap<number, number | undefined>): Uint16Array =>
      new Set(by.values()).size < 2 ? lists : sortPreferenceLists(lists, replicas, (member) => by.get(member) ?? 0);
    const byGateway = sorted(owners, rankGateways(this.#topology, this.#options.self));
    this.#nearest = new PreferenceLists(sorted(owners, rankByMember), replicas);
    const fromSelf = keepsOneOrder(this.#topology) ? rotatedTo(this.#options.self, owners, replicas) : owners;
    this.#followers = new PreferenceLists(sorted(fromSelf, rankByMember), replicas);
    this.#gateways = new PreferenceLists(sorted(byGateway, rankByMember), replicas);
  }

  #registerMetrics(zone: string): LinkTraffic {
    const { telemetry } = this.#options;
    const readSeconds = (): number | undefined => {
      const ms = zone === this.#ownZone ? undefined : this.#roundTripsMs.get(zone);
      return ms !== undefined && Number.isFinite(ms) ? ms / 1000 : undefined;
    };
    telemetry.gauge('zone_round_trip_seconds', 'Round-trip time to another zone.', readSeconds, { to: zone });
    const help =
      'Bytes between zones on the connections that this node opened to other nodes. TCP and TLS overhead does not count.';
    return {
      sent: telemetry.counter('cross_zone_bytes_total', help, { from: this.#ownZone, to: zone }),
      received: telemetry.counter('cross_zone_bytes_total', help, { from: zone, to: this.#ownZone }),
    };
  }
}

/** Each list that has the member begins with it. */
function rotatedTo(member: number, lists: Uint16Array, replicas: number): Uint16Array {
  const rotated = new Uint16Array(lists.length);
  for (let start = 0; start < lists.length; start += replicas) {
    const shift = Math.max(0, lists.subarray(start, start + replicas).indexOf(member));
    for (let at = 0; at < replicas; at++) rotated[start + at] = lists[start + ((at + shift) % replicas)];
  }
  return rotated;
}

function isLong(roundTripMs: number): boolean {
  return roundTripMs >= LONG_LINK_MS && Number.isFinite(roundTripMs);
}
