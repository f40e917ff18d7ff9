import { frameEpoch, type WireTopology } from '@memdb/protocol';
import type { ReplicaSets } from '../../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../../cluster/links/peer-link.js';
import type { LamportClock } from '../../model/lamport-clock.js';
import { AUDIT_TICK_MS } from '../../model/limits.js';
import type { Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import type { Store } from '../../storage/store.js';
import { type ComparisonMetrics, comparisonMetrics } from './metrics.js';
import { PeerComparison } from './peer-comparison.js';
import { Purger } from './purger.js';

const MS_PER_SECOND = 1000;

export interface ComparisonOptions {
  readonly self: number;
  readonly topology: WireTopology;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly lamport: LamportClock;
  readonly turn: Turn;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  /** By member number. */
  readonly links: readonly (PeerLink | undefined)[];
  /** Versions that this node had coordinated, and lost in a crash, came back. */
  readonly onReturned: () => void;
}

/** Anti-entropy: keeps a `PeerComparison` for each other member, and a `Purger` that acts on their evidence. */
export class Comparison {
  /** By member number. */
  readonly peers: (PeerComparison | undefined)[] = [];
  purger: Purger;
  readonly #options: ComparisonOptions;
  readonly #counters: ComparisonMetrics;
  /** For each partition that this node owns: the members about which a purge needs evidence. */
  #others: Map<number, readonly number[]> = new Map();
  /** Members that have a gauge already. */
  readonly #measured: Set<number> = new Set();
  #timer: Timer | undefined;

  constructor(options: ComparisonOptions) {
    this.#options = options;
    const { topology, turn, telemetry } = options;
    this.#counters = comparisonMetrics(telemetry);
    telemetry.gauge('purge_oldest_seconds', 'How long the partition that waits longest has not been purged.', () => {
      return this.purger.oldestMs(turn.nowMs) / MS_PER_SECOND;
    });
    telemetry.gauge('audit_differing_partitions', 'Partitions that differ from a peer and are being looked into.', () =>
      this.peers.reduce((sum, peer) => sum + (peer?.differing ?? 0), 0),
    );
    this.purger = this.#configure(topology);
    this.#tick();
  }

  /**
   * Another epoch is in force. Earlier evidence is discarded, because there may be new owners, which hold nothing yet.
   * A partition is not purged while its owners change, for want of evidence about the new ones, nor before each former
   * owner has reported that it has dropped it (`onReleased`).
   */
  onEpoch(topology: WireTopology): void {
    this.purger = this.#configure(topology);
  }

  #configure(topology: WireTopology): Purger {
    const { self, sets, store, turn, links } = this.#options;
    this.#others = new Map();
    const shared = new Map<number, number[]>();
    const former = new Map<number, number[]>();
    for (const { partition, node } of topology.former) former.set(partition, [...(former.get(partition) ?? []), node]);
    for (let partition = 0; partition < topology.partitions; partition++) {
      const set = sets.ofPartition(partition);
      if (!set.coordinates) continue;
      const others = new Set([...set.members, ...(former.get(partition) ?? [])]);
      others.delete(self);
      this.#others.set(partition, [...others]);
      for (const owner of sets.preference(partition)) shared.set(owner, [...(shared.get(owner) ?? []), partition]);
    }
    for (const peer of this.peers) peer?.close();
    this.peers.length = 0;
    for (const { number } of topology.nodes) {
      if (number === self) continue;
      const peer: PeerComparison = new PeerComparison({
        store,
        counters: this.#counters,
        shared: shared.get(number) ?? [],
        partitions: topology.partitions,
        onEqual: (partition) => {
          // The result is from an earlier epoch, and only became durable now.
          if (this.peers[number] !== peer) return;
          this.purger.onEqual(partition);
        },
        self,
        onFetched: (returned) => {
          if (returned) this.#options.onReturned();
          turn.wake();
        },
      });
      this.peers[number] = peer;
      const link = links[number];
      if (link?.isUp === true) peer.open(link);
      this.#measure(number);
    }
    return new Purger({ ...this.#options, counters: this.#counters, others: this.#others, peers: this.peers });
  }

  #measure(member: number): void {
    if (this.#measured.has(member)) return;
    this.#measured.add(member);
    this.#options.telemetry.gauge(
      'purge_blocked_partitions',
      'Partitions that cannot be purged for want of a comparison with this member.',
      () => this.purger.blockedBy(member),
      { member },
    );
  }

  /** A former owner reports in this epoch that it has dropped the partition, so purges no longer wait for it. */
  onReleased(partition: number, node: number): void {
    if (this.#options.sets.ofPartition(partition).members.includes(node)) return;
    const others = this.#others.get(partition);
    if (others?.includes(node) === true)
      this.#others.set(
        partition,
        others.filter((other) => other !== node),
      );
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
    for (const peer of this.peers) peer?.close();
  }

  onUp(link: PeerLink): void {
    this.peers[link.number]?.open(link);
  }

  onDown(link: PeerLink): void {
    this.peers[link.number]?.close();
  }

  /** A reply on a peer link to a question of a comparison. */
  onReply(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (frameEpoch(view, start) !== this.#options.sets.epoch) return;
    this.peers[link.number]?.onReply(bytes, view, start, end, this.#options.turn.nowMs);
  }

  readonly #tick = (): void => {
    const { timers, turn } = this.#options;
    for (const peer of this.peers) peer?.tick(turn.nowMs);
    this.purger.tick(turn.nowMs, turn.wallMs);
    this.#timer = timers.start(AUDIT_TICK_MS, this.#tick);
  };
}
