import { SWEEP_INTERVAL_MS } from '../model/limits.js';
import { type ReplyError, refusal } from '../requests/replies.js';

/**
 * A write counts as late if it is still unanswered after this many periodic checks: 60 ms, ten times a usual quorum
 * wait.
 */
const CHECKS_UNTIL_WRITE_IS_LATE = 3;
/**
 * Limit on the total bytes of unanswered writes while some write is overdue. It is still generous, since the cause may
 * be distant replicas and not overload.
 */
const PENDING_BYTES_LIMIT_WHEN_LATE: number = 1024 * 1024;
/**
 * Limit on the total bytes of unanswered writes while no write is overdue. Every node reserves this much log space for
 * the writes of each of two peers (`SegmentFilePreallocator`).
 */
const PENDING_BYTES_LIMIT: number = 4 * 1024 * 1024;
/**
 * Writes of up to this many bytes count as short, and are throttled less, since refusing one costs about as much as
 * performing it.
 */
const SHORT_WRITE_BYTES_MAX = 4096;
/** The event loop counts as overloaded if the periodic check runs more than this many milliseconds late. */
const EVENT_LOOP_BUSY_DELAY_MS = 10;
/** The adaptive limit on the bytes of unanswered long writes never falls below this. */
const LONG_WRITE_LIMIT_BYTES_MIN: number = 256 * 1024;
/** The limit on the bytes of unanswered long writes grows by this factor whenever the event loop was not lagging. */
const LONG_WRITE_LIMIT_GROWTH = 1.1;

const TOO_MANY_WRITES_ERROR: ReplyError = refusal(
  'overloaded',
  'this node has more writes in flight than it completes in time; have fewer at once, or try again later',
);

/**
 * Admission control by the bytes of the unanswered writes that this node coordinates. An excess write is refused before
 * it is appended, since afterwards it costs every replica the same, even if its client has given up.
 *
 * The limit for long writes is halved whenever the event loop is late. A turn of the loop handles everything that has
 * arrived, so long writes delay the short requests of other clients, here and at the replicas.
 */
export class WriteLoad {
  /** Number of unanswered writes. */
  writes = 0;
  #pendingBytes = 0;
  /** Total bytes of the unanswered writes that are longer than `SHORT_WRITE_BYTES_MAX`. */
  #pendingLongWriteBytes = 0;
  #hasLateWrite = false;
  /** The log's last LSN at each of the latest periodic checks, oldest first; used to detect late writes. */
  readonly #lastLsnAtRecentChecks: number[] = new Array(CHECKS_UNTIL_WRITE_IS_LATE).fill(-1);
  #lastCheckMs: number = Number.POSITIVE_INFINITY;
  #longWriteBytesLimit: number = PENDING_BYTES_LIMIT;

  /** Counts the bytes of a write that begins to wait for its replicas. Hot path. */
  add(bytes: number): void {
    this.writes++;
    this.#pendingBytes += bytes;
    if (bytes > SHORT_WRITE_BYTES_MAX) this.#pendingLongWriteBytes += bytes;
  }

  /** Stops counting the bytes of a write that no longer waits for its replicas. Hot path. */
  remove(bytes: number): void {
    this.writes--;
    this.#pendingBytes -= bytes;
    if (bytes > SHORT_WRITE_BYTES_MAX) this.#pendingLongWriteBytes -= bytes;
  }

  /**
   * Adapts the admission limits to late writes and event-loop delay. Called every `SWEEP_INTERVAL_MS`, with the LSN of
   * the oldest unanswered write and the log's last LSN.
   */
  sweep(oldestLsn: number, lastLsn: number, nowMs: number): void {
    this.#hasLateWrite = oldestLsn <= this.#lastLsnAtRecentChecks[0];
    this.#lastLsnAtRecentChecks.shift();
    this.#lastLsnAtRecentChecks.push(lastLsn);
    const isBusy = nowMs - this.#lastCheckMs > SWEEP_INTERVAL_MS + EVENT_LOOP_BUSY_DELAY_MS;
    this.#lastCheckMs = nowMs;
    this.#longWriteBytesLimit = isBusy
      ? Math.max(this.#longWriteBytesLimit / 2, LONG_WRITE_LIMIT_BYTES_MIN)
      : Math.min(this.#longWriteBytesLimit * LONG_WRITE_LIMIT_GROWTH, PENDING_BYTES_LIMIT);
  }

  /** The next sweep is late because the node has rested, and not because it is busy. */
  onRest(): void {
    this.#lastCheckMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Whether a write may use the log's reserved space: only if it is short and its connection's only request. Hot path.
   */
  static mayUseReservedLogSpace(inflight: number, bytes: number): boolean {
    return inflight <= 1 && bytes <= SHORT_WRITE_BYTES_MAX;
  }

  /**
   * The error for a write of `bytes`, one of `inflight` requests of its connection; undefined if it may begin. The only
   * request of a connection is admitted, unless it is long and long writes are at their limit. Hot path.
   */
  refusal(inflight: number, bytes: number): ReplyError | undefined {
    if (bytes > SHORT_WRITE_BYTES_MAX && this.#pendingLongWriteBytes >= this.#longWriteBytesLimit)
      return TOO_MANY_WRITES_ERROR;
    if (inflight <= 1) return undefined;
    return this.#pendingBytes < (this.#hasLateWrite ? PENDING_BYTES_LIMIT_WHEN_LATE : PENDING_BYTES_LIMIT)
      ? undefined
      : TOO_MANY_WRITES_ERROR;
  }
}
