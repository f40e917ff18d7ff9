import { BodyReader, viewOf } from '@memdb/protocol';
import type { Store } from '../../storage/store.js';

const LEDGER_META_NAME = 'filled-partitions';

/**
 * Logs which partitions this node has filled (copied from their replicas) for a reconfiguration. The record names the
 * epoch that began the reconfiguration, so it cannot be mistaken for the progress of another one.
 *
 * Layout: u32 epoch that began the reconfiguration, then a bit for each partition.
 */
export class CopiedPartitionsLedger {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Reads which partitions this node has finished copying for the reconfiguration that began in epoch `begun`. */
  read(begun: number): number[] {
    const kept = this.#store.meta(LEDGER_META_NAME);
    if (kept === undefined) return [];
    const reader = new BodyReader(LEDGER_META_NAME, kept, viewOf(kept), 0, kept.length);
    if (reader.u32('epoch') !== begun) return [];
    const filled: number[] = [];
    for (let at = reader.at; at < reader.end; at++) {
      for (let bit = 0; bit < 8; bit++) if ((kept[at] & (1 << bit)) !== 0) filled.push((at - reader.at) * 8 + bit);
    }
    return filled;
  }

  /** Logs which partitions this node has finished copying. Calls `done` once this record and their data are synced. */
  write(begun: number, filled: Iterable<number>, partitions: number, done: () => void): void {
    const bytes = new Uint8Array(4 + Math.ceil(partitions / 8));
    viewOf(bytes).setUint32(0, begun, true);
    for (const partition of filled) bytes[4 + (partition >>> 3)] |= 1 << (partition & 7);
    this.#store.putMeta(LEDGER_META_NAME, bytes);
    this.#store.syncNow(done);
  }
}
