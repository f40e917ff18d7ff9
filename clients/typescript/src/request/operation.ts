import type { MemDbError } from '@memdb/protocol';
import type { Key, Value } from '../options.js';
import type { Address } from '../ports.js';
import type { BatchPart } from './batch.js';
import type { PreparedRequest } from './prepared-request.js';

/** How the reply is turned into the caller's result. */
export const Form = {
  text: 0,
  bytes: 1,
  nothing: 2,
  presence: 3,
  quorum: 4,
  batch: 5,
  /** By the `read` function of a `PreparedRequest`. */
  prepared: 6,
  version: 7,
  /** An internal request (topology, ping). No caller waits for it, and it is not retried. */
  own: 8,
} as const;
export type Form = (typeof Form)[keyof typeof Form];

/** Where an operation is between its call and its end. */
export const State = { idle: 0, queued: 1, sent: 2, backingOff: 3 } as const;
export type State = (typeof State)[keyof typeof State];

/** The part of `Link` that operations use: the connection that an operation was sent on, or waits for. */
export interface OperationLink {
  /** The node's number, or its address before it is known. */
  readonly node: number | string;
  readonly address: Address;
  /** Chunks received so far. */
  readonly chunks: number;
  /** The node sent nothing while a reply was due. */
  isSilent: boolean;
  /** Stops waiting for the reply to this operation. */
  abandon(operation: Operation): void;
}

/**
 * One unfinished operation. The objects are pooled, so a call allocates only its promise. `key` and `value` are the
 * caller's arguments, kept for retries.
 */
export class Operation {
  /** Index in the pool and in its table of due times. */
  readonly index: number;
  state: State = State.idle;
  opcode = 0;
  form: Form = Form.nothing;
  /** Consistency level, or for quorumGet the number of replies, as on the wire. */
  level = 0;
  isWrite = false;
  key: Key = '';
  value: Value = '';
  /** Milliseconds until the value of a set or setMany expires; 0: never. */
  ttlMs = 0;
  /** Instead of `ttlMs`: when it expires, in Unix milliseconds. */
  expiresAtMs = 0;
  part: BatchPart | undefined = undefined;
  /** Undefined for a plain operation on keys. */
  prepared: PreparedRequest | undefined = undefined;
  resolve: (value: never) => void = ignore;
  reject: (error: MemDbError) => void = ignore;
  signal: AbortSignal | undefined = undefined;
  deadlineAt = 0;
  timeoutMs = 0;
  hash = 0;
  /** The write's position in call order (`WriteOrder`). 0 before the first attempt. */
  sequence = 0;
  /** The connection it was sent on or waits for. */
  link: OperationLink | undefined = undefined;
  /** The correlation id of the request that was sent. */
  correlation = 0;
  /** `link.chunks` at the time of sending. If that has not changed since, the node is silent and not just slow. */
  chunksAtSend = 0;
  /** Failed attempts so far; also which replica of the preference list comes next. */
  attempts = 0;
  /** Why the last attempt failed. */
  lastError: MemDbError | undefined = undefined;
  list: OperationList | undefined = undefined;
  previous: Operation | undefined = undefined;
  next: Operation | undefined = undefined;

  constructor(index: number) {
    this.index = index;
  }

  /** Whether the operation changes anything. Such a request is resent only after a `not-applied` answer. Not hot. */
  get hasEffect(): boolean {
    return this.isWrite || this.prepared?.hasEffect === true;
  }

  /** Drops all references to the caller's data before the object is reused. */
  clear(): void {
    this.state = State.idle;
    this.key = '';
    this.value = '';
    this.ttlMs = 0;
    this.expiresAtMs = 0;
    this.part = undefined;
    this.prepared = undefined;
    this.resolve = ignore;
    this.reject = ignore;
    this.signal = undefined;
    this.sequence = 0;
    this.link = undefined;
    this.attempts = 0;
    this.lastError = undefined;
  }
}

function ignore(): void {}

/**
 * An intrusive doubly linked queue. It allocates nothing, and an operation that is aborted or times out is removed
 * from the middle in constant time.
 */
export class OperationList {
  #first: Operation | undefined = undefined;
  #last: Operation | undefined = undefined;
  length = 0;

  push(operation: Operation): void {
    operation.list = this;
    operation.previous = this.#last;
    operation.next = undefined;
    if (this.#last === undefined) this.#first = operation;
    else this.#last.next = operation;
    this.#last = operation;
    this.length++;
  }

  unshift(operation: Operation): void {
    operation.list = this;
    operation.previous = undefined;
    operation.next = this.#first;
    if (this.#first === undefined) this.#last = operation;
    else this.#first.previous = operation;
    this.#first = operation;
    this.length++;
  }

  shift(): Operation | undefined {
    const operation = this.#first;
    if (operation !== undefined) this.remove(operation);
    return operation;
  }

  remove(operation: Operation): void {
    if (operation.previous === undefined) this.#first = operation.next;
    else operation.previous.next = operation.next;
    if (operation.next === undefined) this.#last = operation.previous;
    else operation.next.previous = operation.previous;
    operation.previous = undefined;
    operation.next = undefined;
    operation.list = undefined;
    this.length--;
  }
}
