import { siblingsOf, type WireTopology } from '@memdb/protocol';
import { rowOf } from '../cluster/epochs/epoch-roles.js';
import { MEMORY_BYTES_MAX, MEMORY_BYTES_MIN } from '../config/processes.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Store } from '../storage/store.js';
import type { NodeConfig } from './options.js';

const STEP_MS = 1000;
/** The bound on memory falls no faster than to this part in a step: what was handed over is freed when compaction gets to it. */
const FALLS_TO = 0.97;
/** And it does not stay further above what is in use. */
const SPARE = 1.5;

export interface StorageShareOptions {
  readonly uuid: string;
  /** Its bounds are those of the whole server. */
  readonly totals: NodeConfig['storage'];
  readonly store: Store;
  readonly timers: Timers;
  readonly topology: () => WireTopology;
  /** Partitions that the node owned, and has not handed over yet. */
  readonly holdings: () => readonly number[];
}

/**
 * Gives one process of a server the part of `max_memory` and `max_entries` that it holds of the server's partitions. Equal parts
 * would not do: when one process becomes four, the first holds everything until it has handed over.
 */
export class StorageShare {
  readonly #options: StorageShareOptions;
  #timer: Timer | undefined;
  #memoryBytes = 0;

  constructor(options: StorageShareOptions) {
    this.#options = options;
    this.update();
  }

  /** Called by itself, and when an epoch has come into force, after `holdings` knows of it. */
  update(): void {
    const { totals, store, timers } = this.#options;
    const share = this.#share();
    const lagging = Math.min(this.#memoryBytes * FALLS_TO, store.accountedBytes * SPARE);
    this.#memoryBytes = Math.min(MEMORY_BYTES_MAX, Math.max(totals.memoryBytesMax * share, MEMORY_BYTES_MIN, lagging));
    store.bounds.memoryBytesMax = Math.min(totals.memoryBytesMax, Math.floor(this.#memoryBytes));
    store.bounds.entriesMax = Math.ceil(totals.entriesMax * share);
    this.stop();
    this.#timer = timers.start(STEP_MS, () => this.update());
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
  }

  /** Above 0: a bound of 0 would be none. */
  #share(): number {
    const { uuid, holdings } = this.#options;
    const topology = this.#options.topology();
    const server = siblingsOf(topology.nodes, uuid);
    const self = server.find((node) => node.uuid === uuid)?.number ?? 0;
    const siblings = new Set(server.map(({ number }) => number));
    const own = new Set(holdings());
    const all = new Set(own);
    for (const { owners, replicas } of [topology, topology.pending ?? topology]) {
      for (let partition = 0; partition < topology.partitions; partition++) {
        const row = rowOf(owners, replicas, partition);
        if (row.includes(self)) own.add(partition);
        if (row.some((owner) => siblings.has(owner))) all.add(partition);
      }
    }
    return Math.max(1, own.size) / Math.max(1, all.size);
  }
}
