import type { Operation } from '../request/operation.js';

/** The operations that wait until the watches from `now` which were made before them have their place in the logs. */
export class HeldCalls {
  /** The numbers of the holds that have not ended, the oldest first. */
  readonly #open: Set<number> = new Set();
  /** By the number of an operation: the last hold that began before it. */
  readonly #lastHolds: Map<number, number> = new Map();
  #last = 0;

  /** Returns the function that ends the hold. */
  hold(): () => void {
    const hold = ++this.#last;
    this.#open.add(hold);
    return () => {
      this.#open.delete(hold);
      const [oldest = Number.POSITIVE_INFINITY] = this.#open;
      for (const [number, last] of this.#lastHolds) {
        if (last >= oldest) break;
        this.#lastHolds.delete(number);
      }
    };
  }

  /** Takes an operation that starts now, and returns whether it must wait. Only requests about data do. Hot path. */
  takes({ number, lane, prepared, innerKeys }: Operation): boolean {
    if (this.#open.size === 0 || lane !== undefined || prepared?.isLongPoll === true) return false;
    if (prepared?.target.kind === 'any' || prepared?.target.kind === 'node' || innerKeys?.isOfWatch) return false;
    this.#lastHolds.set(number, this.#last);
    return true;
  }

  has({ number }: Operation): boolean {
    return this.#lastHolds.has(number);
  }
}
