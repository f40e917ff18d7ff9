import { DEDUPLICATION_IDS_PER_QUEUED_OPERATION, SERIAL_REMEMBERED_IDS } from './limits.js';

/**
 * An id in a key's deduplication list counts as old after one to two times this long. A key keeps at most 8 old ids
 * (224 bytes).
 */
export const DEDUPLICATION_ID_RETENTION_MS = 30_000;

/**
 * For this long after a peer is lost or a retry arrives, keys keep as many operation ids for deduplication as they can.
 * It is five times a client's default timeout.
 */
export const SERIAL_RETRY_WINDOW_MS = 10_000;

/**
 * How many deduplication ids beyond the usual limit all Paxos rounds of a node may carry per `SWEEP_INTERVAL_MS`: 34
 * MB/s. That is enough for one key with hundreds of writers, which has a few hundred rounds a second.
 */
const EXTRA_DEDUPLICATION_IDS_PER_SWEEP = 24_000;

/**
 * Decides how many operation ids a key remembers after a round. A retry whose first attempt may be forgotten ends as
 * `unknown`, so more is safer, but every round writes and sends the whole list, 28 bytes an operation.
 *
 * - Usually 63, and 4 more for each waiting operation, because on a busy key many overtake a client that retries.
 * - For ten seconds after a lost peer, an opening that not all took, or a retry: as many as fit, up to 1023.
 * - All keys of a node share a budget for those extra operations. Without it, thousands of long rounds would be slow,
 *   cause more retries, and so keep the lists long for ever.
 * - Old operations, of half a minute to a minute ago, are forgotten down to the last 8.
 */
export class OperationIdRetention {
  /**
   * A Lamport counter sampled 30 to 60 seconds ago. Operations whose id and timestamp are below it count as old, and
   * keys may drop them from their deduplication lists.
   */
  oldCounter = 0;
  readonly #operationsMax: number;
  /** The time until which client retries are expected, so that keys keep more operation ids for deduplication. */
  #retriesUntilMs = 0;
  /**
   * How many operation ids beyond the usual limit all Paxos rounds together may still carry until the next periodic
   * `sweep()`; 0 while no retries are expected.
   */
  #extraBudget = 0;
  /** When the Lamport clock was last sampled. That happens every `DEDUPLICATION_ID_RETENTION_MS`. */
  #sampledMs = 0;
  #sampledCounter = 0;

  constructor(operationsMax: number) {
    this.#operationsMax = operationsMax;
  }

  expectRetries(nowMs: number): void {
    if (nowMs >= this.#retriesUntilMs) this.#extraBudget = EXTRA_DEDUPLICATION_IDS_PER_SWEEP;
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

  /**
   * Called periodically: refills the budget for extra operation ids, and updates which ids count as old. `counter` is
   * the current value of the Lamport clock.
   */
  sweep(nowMs: number, counter: number): void {
    this.#extraBudget = nowMs < this.#retriesUntilMs ? EXTRA_DEDUPLICATION_IDS_PER_SWEEP : 0;
    if (nowMs - this.#sampledMs < DEDUPLICATION_ID_RETENTION_MS) return;
    this.oldCounter = this.#sampledCounter;
    this.#sampledCounter = counter;
    this.#sampledMs = nowMs;
  }
}
