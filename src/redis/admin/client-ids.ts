import { readCounter, viewOf, writeCounter } from '@memdb/protocol';
import { RecordKind, recordBytes } from '../../model/record.js';
import type { Store } from '../../storage/store.js';

/** A node's number has 16 bits, which leaves 37 of a safe integer. */
const NUMBERS_PER_NODE: number = 2 ** 37;
const BLOCK: number = 2 ** 20;
const EXTRA_BLOCKS_META = 'redis-id-blocks';

/** An id below 2^53 that no other node of the cluster gives, since member numbers are never used again. */
export function clusterWideId(member: number, number: number): number {
  return member * NUMBERS_PER_NODE + (number % NUMBERS_PER_NODE);
}

/**
 * Numbers a node's Redis connections, so that no number comes again after a restart. Each start has a block of numbers,
 * which follows from the restart count and needs no write. A run that has half a block left logs that it takes another.
 */
export class ConnectionNumbers {
  readonly #store: Pick<Store, 'meta' | 'putMeta' | 'admission'>;
  readonly #generation: number;
  /** The blocks that all runs have taken beyond their first. */
  #extraBlocks: number;
  #last: number;

  constructor(store: Pick<Store, 'meta' | 'putMeta' | 'admission'>, generation: number) {
    const saved = store.meta(EXTRA_BLOCKS_META);
    this.#store = store;
    this.#generation = generation;
    this.#extraBlocks = saved === undefined ? 0 : readCounter(viewOf(saved), 0);
    this.#last = (generation - 1 + this.#extraBlocks) * BLOCK;
  }

  next(): number {
    if ((this.#generation + this.#extraBlocks) * BLOCK - this.#last < BLOCK / 2) this.#takeBlock();
    return ++this.#last;
  }

  /** On a full disk the next connection tries again. */
  #takeBlock(): void {
    const value = new Uint8Array(8);
    if (this.#store.admission(recordBytes(EXTRA_BLOCKS_META.length, value.length), RecordKind.tombstone) !== 'ok')
      return;
    writeCounter(viewOf(value), 0, ++this.#extraBlocks);
    this.#store.putMeta(EXTRA_BLOCKS_META, value);
  }
}
