import type { OutgoingBuffer } from '@memdb/protocol';
import { KeyValue } from '../model/key-value.js';
import type { ReplyError, ReplyTarget } from './replies.js';
import type { Trace } from './traces.js';

/**
 * One operation of a client on its way through this node, whatever protocol it came by. The side of the node that reads the
 * protocol fills it in, and the answer goes to `target`. It is filled in again for the next operation, so that a get or a set
 * allocates nothing: a callee copies what it needs after it has returned. Hot.
 */
export class Request {
  /** An `Opcode`: what is asked. */
  opcode = 0;
  /** Where the answer goes; `correlation` tells the target which of its requests it answers. */
  target!: ReplyTarget;
  correlation = 0;
  /** A `Consistency`; of a quorumGet the number of replies that it waits for. */
  consistency = 0;
  /** Monotonic milliseconds by which it is answered. */
  deadlineMs = 0;
  /** The client's Lamport counter: it may have seen every version up to there. */
  token = 0;
  /** Another node has sent it here, as to an owner of the key: it is not sent on. */
  isForwarded = false;
  /** The epoch that the other node was in; 0 for what was not forwarded. */
  epoch = 0;
  /** Of a read: the answer tells when the value expires. */
  tellsDeadline = false;
  /** Milliseconds after which a written value expires, 0 for never; `keyValue.expiresAtMs` is fixed by its coordinator. */
  ttlMs = 0;
  readonly keyValue: KeyValue = new KeyValue();

  /** As it is now, for an operation that begins later. */
  copy(): Request {
    const copy = new Request();
    copy.keyValue.copyFrom(this.keyValue);
    return Object.assign(copy, { ...this, keyValue: copy.keyValue });
  }
}

/** What is kept of a request until it is answered. */
export type Asker = Pick<Request, 'target' | 'opcode' | 'correlation' | 'deadlineMs'>;

/** A target as one request sees it, where that is traced or wants more in its answer than others do. */
export class RequestTarget implements ReplyTarget {
  readonly tellsDeadline: boolean;
  readonly trace: Trace | undefined;
  readonly #target: ReplyTarget;
  readonly #onAnswer: (() => void) | undefined;

  constructor(target: ReplyTarget, tellsDeadline: boolean, trace?: Trace, onAnswer?: () => void) {
    this.#target = target;
    this.tellsDeadline = tellsDeadline;
    this.trace = trace;
    this.#onAnswer = onAnswer;
  }

  get inflight(): number {
    return this.#target.inflight;
  }
  /** A request that is answered, or given up, is taken off here. */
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
