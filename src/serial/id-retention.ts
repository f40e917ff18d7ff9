import {
  SERIAL_EXTRA_IDS_PER_SWEEP,
  SERIAL_REMEMBERED,
  SERIAL_REMEMBERED_MS,
  SERIAL_REMEMBERED_PER_WAITING,
  SERIAL_RETRY_WINDOW_MS,
} from '../model/limits.js';

/**
 * Decides how many operation ids a key remembers after a round. A retry whose first attempt may be forgotten ends as
 * `unknown`, so more is safer, but every round writes and sends the whole list, 28 bytes an operation.
 *
 * - Usually 63, and 4 more for each waiting operation, because on a busy key many overtake a client that retries.
 * - For ten seconds after a lost peer or a retry, when more retries are likely: as many as fit, up to 1023.
 * - All keys of a node share a budget for those extra operations. Without it, thousands of long rounds would be slow,
 *   cause more retries, and so keep the lists long for ever.
 * - Old operations, of half a minute to a minute ago, are forgotten down to the last 8.
 */
export class IdRetention {
  /** Operations whose id and stamp are below this Lamport counter are old. */
  oldCounter = 0;
  readonly #operationsMax: number;
  /** Until this time retries are expected. */
  #retriesUntilMs = 0;
  /** How many extra operations all rounds may still carry until the next sweep; 0 while no retries are expected. */
  #extraBudget = 0;
  /** The Lamport clock is sampled every `SERIAL_REMEMBERED_MS`. */
  #sampledMs = 0;
  #sampledCounter = 0;

  constructor(operationsMax: number) {
    this.#operationsMax = operationsMax;
  }

  expectRetries(nowMs: number): void {
    if (nowMs >= this.#retriesUntilMs) this.#extraBudget = SERIAL_EXTRA_IDS_PER_SWEEP;
    this.#retriesUntilMs = nowMs + SERIAL_RETRY_WINDOW_MS;
  }

  /** How many ids a key may remember, given `waiting` queued operations and `held` ids remembered now. Hot path. */
  limitFor(waiting: number, held: number): number {
    const usual = Math.min(SERIAL_REMEMBERED + SERIAL_REMEMBERED_PER_WAITING * waiting, this.#operationsMax);
    if (this.#extraBudget <= 0) return usual;
    this.#extraBudget -= Math.max(0, held - usual);
    return this.#operationsMax;
  }

  /** `counter` is that of the Lamport clock. */
  sweep(nowMs: number, counter: number): void {
    this.#extraBudget = nowMs < this.#retriesUntilMs ? SERIAL_EXTRA_IDS_PER_SWEEP : 0;
    if (nowMs - this.#sampledMs < SERIAL_REMEMBERED_MS) return;
    this.oldCounter = this.#sampledCounter;
    this.#sampledCounter = counter;
    this.#sampledMs = nowMs;
  }
}
