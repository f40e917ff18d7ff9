import { siblingsOf, type WireTopology } from '@memdb/protocol';
import { preferenceListOf } from '../cluster/epochs/epoch-roles.js';
import { MEMORY_BYTES_MAX, MEMORY_BYTES_MIN } from '../config/processes.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Store } from '../storage/store.js';
import type { NodeConfig } from './options.js';

const UPDATE_INTERVAL_MS = 1000;
/**
 * When this process's share of the server's memory shrinks, its limit is lowered gradually, by this factor per update,
 * since compaction is slow to free the data that was handed over to other nodes.
 */
const MEMORY_LIMIT_DECAY_PER_UPDATE = 0.97;
/** While the limit is being lowered step by step, it stays at most this factor above the memory in use. */
const MEMORY_HEADROOM_FACTOR = 1.5;

export interface ProcessStorageQuotaOptions {
  readonly uuid: string;
  /** The limits of the whole server. */
  readonly totals: () => NodeConfig['storage'];
  readonly store: Store;
  readonly timers: Timers;
  readonly topology: () => WireTopology;
  /** Returns the partitions that this node used to replicate, and has not handed over to their new replicas yet. */
  readonly holdings: () => readonly number[];
}

/**
 * Divides a server's `max_memory` and `max_entries` among its processes, in proportion to the partitions that each
 * holds. Equal parts would not work: when one process becomes four, the first holds everything until it has handed
 * over.
 */
export class ProcessStorageQuota {
  readonly #options: ProcessStorageQuotaOptions;
  #timer: Timer | undefined;
  #memoryLimitBytes = 0;

  constructor(options: ProcessStorageQuotaOptions) {
    this.#options = options;
    this.recomputeLimits();
  }

  /**
   * Recomputes this process's share of the memory and entry limits. Runs every second, and after each topology change.
   */
  recomputeLimits(): void {
    const { store, timers } = this.#options;
    const totals = this.#options.totals();
    const share = this.#ownFractionOfServerPartitions();
    const lagging = Math.min(
      this.#memoryLimitBytes * MEMORY_LIMIT_DECAY_PER_UPDATE,
      store.accountedBytes * MEMORY_HEADROOM_FACTOR,
    );
    this.#memoryLimitBytes = Math.min(
      MEMORY_BYTES_MAX,
      Math.max(totals.memoryBytesMax * share, MEMORY_BYTES_MIN, lagging),
    );
    store.bounds.memoryBytesMax = Math.min(totals.memoryBytesMax, Math.floor(this.#memoryLimitBytes));
    store.bounds.entriesMax = Math.ceil(totals.entriesMax * share);
    this.stop();
    this.#timer = timers.start(UPDATE_INTERVAL_MS, () => this.recomputeLimits(), 'tick');
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
  }

  /** This process's fraction of the server's partitions. Never 0, because a limit of 0 means no limit. */
  #ownFractionOfServerPartitions(): number {
    const { uuid, holdings } = this.#options;
    const topology = this.#options.topology();
    const server = siblingsOf(topology.nodes, uuid);
    const self = server.find((node) => node.uuid === uuid)?.number ?? 0;
    const siblings = new Set(server.map(({ number }) => number));
    const own = new Set(holdings());
    const all = new Set(own);
    for (const { owners, replicas } of [topology, topology.pending ?? topology]) {
      for (let partition = 0; partition < topology.partitions; partition++) {
        const row = preferenceListOf(owners, replicas, partition);
        if (row.includes(self)) own.add(partition);
        if (row.some((replica) => siblings.has(replica))) all.add(partition);
      }
    }
    return Math.max(1, own.size) / Math.max(1, all.size);
  }
}
