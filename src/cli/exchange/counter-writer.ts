import { MemDbError } from '@memdb/client';
import { latin1 } from '../context/value-text.js';
import { bringCounter } from './bring-counter.js';
import type { BulkWriterOptions } from './bulk-writer.js';

/** Counters that are brought to their values at once. */
const UNDER_WAY = 64;
/** These speak of one counter, not of the cluster. */
const COUNTER_ERRORS: readonly string[] = ['bad-request', 'key-too-large', 'counter-overflow'];

/** Brings many counters to their values, a few at once. Of several values for one counter the last one given stays. */
export class CounterWriter {
  readonly #options: BulkWriterOptions;
  readonly #underWay: Map<string, Promise<void>> = new Map();
  #failure: unknown;
  written = 0;
  kept = 0;

  constructor(options: BulkWriterOptions) {
    this.#options = options;
  }

  /** Waits while too much is under way; rejects when a counter has failed for good. */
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

  /** Waits for everything. */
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
