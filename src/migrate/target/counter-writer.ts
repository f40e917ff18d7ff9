import { latin1 } from '../../terminal/value-text.js';
import type { CounterEntry } from '../entry.js';
import { isCounterError, setCounter } from './set-counter.js';
import type { WriteOptions } from './write-options.js';

/** How many counters are set concurrently. */
const COUNTERS_IN_FLIGHT = 64;

/** Sets many counters, several at a time. If a counter is given several times with one expiry, the last value wins. */
export class CounterWriter {
  readonly #options: WriteOptions;
  readonly #inFlight: Map<string, Promise<void>> = new Map();
  #failure: unknown;
  written = 0;
  kept = 0;

  constructor(options: WriteOptions) {
    this.#options = options;
  }

  /**
   * Starts setting a part of a counter. Waits while too many are in flight; rejects once any has failed permanently.
   */
  async add(entry: CounterEntry, place: string): Promise<void> {
    const id = latin1(entry.name);
    await this.#inFlight.get(id);
    while (this.#inFlight.size >= COUNTERS_IN_FLIGHT) await Promise.race(this.#inFlight.values());
    if (this.#failure !== undefined) throw this.#failure;
    const work = this.#writeCounter(entry, place)
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => this.#inFlight.delete(id));
    this.#inFlight.set(id, work);
  }

  async finish(): Promise<void> {
    await Promise.all(this.#inFlight.values());
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #writeCounter({ name, value, expiresAtMs }: CounterEntry, place: string): Promise<void> {
    const { client, keepsExisting, timeoutMs, onRefused } = this.#options;
    try {
      if ((await setCounter(client, name, value, keepsExisting, timeoutMs, expiresAtMs)) === 'kept') this.kept++;
      else this.written++;
    } catch (error) {
      if (onRefused === undefined || !isCounterError(error)) throw error;
      onRefused(place, error.message);
    }
  }
}
