import { copyBytes, Opcode, OutgoingBuffer, STAMP_BYTES } from '@memdb/protocol';
import type { Deadline } from './deadlines.js';
import { type Replies, type ReplyError, type ReplyTarget, refusal } from './replies.js';

/** Memory limit, across all connections, for replies held back until their record is durable: 64 replies of 1 MiB. */
const REPLY_BYTES_AWAITING_SYNC_MAX: number = 64 * 1024 * 1024;

/** The queue of held replies is compacted only after this many were released, which amortises the copying. */
const COMPACT_AFTER_ENTRIES = 1024;
const COMPACT_AFTER_BYTES: number = 1024 * 1024;

/**
 * Holds back replies that depend on records which are not durable yet
 * (docs/design/quorum.md#replies-speak-of-durable-records-only). The body is built at once, and held until the log is
 * durable up to where it ended then.
 *
 * Held LSNs only grow, so replies are released from the oldest on. If the disk is slow or full, a reply that reaches
 * its deadline is replaced by a timeout.
 */
export class HeldReplies {
  readonly #replies: Replies;
  #bodies = new OutgoingBuffer();
  #releasedReplyCount = 0;
  readonly #lsns: number[] = [];
  /** The destination of each held reply; undefined for a reply that has timed out. */
  readonly #targets: (ReplyTarget | undefined)[] = [];
  readonly #deadlines: number[] = [];
  readonly #arePatient: boolean[] = [];
  /** The earliest deadline of a held reply. */
  #nextDeadlineMs: number = Number.POSITIVE_INFINITY;
  readonly #opcodes: number[] = [];
  readonly #flags: number[] = [];
  readonly #correlations: number[] = [];
  readonly #bodyStartOffsets: number[] = [];
  readonly #bodyEndOffsets: number[] = [];

  constructor(replies: Replies) {
    this.#replies = replies;
  }

  /** Whether the buffer is full; the caller then refuses the request as overloaded. */
  get full(): boolean {
    return this.#bodies.end > REPLY_BYTES_AWAITING_SYNC_MAX;
  }

  /** The buffer into which callers write a held reply's body, at the offset that `begin` returned. */
  get out(): OutgoingBuffer {
    return this.#bodies;
  }

  /**
   * Holds a reply until `lsn` is durable, or until its deadline.
   * Returns the offset in `out` at which the caller must write the body at once.
   */
  holdReply(
    lsn: number,
    { deadlineMs, isPatient }: Deadline,
    target: ReplyTarget,
    opcode: number,
    flags: number,
    correlation: number,
    bodyBytes: number,
  ): number {
    const start = this.#bodies.reserve(bodyBytes);
    this.#lsns.push(lsn);
    this.#targets.push(target);
    this.#deadlines.push(deadlineMs);
    this.#arePatient.push(isPatient);
    this.#nextDeadlineMs = Math.min(this.#nextDeadlineMs, deadlineMs);
    this.#opcodes.push(opcode);
    this.#flags.push(flags);
    this.#correlations.push(correlation);
    this.#bodyStartOffsets.push(start);
    this.#bodyEndOffsets.push(start + bodyBytes);
    return start;
  }

  /** Releases the replies that were waiting for an LSN up to `lsn`. */
  onDurable(lsn: number): void {
    let index = this.#releasedReplyCount;
    for (; index < this.#lsns.length && this.#lsns[index] <= lsn; index++) {
      const target = this.#targets[index];
      if (target === undefined) continue;
      if (target.closed) {
        target.inflight--;
        continue;
      }
      const start = this.#bodyStartOffsets[index];
      const length = this.#bodyEndOffsets[index] - start;
      const opcode = this.#opcodes[index];
      const correlation = this.#correlations[index];
      // Other replies may have filled the connection's output meanwhile.
      const saturation = opcode === Opcode.get && length > STAMP_BYTES ? target.saturation : undefined;
      if (saturation !== undefined) {
        this.#replies.error(target, opcode, correlation, saturation);
        continue;
      }
      const at = this.#replies.begin(target, opcode, this.#flags[index], correlation, length);
      copyBytes(target.out.bytes, target.out.view, at, this.#bodies.bytes, this.#bodies.view, start, length);
    }
    this.#releasedReplyCount = index;
    if (index === 0) return;
    if (index === this.#lsns.length) this.#discardReleasedReplies(index, this.#bodies.end);
    else {
      const bytes = this.#bodyStartOffsets[index];
      const isLong = index > COMPACT_AFTER_ENTRIES && index > this.#lsns.length / 2;
      if (isLong || (bytes > COMPACT_AFTER_BYTES && bytes > this.#bodies.end / 2))
        this.#discardReleasedReplies(index, bytes);
    }
  }

  /** Answers the replies that are past their deadline with a timeout. */
  expire(nowMs: number, isOverdue: (deadline: Deadline) => boolean): void {
    if (this.#nextDeadlineMs > nowMs) return;
    this.#nextDeadlineMs = Number.POSITIVE_INFINITY;
    for (let index = this.#releasedReplyCount; index < this.#lsns.length; index++) {
      const target = this.#targets[index];
      const deadlineMs = this.#deadlines[index];
      if (target === undefined) continue;
      if (deadlineMs > nowMs || !isOverdue({ deadlineMs, isPatient: this.#arePatient[index] }))
        this.#nextDeadlineMs = Math.min(this.#nextDeadlineMs, deadlineMs);
      else {
        this.#targets[index] = undefined;
        this.#replies.error(target, this.#opcodes[index], this.#correlations[index], DURABILITY_TIMEOUT_ERROR);
      }
    }
  }

  /**
   * Removes the first `count` replies, which were already sent, and their `bytes` of bodies, so that the queue does not
   * grow under steady load.
   */
  #discardReleasedReplies(count: number, bytes: number): void {
    this.#releasedReplyCount = 0;
    const { length } = this.#lsns;
    const numbers = [
      this.#deadlines,
      this.#opcodes,
      this.#flags,
      this.#correlations,
      this.#bodyStartOffsets,
      this.#bodyEndOffsets,
    ];
    for (const list of [this.#lsns, this.#targets, this.#arePatient, ...numbers]) {
      list.copyWithin(0, count);
      list.length = length - count;
    }
    const rest = this.#bodies.end - bytes;
    this.#bodies.bytes.copyWithin(0, bytes, this.#bodies.end);
    this.#bodies.clear();
    this.#bodies.reserve(rest);
    for (let index = 0; index < this.#bodyStartOffsets.length; index++) {
      this.#bodyStartOffsets[index] -= bytes;
      this.#bodyEndOffsets[index] -= bytes;
    }
  }
}

const DURABILITY_TIMEOUT_ERROR: ReplyError = refusal(
  'timeout',
  'the data for this reply did not become durable on this node before the deadline; try again',
);
