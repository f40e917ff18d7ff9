import type { CounterParts } from '@memdb/protocol';
import { latin1 } from '../../terminal/value-text.js';
import type { WholeCounter } from '../entry.js';
import { isCounterError, readCounter, setSum } from './set-counter.js';
import type { WriteOptions } from './write-options.js';

/** How many counters are read or set concurrently. */
export const COUNTERS_IN_FLIGHT = 64;

interface CounterWriterOptions extends Pick<WriteOptions, 'client' | 'timeoutMs' | 'keepsExisting'> {
  /** Whether each counter comes with all its sums, so that those of other expiries become 0. */
  readonly isWhole: boolean;
  readonly onRefused: (place: string, reason: string) => void;
  /** Called for a counter that keeps other sums, which are `held`. If it throws, the writer fails. */
  readonly onDiffering?: (counter: WholeCounter, held: CounterParts) => void;
}

type Outcome = 'written' | 'same' | 'differing';

/** Sets many counters, several at a time. If a counter is given several times with one expiry, the last sum wins. */
export class CounterWriter {
  /** How many counters were changed, had their sums already, and have kept other sums. */
  readonly counts: Record<Outcome, number> = { written: 0, same: 0, differing: 0 };
  readonly #options: CounterWriterOptions;
  readonly #inFlight: Map<string, Promise<void>> = new Map();
  #failure: unknown;

  constructor(options: CounterWriterOptions) {
    this.#options = options;
  }

  /** Waits while too many are in flight; rejects once any has failed permanently. */
  async add(counter: WholeCounter, place: string): Promise<void> {
    const id = latin1(counter.name);
    await this.#inFlight.get(id);
    while (this.#inFlight.size >= COUNTERS_IN_FLIGHT) await Promise.race(this.#inFlight.values());
    if (this.#failure !== undefined) throw this.#failure;
    const work = this.#write(counter, place)
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => this.#inFlight.delete(id));
    this.#inFlight.set(id, work);
  }

  /** Waits for the writes in flight. */
  async flush(): Promise<void> {
    await Promise.all(this.#inFlight.values());
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #write(counter: WholeCounter, place: string): Promise<void> {
    try {
      const outcome = await this.#set(counter);
      this.counts[outcome]++;
    } catch (error) {
      if (!isCounterError(error)) throw error;
      this.#options.onRefused(place, error.message);
    }
  }

  async #set(counter: WholeCounter): Promise<Outcome> {
    const { keepsExisting, isWhole, onDiffering } = this.#options;
    const { name, sums } = counter;
    const held = await readCounter(this.#options, name);
    const changes = [...new Set([...sums.keys(), ...(isWhole ? held.keys() : [])])]
      .map((atMs) => ({ atMs, from: held.get(atMs) ?? 0n, to: sums.get(atMs) ?? 0n }))
      .filter(({ from, to }) => from !== to);
    if (keepsExisting && changes.some(({ from }) => from !== 0n)) {
      onDiffering?.(counter, held);
      return 'differing';
    }
    for (const { atMs, from, to } of changes) await setSum(this.#options, name, atMs, from, to);
    return changes.length === 0 ? 'same' : 'written';
  }
}
