import type { Replies, ReplyError, ReplyTarget } from '../replies/replies.js';
import { OVERWRITTEN, WRITE_TIMEOUT } from '../replies/write-errors.js';

/** A write that replicas refused, and that this node has since overwritten. It is answered with the later write. */
interface OvertakenWrite {
  /** LSN of the later write; it changes when that one is stamped again. */
  lsn: number;
  readonly hash: number;
  readonly target: ReplyTarget;
  readonly opcode: number;
  readonly correlation: number;
  readonly counter: number;
  readonly deadlineMs: number;
}

/** The overtaken writes of a node. Nearly always empty. */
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

  /** Whether one of them belongs to `session`, and is to a key with this hash. Hot path while there are none. */
  has(session: object, hash: number): boolean {
    return this.size !== 0 && this.#writes.some((write) => write.hash === hash && write.target.session === session);
  }

  add(write: OvertakenWrite): void {
    this.#writes.push(write);
  }

  /** The later write got a new LSN, or was overtaken itself. */
  move(from: number, to: number): void {
    for (const write of this.#writes) if (write.lsn === from) write.lsn = to;
  }

  /** The later write becomes a serial operation, so the writes that wait for it end with an unknown outcome. */
  abandon(lsn: number): void {
    this.#writes = this.#writes.filter((write) => {
      if (write.lsn !== lsn) return true;
      this.#replies.error(write.target, write.opcode, write.correlation, OVERWRITTEN);
      return false;
    });
  }

  /** Fails all of them. */
  giveUp(why: ReplyError): void {
    for (const { target, opcode, correlation } of this.#writes.splice(0)) {
      this.#replies.error(target, opcode, correlation, why);
    }
  }

  /** Acknowledges the writes that were overtaken by the write at `lsn`. Hot path while there are none. */
  answer(lsn: number): void {
    if (this.#writes.length === 0) return;
    this.#writes = this.#writes.filter((write) => {
      if (write.lsn !== lsn) return true;
      this.#replies.stamp(write.target, write.opcode, 0, write.correlation, write.counter, this.#self);
      return false;
    });
  }

  /** Fails the writes that are past their deadline, with an unknown outcome. */
  expire(nowMs: number): void {
    this.#writes = this.#writes.filter((write) => {
      if (write.deadlineMs > nowMs) return true;
      this.#replies.error(write.target, write.opcode, write.correlation, WRITE_TIMEOUT);
      return false;
    });
  }
}
