import type { Deadline } from '../requests/deadlines.js';
import type { Replies, ReplyError, ReplyTarget } from '../requests/replies.js';
import { WRITE_TIMEOUT } from '../requests/write-errors.js';

/**
 * A pending write that replicas refused as stale, and that a later write of this node to the same key has overwritten.
 * It is acknowledged when the later write is.
 */
interface OvertakenWrite extends Deadline {
  /**
   * LSN of the later write that this write waits for. It changes if the later write is logged again with a new
   * timestamp.
   */
  lsn: number;
  /**
   * The end of the log when a majority had answered this write or a later one; undefined until then. Every record after
   * it is stamped above all writes that were acknowledged before this one began.
   */
  majorityAnsweredAtLsn: number | undefined;
  readonly hash: number;
  readonly target: ReplyTarget;
  readonly opcode: number;
  readonly correlation: number;
  readonly counter: number;
}

/**
 * Holds pending writes that a later write to the same key has overwritten, until that later write is acknowledged.
 * Nearly always empty.
 */
export class OvertakenWrites {
  readonly #replies: Replies;
  readonly #self: number;
  #writes: OvertakenWrite[] = [];

  constructor(replies: Replies, self: number) {
    this.#replies = replies;
    this.#self = self;
  }

  get size(): number {
    return this.#writes.length;
  }

  /**
   * Whether `session` has an overtaken write waiting on a key with this hash. Hot path, but normally the list is empty.
   */
  has(session: object, hash: number): boolean {
    return this.size !== 0 && this.#writes.some((write) => write.hash === hash && write.target.session === session);
  }

  add(write: OvertakenWrite): void {
    this.#writes.push(write);
  }

  /** Makes the overtaken writes that wait for the write at LSN `from` wait for the write at LSN `to` instead. */
  redirectToLaterWrite(from: number, to: number): void {
    for (const write of this.#writes) if (write.lsn === from) write.lsn = to;
  }

  /**
   * Fails, with an unknown outcome, the overtaken writes that wait for the write at `lsn`. Called when that write is
   * resubmitted through Paxos, or cannot be stamped again.
   */
  failWritesWaitingFor(lsn: number, why: ReplyError): void {
    this.#writes = this.#writes.filter((write) => {
      if (write.lsn !== lsn) return true;
      this.#replies.error(write.target, write.opcode, write.correlation, why);
      return false;
    });
  }

  /** Fails all overtaken writes with the given error. */
  failAll(why: ReplyError): void {
    for (const { target, opcode, correlation } of this.#writes.splice(0)) {
      this.#replies.error(target, opcode, correlation, why);
    }
  }

  /** Acknowledges the writes that were overtaken by the write at `lsn`. Hot path, but normally the list is empty. */
  acknowledgeWritesWaitingFor(lsn: number): void {
    if (this.#writes.length !== 0) this.#acknowledgeWaiting(lsn, Number.POSITIVE_INFINITY);
  }

  /** Notes that a majority has answered the write at `lsn`, while the log ends at `lastLsn`. */
  onMajorityAnswered(lsn: number, lastLsn: number): void {
    for (const write of this.#writes) if (write.lsn === lsn) write.majorityAnsweredAtLsn ??= lastLsn;
  }

  /**
   * Called when a quorum holds the write at `lsn` or a newer version. That completes those of the writes waiting for it
   * that a majority had answered before it was stamped (docs/design/quorum.md#a-key-that-several-zones-write).
   */
  onQuorumHoldsAtLeast(lsn: number): void {
    this.#acknowledgeWaiting(lsn, lsn - 1);
  }

  #acknowledgeWaiting(lsn: number, answeredAtLsnMax: number): void {
    this.#writes = this.#writes.filter((write) => {
      const answeredAtLsn = write.majorityAnsweredAtLsn ?? Number.POSITIVE_INFINITY;
      if (write.lsn !== lsn || answeredAtLsn > answeredAtLsnMax) return true;
      this.#replies.stamp(write.target, write.opcode, 0, write.correlation, write.counter, this.#self);
      return false;
    });
  }

  /** Fails the writes that are past their deadline, with an unknown outcome. */
  failTimedOutWrites(isOverdue: (deadline: Deadline, hash: number) => boolean): void {
    this.#writes = this.#writes.filter((write) => {
      if (!isOverdue(write, write.hash)) return true;
      this.#replies.error(write.target, write.opcode, write.correlation, WRITE_TIMEOUT);
      return false;
    });
  }
}
