import { MemDbError } from '@memdb/protocol';
import { RedisError } from './reply.js';

/** Maximum number of operations in flight for one command, transaction or HTTP request. */
export const KEYS_IN_FLIGHT_MAX = 256;

/** Errors that affect only one key. */
const SINGLE_KEY_ERRORS: ReadonlySet<string> = new Set(['key-empty', 'key-too-large', 'value-too-large']);

/** Runs an operation for each of many keys, `KEYS_IN_FLIGHT_MAX` at a time. Concurrent calls of `map` share that limit. */
export class KeyConcurrencyLimiter {
  #free: number = KEYS_IN_FLIGHT_MAX;
  readonly #waiting: (() => void)[] = [];

  /**
   * Starts no more operations after an error that may affect every key, such as a timeout. Rejects with the first
   * error, but only once no operation is in flight, so that later commands cannot overtake them.
   */
  async map<Item, Result>(items: readonly Item[], run: (item: Item) => Promise<Result>): Promise<Result[]> {
    const results = new Array<Result>(items.length);
    const errors: unknown[] = [];
    let next = 0;
    const work = async (): Promise<void> => {
      while (next < items.length) {
        const at = next++;
        try {
          results[at] = await run(items[at]);
        } catch (error) {
          // An expected error must not hide an unexpected one.
          if (errors.length === 0 || !(error instanceof MemDbError || error instanceof RedisError)) errors[0] = error;
          if (!(error instanceof MemDbError && SINGLE_KEY_ERRORS.has(error.code))) next = items.length;
        }
      }
      this.#releaseSlot();
    };
    const workers: Promise<void>[] = [];
    while (next < items.length) {
      if (this.#free > 0) this.#free--;
      else await new Promise<void>((resolve) => this.#waiting.push(resolve));
      workers.push(work());
    }
    await Promise.all(workers);
    if (errors.length > 0) throw errors[0];
    return results;
  }

  #releaseSlot(): void {
    const wake = this.#waiting.shift();
    if (wake === undefined) this.#free++;
    else wake();
  }
}
