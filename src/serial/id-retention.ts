import type { ProposalDraft } from './draft.js';
import { DEDUPLICATION_IDS_PER_QUEUED_OPERATION, SERIAL_REMEMBERED_IDS } from './limits.js';

/**
 * An id in a key's deduplication list counts as old after one to two times this long. A key keeps at most 8 old ids
 * (224 bytes).
 */
export const DEDUPLICATION_ID_RETENTION_MS = 30_000;

/** An id counts as recent for one to two times this long. That exceeds a client's default timeout. */
const RECENT_ID_MS = 2500;

/**
 * For this long after a peer is lost or a retry arrives, all ids that are not old count as recent.
 * It is five times a client's default timeout.
 */
export const SERIAL_RETRY_WINDOW_MS = 10_000;

/**
 * How many deduplication ids beyond the usual limit all Paxos rounds of a node may carry per `SWEEP_INTERVAL_MS`: 34
 * MB/s. That is enough for one key with hundreds of writers, which has a few hundred rounds a second.
 */
const EXTRA_DEDUPLICATION_IDS_PER_SWEEP = 24_000;

/** Knows the Lamport counter of one to two periods ago. */
class CounterSample {
  counter = 0;
  readonly #periodMs: number;
  #nextCounter = 0;
  #sampledMs = 0;

  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  sample(nowMs: number, counter: number): void {
    if (nowMs - this.#sampledMs < this.#periodMs) return;
    this.counter = this.#nextCounter;
    this.#nextCounter = counter;
    this.#sampledMs = nowMs;
  }
}

/**
 * Decides how many operation ids a key remembers after a round. A retry whose first attempt may be forgotten ends as
 * `unknown`, so more is safer, but every round writes and sends the whole list, 28 bytes an operation.
 *
 * - A key keeps the recent ids that their senders have not reported as answered, and 63 earlier ones: 1023 at most.
 * - All keys of a node share a budget for the ids beyond 63, and 4 more for each waiting operation. Without it, thousands of long rounds would be slow,
 *   cause more retries, and so keep the lists long for ever.
 * - Old operations, of half a minute to a minute ago, are forgotten down to the last 8.
 */
export class OperationIdRetention {
  readonly #old: CounterSample = new CounterSample(DEDUPLICATION_ID_RETENTION_MS);
  readonly #recent: CounterSample = new CounterSample(RECENT_ID_MS);
  readonly #operationsMax: number;
  /** The time until which client retries are expected, so that keys keep more operation ids for deduplication. */
  #retriesUntilMs = 0;
  /**
   * How many operation ids beyond the usual limit all Paxos rounds together may still carry until the next periodic
   * `sweep()`.
   */
  #extraBudget = EXTRA_DEDUPLICATION_IDS_PER_SWEEP;
  #expectsRetries = false;

  constructor(operationsMax: number) {
    this.#operationsMax = operationsMax;
  }

  expectRetries(nowMs: number): void {
    this.#expectsRetries = true;
    this.#retriesUntilMs = nowMs + SERIAL_RETRY_WINDOW_MS;
  }

  /**
   * How many operation ids a key may keep for deduplication, given `waiting` queued operations and `held` ids kept now.
   * Hot path.
   */
  maxIdsToKeep(waiting: number, held: number): number {
    const usual = Math.min(
      SERIAL_REMEMBERED_IDS + DEDUPLICATION_IDS_PER_QUEUED_OPERATION * waiting,
      this.#operationsMax,
    );
    if (this.#extraBudget <= 0) return usual;
    this.#extraBudget -= Math.max(0, held - usual);
    return this.#operationsMax;
  }

  /** Shortens the list of a round of `roundSize` operations, to `most` ids or fewer. Hot path. */
  trim({ head, remembered }: ProposalDraft, most: number, roundSize: number): void {
    const old = this.#old.counter;
    const recent = this.#expectsRetries ? old : this.#recent.counter;
    let surplus = 0;
    if (remembered.count > Math.min(most, SERIAL_REMEMBERED_IDS)) {
      const earlier = remembered.countBelow(recent);
      if (earlier > SERIAL_REMEMBERED_IDS) remembered.summarize(earlier - SERIAL_REMEMBERED_IDS, earlier);
      if (remembered.count > most) remembered.summarize(remembered.count - most, remembered.count);
      surplus = Math.max(0, remembered.countBelow(recent) - SERIAL_REMEMBERED_IDS);
    }
    remembered.dropOldestIds(head, Math.min(most, remembered.count - surplus), old, roundSize);
  }

  /**
   * Called periodically: refills the budget for extra operation ids, and updates which ids count as old. `counter` is
   * the current value of the Lamport clock.
   */
  sweep(nowMs: number, counter: number): void {
    this.#extraBudget = EXTRA_DEDUPLICATION_IDS_PER_SWEEP;
    this.#expectsRetries = nowMs < this.#retriesUntilMs;
    this.#old.sample(nowMs, counter);
    this.#recent.sample(nowMs, counter);
  }
}
