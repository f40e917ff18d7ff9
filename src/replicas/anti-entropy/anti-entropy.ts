import type { WireTopology } from '@memdb/protocol';
import type { ReplicaSets } from '../../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../../cluster/links/peer-link.js';
import type { Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import type { Store } from '../../storage/store.js';
import { ANTI_ENTROPY_TICK_MS } from './limits.js';
import { type AntiEntropyMetrics, antiEntropyMetrics } from './metrics.js';
import { PeerAntiEntropy } from './peer-anti-entropy.js';

export interface AntiEntropyOptions {
  readonly self: number;
  readonly topology: WireTopology;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly turn: Turn;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  /** The connection to each peer, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
  /** Called when fetched versions include writes that this node coordinated and then lost in a crash. */
  readonly onOwnWritesRecovered: () => void;
}

/** Anti-entropy: keeps a `PeerAntiEntropy` for each other member. */
export class AntiEntropy {
  /** The state of anti-entropy with each peer, indexed by member number. */
  readonly peers: (PeerAntiEntropy | undefined)[] = [];
  readonly #options: AntiEntropyOptions;
  readonly #counters: AntiEntropyMetrics;
  #timer: Timer | undefined;

  constructor(options: AntiEntropyOptions) {
    this.#options = options;
    const { topology, telemetry } = options;
    this.#counters = antiEntropyMetrics(telemetry);
    telemetry.gauge(
      'audit_differing_partitions',
      'Partitions that differ from a peer and are being repaired. It should return to 0.',
      () => this.peers.reduce((sum, peer) => sum + (peer?.differing ?? 0), 0),
    );
    this.onEpoch(topology);
    this.#tick();
  }

  onEpoch(topology: WireTopology): void {
    const { self, sets, store, turn, links } = this.#options;
    const shared = new Map<number, number[]>();
    for (let partition = 0; partition < topology.partitions; partition++) {
      if (!sets.ofPartition(partition).coordinates) continue;
      for (const replica of sets.preference(partition))
        shared.set(replica, [...(shared.get(replica) ?? []), partition]);
    }
    for (const peer of this.peers) peer?.close();
    this.peers.length = 0;
    for (const { number } of topology.nodes) {
      if (number === self) continue;
      const peer = new PeerAntiEntropy({
        store,
        turn,
        counters: this.#counters,
        shared: shared.get(number) ?? [],
        self,
        onFetched: (returned) => {
          if (returned) this.#options.onOwnWritesRecovered();
          turn.wake();
        },
      });
      this.peers[number] = peer;
      const link = links[number];
      if (link?.isUp === true) peer.open(link);
    }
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

  readonly #tick = (): void => {
    const { timers, turn } = this.#options;
    for (const peer of this.peers) peer?.tick(turn.nowMs);
    const isRepairing = this.peers.some((peer) => peer !== undefined && peer.differing !== 0);
    this.#timer = timers.start((isRepairing ? 1 : 2) * ANTI_ENTROPY_TICK_MS, this.#tick, 'tick');
  };
}
