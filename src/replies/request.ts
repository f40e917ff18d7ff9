import type { OutgoingBuffer } from '@memdb/protocol';
import { KeyValue } from '../model/key-value.js';
import type { ReplyError, ReplyTarget } from './replies.js';
import type { Trace } from './traces.js';

/**
 * One client operation while this node processes it. The code that decodes the protocol (MemDB's or Redis's) fills it
 * in, and the answer goes to `target`. The object is reused for the next operation, so that a get or a set allocates
 * nothing: a callee must copy whatever it needs after it returns. Hot path.
 */
export class Request {
  /** An `Opcode`. */
  opcode = 0;
  /** Where the answer goes; `correlation` identifies the request within the target. */
  target!: ReplyTarget;
  correlation = 0;
  /** A `Consistency`; for a quorumGet, the number of replies to wait for. */
  consistency = 0;
  /** Monotonic milliseconds by which it must be answered. */
  deadlineMs = 0;
  /** The client's Lamport counter: it may have seen every version up to there. */
  token = 0;
  /** Another node forwarded it to this one as a replica of the key, so it is not forwarded again. */
  isForwarded = false;
  /** The epoch of the forwarding node; 0 if the request was not forwarded. */
  epoch = 0;
  /** The client of a read wants to know when the value expires. */
  returnsExpiry = false;
  /** The read begins a read-modify-write, so like a write it waits for the earlier reads of its connection. */
  precedesWrite = false;
  /** Time to live of a written value, 0 for none. The coordinator turns it into `keyValue.expiresAtMs`. */
  ttlMs = 0;
  /** Instead of `ttlMs`: when the written value expires, in Unix milliseconds; 0 for never. */
  expiresAtMs = 0;
  readonly keyValue: KeyValue = new KeyValue();

  /** A copy that owns its key and value, for an operation that has to wait. */
  copy(): Request {
    const copy = new Request();
    copy.keyValue.copyFrom(this.keyValue);
    return Object.assign(copy, { ...this, keyValue: copy.keyValue });
  }
}

/** The fields of a request that are needed to answer it. */
export type ReplyContext = Pick<Request, 'target' | 'opcode' | 'correlation' | 'deadlineMs'>;

/** Wraps the reply target for one request that is traced, or whose reply is to include the time of expiry. */
export class RequestTarget implements ReplyTarget {
  readonly returnsExpiry: boolean;
  readonly trace: Trace | undefined;
  readonly #target: ReplyTarget;
  readonly #onAnswer: (() => void) | undefined;

  constructor(target: ReplyTarget, returnsExpiry: boolean, trace?: Trace, onAnswer?: () => void) {
    this.#target = target;
    this.returnsExpiry = returnsExpiry;
    this.trace = trace;
    this.#onAnswer = onAnswer;
  }

  get inflight(): number {
    return this.#target.inflight;
  }
  /** The count falls exactly when the request is answered or dropped, so this is where `onAnswer` is called. */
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
  get session(): object {
    return this.#target.session;
  }

  flush(): void {
    this.#target.flush();
  }
}
