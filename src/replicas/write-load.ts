import { SWEEP_INTERVAL_MS } from '../model/limits.js';
import { type ReplyError, refusal } from '../replies/replies.js';

/** A write is late if it still waits after this many sweeps: 60 ms, ten times what a quorum usually takes. */
const LATE_SWEEPS = 3;
/** The limit on waiting bytes while writes are late. It is not lower, since replicas may just be slow or far away. */
const PENDING_BYTES_MIN: number = 1024 * 1024;
/** The limit otherwise. Each log reserves this much for each of two other nodes (`SegmentSupply`). */
const PENDING_BYTES_MAX: number = 4 * 1024 * 1024;
/** A write is short up to this length. Refusing it would cost about as much as performing it. */
const SHORT_BYTES = 4096;
/** A sweep that is this late shows that the event loop is overloaded. */
const BUSY_MS = 10;
/** The bound for long writes never falls below this. */
const LONG_BYTES_MIN: number = 256 * 1024;
/** The bound for long writes grows by this factor with each sweep that is on time. */
const GROWTH = 1.1;

const OVERLOADED: ReplyError = refusal(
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
  #bytes = 0;
  /** Of these, the bytes of long writes. */
  #longBytes = 0;
  #isLate = false;
  /** The log's last LSN at each of the latest sweeps, oldest first. */
  readonly #ends: number[] = new Array(LATE_SWEEPS).fill(-1);
  #sweptMs: number = Number.POSITIVE_INFINITY;
  #longBytesMax: number = PENDING_BYTES_MAX;

  /** A record begins to wait for its replicas. Hot path. */
  add(bytes: number): void {
    this.#bytes += bytes;
    if (bytes > SHORT_BYTES) this.#longBytes += bytes;
  }

  /** A record has stopped waiting. Hot path. */
  remove(bytes: number): void {
    this.#bytes -= bytes;
    if (bytes > SHORT_BYTES) this.#longBytes -= bytes;
  }

  /** Called every `SWEEP_INTERVAL_MS`, with the LSN of the oldest waiting write and the end of the log. */
  sweep(oldestLsn: number, lastLsn: number, nowMs: number): void {
    this.#isLate = oldestLsn <= this.#ends[0];
    this.#ends.shift();
    this.#ends.push(lastLsn);
    const isBusy = nowMs - this.#sweptMs > SWEEP_INTERVAL_MS + BUSY_MS;
    this.#sweptMs = nowMs;
    this.#longBytesMax = isBusy
      ? Math.max(this.#longBytesMax / 2, LONG_BYTES_MIN)
      : Math.min(this.#longBytesMax * GROWTH, PENDING_BYTES_MAX);
  }

  /** Whether a write is short, and its connection's only request. Such a write may use the log's reserve. Hot path. */
  static mayUseReserve(inflight: number, bytes: number): boolean {
    return inflight <= 1 && bytes <= SHORT_BYTES;
  }

  /** Whether records of this total size can be added without any of them being refused. */
  canAdmit(bytes: number): boolean {
    return this.#bytes + bytes < PENDING_BYTES_MIN && this.#longBytes + bytes < this.#longBytesMax;
  }

  /**
   * The error for a write of `bytes`, one of `inflight` requests of its connection; undefined if it may begin. The only
   * request of a connection is admitted, unless it is long and long writes are at their limit. Hot path.
   */
  refusal(inflight: number, bytes: number): ReplyError | undefined {
    if (bytes > SHORT_BYTES && this.#longBytes >= this.#longBytesMax) return OVERLOADED;
    if (inflight <= 1) return undefined;
    return this.#bytes < (this.#isLate ? PENDING_BYTES_MIN : PENDING_BYTES_MAX) ? undefined : OVERLOADED;
  }
}
