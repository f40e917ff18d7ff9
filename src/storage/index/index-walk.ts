import { type IndexScanCallback, type KeyIndex, PARTITION_END_POSITION } from './hash-table.js';

/** Skipping a whole partition is charged to a step's budget like scanning this many index slots. */
const SKIPPED_PARTITION_COST_SLOTS = 16;

/** Visits all keys of the index, a slice per call, and starts over at the end. The index may change between calls. */
export class IndexWalk {
  readonly #index: KeyIndex;
  readonly #skips: (partition: number) => boolean;
  #partition = 0;
  /** Position (a mixed hash) in the current partition at which the next step continues. */
  #from = 0;

  constructor(index: KeyIndex, skips: (partition: number) => boolean) {
    this.#index = index;
    this.#skips = skips;
  }

  /** Visits the keys in about `slots` slots. Returns true when a pass over all partitions is complete. */
  step(slots: number, visit: IndexScanCallback): boolean {
    const index = this.#index;
    for (let left = slots; left > 0;) {
      if (this.#partition >= index.partitions) {
        this.#partition = 0;
        return true;
      }
      const isSkipped = this.#skips(this.#partition);
      const cost = isSkipped ? SKIPPED_PARTITION_COST_SLOTS : Math.min(left, index.slotsOf(this.#partition));
      this.#from = isSkipped ? PARTITION_END_POSITION : index.scanHashRange(this.#partition, this.#from, cost, visit);
      left -= cost;
      if (this.#from === PARTITION_END_POSITION) {
        this.#partition++;
        this.#from = 0;
      }
    }
    return false;
  }
}
