import { type OutgoingBuffer, Terms } from '@memdb/protocol';
import { KeyValue } from '../model/key-value.js';
import type { LongReply, ReplyError, ReplyTarget } from './replies.js';
import type { Trace } from './traces.js';

/**
 * One client operation while this node processes it. The code that decodes the protocol (MemDB's or Redis's) fills it
 * in, and the answer goes to `target`. The object is reused for the next operation, so that a get or a set allocates
 * nothing: a callee must copy whatever it needs after it returns. Hot path.
 */
export class Request {
  /** The requested operation, as an `Opcode` value. */
  opcode = 0;
  /** Where the answer goes; `correlation` identifies the request within the target. */
  target!: ReplyTarget;
  correlation = 0;
  /** The requested `Consistency` level; for a quorumGet, the number of replies to wait for. */
  consistency = 0;
  /** These two are the request's `Deadline`. Redis commands are patient. */
  deadlineMs = 0;
  isPatient = false;
  /** The client's session token: the highest Lamport counter among the versions that it may have seen. */
  token = 0;
  /** Whether another node forwarded the request here. It may be passed on again (`hopsOf`). */
  isForwarded = false;
  /** Whether metrics and inspection have seen its commands already, when they were to travel in a frame. */
  isCounted = false;
  /** Whether it is a key of a batch that is just being run. A copy is not. */
  isOfBatch = false;
  /** The epoch of the forwarding node; 0 if the request was not forwarded. */
  epoch = 0;
  /** Whether the reply to this read should include the value's expiry time. */
  returnsExpiry = false;
  /** Time to live of a written value, 0 for none. The coordinator turns it into `keyValue.expiresAtMs`. */
  ttlMs = 0;
  /** Absolute expiry time of the written value in Unix milliseconds, as an alternative to `ttlMs`; 0 for none. */
  expiresAtMs = 0;
  readonly terms: Terms = new Terms();
  readonly keyValue: KeyValue = new KeyValue();

  /** Copies the request, including its key and value bytes, so that it can be queued. */
  copy(): Request {
    const copy = new Request();
    copy.keyValue.copyFrom(this.keyValue);
    copy.terms.copyFrom(this.terms);
    copy.opcode = this.opcode;
    copy.target = this.target;
    copy.correlation = this.correlation;
    copy.consistency = this.consistency;
    copy.deadlineMs = this.deadlineMs;
    copy.isPatient = this.isPatient;
    copy.token = this.token;
    copy.isForwarded = this.isForwarded;
    copy.epoch = this.epoch;
    copy.returnsExpiry = this.returnsExpiry;
    copy.ttlMs = this.ttlMs;
    copy.expiresAtMs = this.expiresAtMs;
    return copy;
  }
}

/** The fields of a request that are needed to answer it. */
export type ReplyContext = Pick<Request, 'target' | 'opcode' | 'correlation' | 'deadlineMs' | 'isPatient'>;

/** Wraps the reply target for one request that is traced, or whose reply is to include the time of expiry. */
export class PerRequestReplyTarget implements ReplyTarget {
  readonly returnsExpiry: boolean;
  readonly trace: Trace | undefined;
  givenUpCounter: number | undefined;
  readonly #target: ReplyTarget;
  readonly #onAnswer: (() => void) | undefined;

  constructor(target: ReplyTarget, returnsExpiry: boolean, trace?: Trace, onAnswer?: () => void) {
    this.#target = target;
    this.givenUpCounter = target.givenUpCounter;
    this.returnsExpiry = returnsExpiry;
    this.trace = trace;
    this.#onAnswer = onAnswer;
  }

  get inflight(): number {
    return this.#target.inflight;
  }
  /**
   * Sets the wrapped target's count of unanswered requests. A decrease means that this request has ended, so it calls
   * `onAnswer`.
   */
  set inflight(value: number) {
    if (value < this.#target.inflight) this.#onAnswer?.();
    this.#target.inflight = value;
  }
  get out(): OutgoingBuffer {
    return this.#target.out;
  }
  get closed(): boolean {
    return this.#target.closed;
  }
  get dirty(): boolean {
    return this.#target.dirty;
  }
  set dirty(value: boolean) {
    this.#target.dirty = value;
  }
  get saturation(): ReplyError | undefined {
    return this.#target.saturation;
  }
  get readsSummaries(): boolean {
    return this.#target.readsSummaries === true;
  }
  get identity(): string | undefined {
    return this.#target.identity;
  }
  get rights(): ReplyTarget['rights'] {
    return this.#target.rights;
  }
  get session(): object {
    return this.#target.session;
  }
  get hops(): number | undefined {
    return this.#target.hops;
  }

  get unsentBytes(): number | undefined {
    return this.#target.unsentBytes;
  }

  takeLongReply(reply: LongReply): boolean {
    return this.#target.takeLongReply?.(reply) === true;
  }

  flush(): void {
    this.#target.flush();
  }
}

/** In the flags of a forwarded request, the bits from this one on say how often it was forwarded before. */
export const EARLIER_HOPS_SHIFT = 4;
export const EARLIER_HOPS_MAX = 7;
/** A flag of a forwarded operation: its sender gives up its ballots for the key, up to the frame's Lamport counter. */
export const GIVES_KEY_UP = 128;

/**
 * A peer's connection, for its requests that have been forwarded equally often. Those are a session of their own: otherwise two
 * requests that cross between two nodes could each wait for the other's earlier hop.
 */
export class RelayedTarget extends PerRequestReplyTarget {
  static readonly #all: WeakMap<ReplyTarget, RelayedTarget[]> = new WeakMap();
  #hops = 0;

  static of(target: ReplyTarget, hops: number): RelayedTarget {
    const byHops = RelayedTarget.#all.get(target) ?? [];
    RelayedTarget.#all.set(target, byHops);
    byHops[hops] ??= new RelayedTarget(target, false);
    byHops[hops].#hops = hops;
    return byHops[hops];
  }

  override get hops(): number {
    return this.#hops;
  }

  override get session(): object {
    return this;
  }
}
