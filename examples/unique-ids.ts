/**
 * Numbers that are given out once, by any number of processes: each takes a range from a counter and needs no further
 * request until it is used up.
 *
 *     const orders = new UniqueIds(db, 'ids:order', 1000n);
 *     const id = await orders.next();                          // 1n, 2n, … with gaps, never the same twice
 *
 * An add counts exactly once and answers with the new value, so two adds are never told the same end of a range.
 * A range whose add ended with an error, or that its process did not use up, is left out: ids are unique and grow within
 * one process, but have gaps, and those of different processes are in no order. No program may add to the counter at consistency `one`.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, MemDbError } from '@memdb/client';

const PAUSE_MS = 100;

export class UniqueIds {
  readonly #db: Client;
  readonly #name: string;
  readonly #size: bigint;
  /** The next id to give, and the first that is not this process's. */
  #next = 0n;
  #end = 0n;
  /** A range that is being taken: all who wait, wait for the same one. */
  #taking: Promise<void> | undefined;

  /** `size`: ids in a range; about as many as are lost when the process ends. */
  constructor(db: Client, name: string, size: bigint) {
    this.#db = db;
    this.#name = name;
    this.#size = size;
  }

  async next(): Promise<bigint> {
    while (this.#next >= this.#end) {
      this.#taking ??= this.#take().finally(() => {
        this.#taking = undefined;
      });
      await this.#taking;
    }
    return this.#next++;
  }

  async #take(): Promise<void> {
    for (;;) {
      try {
        const last = await this.#db.counter(this.#name).add(this.#size);
        this.#next = last - this.#size + 1n;
        this.#end = last + 1n;
        return;
      } catch (error) {
        // Whether that add counts or not, its range is nobody's: another one is taken.
        if (!(error instanceof MemDbError && error.retryable)) throw error;
        await delay(PAUSE_MS);
      }
    }
  }
}
