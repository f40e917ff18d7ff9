import { MemDbError } from '@memdb/client';
import { inParallel } from '@memdb/client/tools';
import { latin1 } from '../../terminal/value-text.js';
import type { CounterSum, CounterSums, WholeCounter } from '../entry.js';
import { isCounterError, isSameSum, PlainAddInDoubt, readCounter, setSum, ZERO_SUM } from './set-counter.js';
import type { WriteOptions } from './write-options.js';

/** How many counters are read or set concurrently. */
export const COUNTERS_IN_FLIGHT = 64;
/** With more adds without an answer, the cluster does not work, and the writer fails. */
const IN_DOUBT_MAX = 1024;

interface CounterWriterOptions extends Pick<WriteOptions, 'client' | 'timeoutMs' | 'keepsExisting'> {
  /** Whether each counter comes with all its sums, so that those of other expiries become 0. */
  readonly isWhole: boolean;
  /** What the operator does to go on, such as "repeat the import". */
  readonly remedy: string;
  readonly onRefused: (place: string, reason: string) => void;
  /** Called for a counter that keeps other sums, which are `held`. If it throws, the writer fails. */
  readonly onDiffering?: (counter: WholeCounter, held: CounterSums) => void;
}

interface PendingCounter extends WholeCounter {
  readonly place: string;
}

type Outcome = 'written' | 'same' | 'differing';

/** Sets many counters, several at a time. If a counter is given several times with one expiry, the last sum wins. */
export class CounterWriter {
  /** How many counters were changed, had their sums already, and have kept other sums. */
  readonly counts: Record<Outcome, number> = { written: 0, same: 0, differing: 0 };
  readonly #options: CounterWriterOptions;
  readonly #inFlight: Map<string, Promise<void>> = new Map();
  /** By name: all that was given for a counter since one of its plain adds got no answer. */
  readonly #inDoubt: Map<string, PendingCounter[]> = new Map();
  #failure: unknown;

  constructor(options: CounterWriterOptions) {
    this.#options = options;
  }

  /** Waits while too many are in flight; rejects once any has failed permanently. */
  async add({ name, sums }: WholeCounter, place: string): Promise<void> {
    const [id, counter] = [latin1(name), { name, sums, place }];
    await this.#inFlight.get(id);
    while (this.#inFlight.size >= COUNTERS_IN_FLIGHT) await Promise.race(this.#inFlight.values());
    if (this.#failure !== undefined) throw this.#failure;
    const waiting = this.#inDoubt.get(id);
    if (waiting !== undefined) return void waiting.push(counter);
    const work = this.#write(counter, 'quorum')
      .catch((error: unknown) => {
        if (!(error instanceof PlainAddInDoubt)) this.#failure ??= error;
        else if (this.#inDoubt.size < IN_DOUBT_MAX) this.#inDoubt.set(id, [counter]);
        else this.#failure ??= error.cause;
      })
      .finally(() => this.#inFlight.delete(id));
    this.#inFlight.set(id, work);
  }

  /** Waits for the writes in flight. */
  async flush(): Promise<void> {
    await Promise.all(this.#inFlight.values());
    if (this.#failure !== undefined) throw this.#failure;
  }

  async finish(): Promise<void> {
    const { onRefused, remedy } = this.#options;
    await this.flush();
    // Only a read of all replicas shows whether a plain add without an answer has counted.
    await inParallel([...this.#inDoubt.values()], COUNTERS_IN_FLIGHT, async (counters) => {
      try {
        for (const counter of counters) await this.#write(counter, 'all');
      } catch (error) {
        if (!(error instanceof MemDbError || error instanceof PlainAddInDoubt)) throw error;
        onRefused(counters[0].place, `a node may have its sum and does not answer. Once all nodes run, ${remedy}`);
      }
    });
  }

  async #write(counter: PendingCounter, consistency: 'quorum' | 'all'): Promise<void> {
    try {
      const outcome = await this.#set(counter, consistency);
      this.counts[outcome === 'same' && consistency === 'all' ? 'written' : outcome]++;
    } catch (error) {
      if (!isCounterError(error)) throw error;
      this.#options.onRefused(counter.place, error.message);
    }
  }

  async #set(counter: WholeCounter, consistency: 'quorum' | 'all'): Promise<Outcome> {
    const { client, timeoutMs, keepsExisting, isWhole, onDiffering } = this.#options;
    const [{ name, sums }, options] = [counter, { client, timeoutMs, consistency }];
    const held = await readCounter(options, name);
    const changes = [...new Set([...sums.keys(), ...(isWhole ? held.keys() : [])])]
      .map((atMs) => ({ atMs, from: held.get(atMs) ?? ZERO_SUM, to: sums.get(atMs) ?? ZERO_SUM }))
      .filter(({ from, to }) => !isSameSum(from, to));
    // An interrupted run may have written only the serial part of a sum.
    const isBegun = (from: CounterSum, { serial }: CounterSum): boolean =>
      serial !== undefined && isSameSum(from, { value: serial, serial });
    if (keepsExisting && changes.some(({ atMs, from, to }) => held.has(atMs) && !isBegun(from, to))) {
      if (changes.every(({ from, to }) => from.value === to.value)) return 'same';
      onDiffering?.(counter, held);
      return 'differing';
    }
    for (const { atMs, from, to } of changes) await setSum(options, name, atMs, from, to);
    return changes.length === 0 ? 'same' : 'written';
  }
}
