import { MemDbError } from '@memdb/client';
import { latin1 } from '../../terminal/value-text.js';
import { bringCounter } from './bring-counter.js';
import type { BulkWriterOptions } from './bulk-writer.js';

/** How many counters are set concurrently. */
const UNDER_WAY = 64;
/** Errors that concern one counter, not the cluster. */
const COUNTER_ERRORS: readonly string[] = ['bad-request', 'key-too-large', 'counter-overflow'];

/** Sets many counters, several at a time. If a counter is given several times, the last value wins. */
export class CounterWriter {
  readonly #options: BulkWriterOptions;
  readonly #underWay: Map<string, Promise<void>> = new Map();
  #failure: unknown;
  written = 0;
  kept = 0;

  constructor(options: BulkWriterOptions) {
    this.#options = options;
  }

  /** Waits while too many counters are in flight; rejects once one has failed for good. */
  async add(name: Uint8Array, value: bigint, place: string): Promise<void> {
    const id = latin1(name);
    await this.#underWay.get(id);
    while (this.#underWay.size >= UNDER_WAY) await Promise.race(this.#underWay.values());
    if (this.#failure !== undefined) throw this.#failure;
    const work = this.#bring(name, value, place)
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => this.#underWay.delete(id));
    this.#underWay.set(id, work);
  }

  async finish(): Promise<void> {
    await Promise.all(this.#underWay.values());
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #bring(name: Uint8Array, value: bigint, place: string): Promise<void> {
    const { client, keepsExisting, timeoutMs, onRefused } = this.#options;
    try {
      if ((await bringCounter(client, name, value, keepsExisting, timeoutMs)) === 'kept') this.kept++;
      else this.written++;
    } catch (error) {
      if (onRefused === undefined || !(error instanceof MemDbError) || !COUNTER_ERRORS.includes(error.code))
        throw error;
      onRefused(place, error.message);
    }
  }
}
