import { type MemDbError, Terms } from '@memdb/protocol';
import type { Key, Value } from '../options.js';
import type { Address } from '../ports.js';
import type { BatchPart } from './batch.js';
import type { PreparedRequest } from './prepared-request.js';
import type { QueuedCall } from './queued-call.js';

/** The kinds of result that an operation can have, which determine how its reply is decoded. */
export const Form = {
  text: 0,
  bytes: 1,
  nothing: 2,
  presence: 3,
  quorum: 4,
  batch: 5,
  /** The reply is decoded by the `read` function of the operation's `PreparedRequest`. */
  prepared: 6,
  version: 7,
  /** An internal request (topology, ping). No caller waits for it, and it is not retried. */
  own: 8,
} as const;
export type Form = (typeof Form)[keyof typeof Form];

/** The lifecycle states of an operation. One is `waiting` for earlier calls on its key, or for its own earlier attempts. */
export const State = { idle: 0, queued: 1, sent: 2, backingOff: 3, waiting: 4 } as const;
export type State = (typeof State)[keyof typeof State];

/** The kinds of requests that have connections of their own (`Lanes`). The reply to a watch may be long, so it has another. */
export type Lane = 'locks' | 'lock-watches';

/** The option by which the client's own calls choose a lane. */
export const LANE: unique symbol = Symbol('lane');

/** The option by which a call in a space or an atomic database names its keys there. Its order is kept for each of those. */
export const INNER_KEYS: unique symbol = Symbol('inner keys');

export interface InnerKeys {
  readonly keys: () => readonly Key[];
  /** Whether it is the commit of a transaction, which has no order with other commits. */
  readonly commutes?: boolean;
  /** Whether a watch reads them, which later calls may be waiting for. */
  readonly isOfWatch?: boolean;
}

export interface LaneOption {
  readonly [LANE]?: Lane | undefined;
  readonly [INNER_KEYS]?: InnerKeys | undefined;
}

/** The connection that an operation was sent on or is queued for, reduced to the members that operations need. */
export interface OperationLink {
  /** The node's number, or its address while the number is unknown. */
  readonly node: number | string;
  readonly address: Address;
  /** The number of socket reads on this connection so far. */
  readonly chunks: number;
  /** True if the node has sent nothing for a while although a reply is due. */
  isSilent: boolean;
  readonly isAvoided: boolean;
  /** The connection by which routes know this one's node: itself, unless it is that of a lane. */
  readonly main: OperationLink;
  /** Stops waiting for the reply to this operation. */
  abandon(operation: Operation): void;
}

/**
 * One unfinished operation. The objects are pooled, so a call allocates only its promise. `key` and `value` are the
 * caller's arguments, kept for retries.
 */
export class Operation {
  /** The program's call and its key, if the operation is to name them in its error. */
  call: string | undefined = undefined;
  calledKey: Key | undefined = undefined;
  /** This object's index in the operation pool and in the pool's array of timers. */
  readonly index: number;
  /** Tells this use of the object from others, and grows in the order of the calls. */
  number = 0;
  state: State = State.idle;
  opcode = 0;
  form: Form = Form.nothing;
  /** The wire code of the consistency level or, for a quorumGet, of how many replicas must answer. */
  level = 0;
  isWrite = false;
  key: Key = '';
  value: Value = '';
  /** Milliseconds until the value of a set or setMany expires; 0: never. */
  ttlMs = 0;
  /** When the written value expires, in Unix milliseconds, as an alternative to `ttlMs`; 0 if not given. */
  expiresAtMs = 0;
  part: BatchPart | undefined = undefined;
  /**
   * The request with its body already encoded; undefined for ordinary reads and writes, which are encoded when sent.
   */
  prepared: PreparedRequest | undefined = undefined;
  resolve: (value: never) => void = ignore;
  reject: (error: MemDbError) => void = ignore;
  signal: AbortSignal | undefined = undefined;
  lane: Lane | undefined = undefined;
  deadlineAt = 0;
  timeoutMs = 0;
  hash = 0;
  innerKeys: InnerKeys | undefined = undefined;
  /** Its place in `CallOrder`. The keys of a batch have theirs in the `Batch`. */
  place: QueuedCall | undefined = undefined;
  /**
   * Of an attempt of a serial call. Only the `main` one keeps the call's place. A `hedge` goes beside it. One that was `left` at a
   * silent node is not sent again.
   */
  role: 'main' | 'hedge' | 'left' = 'main';
  /** The terms of the attempt that was last sent. */
  readonly terms: Terms = new Terms();
  /** Of a plain write: how far an attempt's bound lies above the session's counter; 0 if it is never repeated. */
  window = 0;
  /** The connection that the operation was sent on or is queued for. */
  link: OperationLink | undefined = undefined;
  /** The times and the session's counter when it was last sent, and the bytes of that request. */
  sentAtMs = 0;
  sentAtWallMs = 0;
  sentAtCounter = 0;
  sentBytes = 0;
  /** The correlation id of the request that was sent. */
  correlation = 0;
  /**
   * The connection's count of socket reads when the request was sent. If it has not grown, the node is unresponsive.
   */
  chunksAtSend = 0;
  /** That count when the operation last checked its node; -1 before its first check on this connection. */
  chunksAtCheck = -1;
  /** The number of failed attempts so far, and of those that do not move the next one on in the preference list. */
  attempts = 0;
  stays = 0;
  /** The connection that it has first left because of its silence. */
  leftLink: OperationLink | undefined = undefined;
  /** Why the last attempt failed. */
  lastError: MemDbError | undefined = undefined;
  list: OperationList | undefined = undefined;
  previous: Operation | undefined = undefined;
  next: Operation | undefined = undefined;

  constructor(index: number) {
    this.index = index;
  }

  /** The index in the preference list of the replica to try next. */
  get skip(): number {
    return Math.max(0, this.attempts - this.stays);
  }

  /** Whether it may be sent again although an attempt has had no answer. A serial call does that itself. */
  get isRepeatable(): boolean {
    return this.form !== Form.own && (!this.hasEffect || this.window !== 0);
  }

  /** Whether the operation changes anything. */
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
    this.lane = undefined;
    this.number = 0;
    this.innerKeys = undefined;
    this.place = undefined;
    this.role = 'main';
    this.window = 0;
    this.link = undefined;
    this.leftLink = undefined;
    this.attempts = 0;
    this.stays = 0;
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

  filter(matches: (operation: Operation) => boolean): Operation[] {
    const found: Operation[] = [];
    for (let operation = this.#first; operation !== undefined; operation = operation.next)
      if (matches(operation)) found.push(operation);
    return found;
  }

  get first(): Operation | undefined {
    return this.#first;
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
