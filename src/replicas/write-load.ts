import { SWEEP_INTERVAL_MS } from '../model/limits.js';
import { type ReplyError, refusal } from '../replies/replies.js';

/** Sweeps after which a write that still waits for its replicas is late: 60 ms, and ten times what a quorum takes as a rule. */
const LATE_SWEEPS = 3;
/** With no more than this waiting a node is not overloaded, since replicas may be slow or far away. */
const PENDING_BYTES_MIN: number = 1024 * 1024;
/** No node has more than this waiting. Its log keeps room for as much from each of two other nodes (`SegmentSupply`). */
const PENDING_BYTES_MAX: number = 4 * 1024 * 1024;
/** A write is short up to this length. To refuse it would cost about as much as to do it. */
const SHORT_BYTES = 4096;
/** A sweep that comes so much too late says that this process has more to do than it can. */
const BUSY_MS = 10;
/** The bound for long writes never falls below this. */
const LONG_BYTES_MIN: number = 256 * 1024;
/** The bound for long writes grows by this factor with each sweep that is on time. */
const GROWTH = 1.1;

const OVERLOADED: ReplyError = refusal(
  'overloaded',
  'this node has more writes under way than it completes in time; have fewer at once, or try again later',
);

/**
 * The writes that this node coordinates and has not answered. A write that would be too much is refused before it is
 * appended, since from then on it costs every replica the same, even if its client has given up.
 *
 * The bound for long writes is halved whenever the event loop is late. The loop does all that arrived in one turn before the
 * next turn, so long writes hold up the short requests of other clients, here and at the replicas.
 */
export class WriteLoad {
  #bytes = 0;
  /** Of these, the bytes of long writes. */
  #longBytes = 0;
  #isLate = false;
  /** Where the log ended at the latest sweeps, the oldest first. */
  readonly #ends: number[] = new Array(LATE_SWEEPS).fill(-1);
  #sweptMs: number = Number.POSITIVE_INFINITY;
  #longBytesMax: number = PENDING_BYTES_MAX;

  /** A record of so many bytes waits for its replicas. Hot. */
  add(bytes: number): void {
    this.#bytes += bytes;
    if (bytes > SHORT_BYTES) this.#longBytes += bytes;
  }

  /** A record of so many bytes waits no more. Hot. */
  take(bytes: number): void {
    this.#bytes -= bytes;
    if (bytes > SHORT_BYTES) this.#longBytes -= bytes;
  }

  /** Every `SWEEP_INTERVAL_MS`: `oldestLsn` is the first that waits, `lastLsn` the end of the log. */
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

  /** Whether a write is short, and the only request of its connection now. Such a write finds room where there is any. Hot. */
  static isModest(inflight: number, bytes: number): boolean {
    return inflight <= 1 && bytes <= SHORT_BYTES;
  }

  /** Whether records of so many bytes can be added without any of them being refused. */
  takes(bytes: number): boolean {
    return this.#bytes + bytes < PENDING_BYTES_MIN && this.#longBytes + bytes < this.#longBytesMax;
  }

  /**
   * Why a write of `bytes`, one of `inflight` requests of its connection, is not begun; undefined where it is. The only write of a connection finds
   * room, unless it is long and other long writes fill the room that those have. Hot.
   */
  refusal(inflight: number, bytes: number): ReplyError | undefined {
    if (bytes > SHORT_BYTES && this.#longBytes >= this.#longBytesMax) return OVERLOADED;
    if (inflight <= 1) return undefined;
    return this.#bytes < (this.#isLate ? PENDING_BYTES_MIN : PENDING_BYTES_MAX) ? undefined : OVERLOADED;
  }
}
