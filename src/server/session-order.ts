import type { KeyRead } from '../keys/read-state.js';
import type { KeyReads } from '../keys/reads.js';
import type { KeyWrites } from '../keys/writes.js';
import { HashChains } from '../model/hash-chains.js';
import { ORDER_WAITING_BYTES_MAX } from '../model/limits.js';
import type { Forwarded, Forwarder } from '../replies/forwarder.js';
import { type ReplyError, type ReplyTarget, refusal } from '../replies/replies.js';
import type { RoundDriver } from '../serial/round-driver.js';
import type { SerialReplication } from '../serial/serial.js';

/** What knows of operations that are not answered yet. */
export interface SessionOrderOptions {
  readonly self: number;
  readonly writes: KeyWrites;
  readonly reads: KeyReads;
  readonly serial: SerialReplication;
  readonly forwarder: Forwarder;
}

/** An operation that cannot begin yet. */
export interface WaitingOperation {
  readonly target: ReplyTarget;
  readonly deadlineMs: number;
  /** Of its key and values. */
  readonly bytes: number;
  /** Begins it, unless an earlier one has to end first: then it is false. */
  readonly begin: () => boolean;
  readonly fail: (error: ReplyError) => void;
}

/** Those of one session on one key, in their order. */
interface Line {
  readonly session: object;
  readonly hash: number;
  following: Line | undefined;
  waiting: WaitingOperation[];
}

/** A power of two. */
const BUCKETS = 256;
/** What a waiting operation takes beside its key and values. */
const FIXED_BYTES = 500;

/**
 * Keeps the order in which a session, as one connection, asks for operations on a key: each sees those that were asked for
 * before it, and none behind it (docs/client.md#order-and-sessions).
 *
 * Most begin at once, since the part of this node, or the other node, that does the earlier one does the later one behind it.
 * The others wait here. They begin at the end of a turn, once all that is in their way is answered.
 */
export class SessionOrder {
  readonly #options: SessionOrderOptions;
  readonly #lines: HashChains<Line> = new HashChains(BUCKETS);
  readonly #reads: HashChains<KeyRead>;
  readonly #rounds: HashChains<RoundDriver>;
  readonly #forwarded: HashChains<Forwarded>;
  #bytes = 0;

  constructor(options: SessionOrderOptions) {
    this.#options = options;
    this.#reads = options.reads.underWay;
    this.#rounds = options.serial.coordinator.underWay;
    this.#forwarded = options.forwarder.underWay;
  }

  /** Operations that have not begun. */
  get pending(): number {
    return this.#lines.all().reduce((sum, { waiting }) => sum + waiting.length, 0);
  }

  /** Whether nothing about a key with this hash is under way, or waits, but plain writes that this node coordinates. Hot. */
  isIdle(hash: number): boolean {
    return (
      this.#lines.hasNone(hash) &&
      this.#rounds.hasNone(hash) &&
      this.#forwarded.hasNone(hash) &&
      this.#reads.hasNone(hash)
    );
  }

  /** Whether earlier operations of the session on a key with this hash wait here, so that a later one has to as well. Hot. */
  hasLine(session: object, hash: number): boolean {
    return this.#lines.size !== 0 && this.#find(session, hash) !== undefined;
  }

  /**
   * Whether an operation may begin at `member` beside those of its session on the key that are not answered yet. Two reads may,
   * and a later operation that goes the same way as the earlier one: plain ones through the store, serial ones through rounds.
   * But a plain read could see a write that follows it.
   *
   * `isForwarded`: the session is that of another node, which has seen to the order of each of its clients. Hot.
   */
  mayBegin(
    session: object,
    hash: number,
    isWrite: boolean,
    isSerial: boolean,
    member: number,
    isForwarded: boolean,
  ): boolean {
    const { self, writes, reads, serial, forwarder } = this.#options;
    const isHere = member === self;
    if (forwarder.isUnderWay(session, hash, isWrite, isSerial, member)) return false;
    if (!(isHere && isSerial) && serial.coordinator.isUnderWay(session, hash, isWrite)) return false;
    if (isForwarded) return true;
    if (isWrite && reads.isUnderWay(session, hash)) return false;
    return (isHere && !isSerial) || !writes.isUnderWay(session, hash);
  }

  /** Has an operation on a key with this hash wait behind the others of its session; `isFirst`: in front of them. */
  add(hash: number, operation: WaitingOperation, isFirst = false): void {
    if (this.#bytes > ORDER_WAITING_BYTES_MAX) {
      operation.fail(TOO_MANY_BEHIND);
      return;
    }
    this.#bytes += operation.bytes + FIXED_BYTES;
    const { session } = operation.target;
    const line = this.#find(session, hash);
    if (line !== undefined) line.waiting.splice(isFirst ? 0 : line.waiting.length, 0, operation);
    else this.#lines.add({ session, hash, following: undefined, waiting: [operation] });
  }

  /** End of turn: begins what nothing is in the way of any more. */
  flush(): void {
    for (const line of this.#lines.all()) {
      // It is out of the line meanwhile: a read that begins may be told that its key is serial, and come back to the front.
      let next = line.waiting.shift();
      while (next?.begin() === true) {
        next.target.trace?.mark('begun');
        this.#bytes -= next.bytes + FIXED_BYTES;
        next = line.waiting.shift();
      }
      if (next === undefined) this.#lines.remove(line);
      else line.waiting.unshift(next);
    }
  }

  /** Answers what has waited past its deadline. */
  sweep(nowMs: number): void {
    for (const line of this.#lines.all()) {
      const due = line.waiting.filter(({ deadlineMs }) => deadlineMs <= nowMs);
      if (due.length === 0) continue;
      line.waiting = line.waiting.filter(({ deadlineMs }) => deadlineMs > nowMs);
      for (const { bytes, fail } of due) {
        this.#bytes -= bytes + FIXED_BYTES;
        fail(EARLIER_UNANSWERED);
      }
    }
  }

  #find(session: object, hash: number): Line | undefined {
    let line = this.#lines.first(hash);
    while (line !== undefined && !(line.hash === hash && line.session === session)) line = line.following;
    return line;
  }
}

const TOO_MANY_BEHIND: ReplyError = refusal(
  'overloaded',
  'too many operations wait for earlier ones of their connections on the same keys; have fewer under way at once',
);
const EARLIER_UNANSWERED: ReplyError = refusal(
  'timeout',
  'an earlier operation of this connection on the key was not answered before the deadline of this one; try again',
);
