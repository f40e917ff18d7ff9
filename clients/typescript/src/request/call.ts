import type { MemDbError, Terms } from '@memdb/protocol';
import type { Key, Value } from '../options.js';
import { type Kind, OrderedCall, type ReadVersion } from '../order/place.js';
import type { Address } from '../ports.js';
import type { CallContext } from './call-context.js';
import type { AttemptId, Request } from './request.js';

/** Where a call is. */
export const State = {
  /** The dispatcher will look at it next, or at the end of this turn. */
  due: 0,
  /** It waits for earlier calls. */
  waiting: 1,
  /** It waits until a node is connected. */
  parked: 2,
  backingOff: 3,
  /** Its `attempt` is sent, or queued on a connection. */
  onLink: 4,
  /** It has an answer that counts only once the earlier calls have ended. */
  held: 5,
  /** It makes no further attempt, and waits for the answers to those that it has left. */
  awaitingAnswers: 6,
  /** A later plain write to its key is sent in its stead; see `OpenCalls.cover`. */
  covered: 7,
  ended: 8,
} as const;
export type State = (typeof State)[keyof typeof State];

/** What a call does next. With `wait` it waits for the answers to its open attempts. */
export type Step =
  | { readonly to: 'send' | 'wait' }
  | { readonly to: 'succeed'; readonly value: unknown }
  | { readonly to: 'fail'; readonly error: MemDbError };

/** What has become of an attempt. It was `lost` with its connection, or `left` open at a node that the client avoids. */
export type Event =
  | { readonly is: 'answer'; readonly value: unknown; readonly hasWritten: boolean }
  | { readonly is: 'error' | 'lost' | 'left'; readonly error: MemDbError };

/** The rules by which one kind of call is retried (`retry/`). They have no I/O: `onEvent` changes their state, and `next` reads it. */
export interface Retries {
  /** Whether a further attempt is safe although an earlier one has had no answer. */
  readonly isRepeatable: boolean;
  /** Sets the terms of an attempt that is being encoded, and returns its id if it has one. */
  describe(call: Call, attempt: Attempt, terms: Terms): AttemptId | undefined;
  /** Sets the call's `finalError` if no further attempt is to be made. `isCurrent` is false for a hedge, and an attempt that was left. */
  onEvent(call: Call, attempt: Attempt, event: Event, isCurrent: boolean): void;
  next(call: Call): Step;
  /** Whether the later calls on its key may go on while the call waits for answers. */
  mayBePassed(call: Call, nowMs: number): boolean;
  /** Returns the error as the program gets it. */
  onEnded(call: Call, error: MemDbError | undefined): MemDbError | undefined;
}

/** The connection of an attempt, as far as calls need it. */
export interface AttemptLink {
  /** The node's number, or its address while the number is unknown. */
  readonly node: number | string;
  readonly address: Address;
  /** The number of socket reads on this connection so far. */
  readonly chunks: number;
  /** True if the node has sent nothing for a while although a reply is due. */
  isSilent: boolean;
  /** The connection by which routes know this one's node: itself, unless it is that of a lane. */
  readonly main: AttemptLink;
  readonly queue: AttemptList;
  /** Stops waiting for a reply. With `listens` that is still delivered. */
  leave(attempt: Attempt, listens: boolean): void;
}

/** One request of a call, or one key of a batch, from its start to its result. */
export class Call extends OrderedCall {
  request: Request;
  readonly context: CallContext;
  retries: Retries;
  readonly hasEffect: boolean;
  /** The arguments of a request from `key-requests.ts`. Nobody else has their bytes. */
  key: Key = '';
  value: Value = '';
  /** The hash by which it is routed. */
  hash = 0;
  /** Its index in its batch; -1 if it is in none. */
  index = -1;
  /** Whether it may share a frame with other keys of its batch. */
  sharesFrame = false;
  /** Whether it is one of the client's own pings or requests for the topology. Those are not retried, and count in no statistics. */
  isInternal = false;
  resolve: (value: never, call: Call) => void = ignore;
  reject: (error: MemDbError, call: Call) => void = ignore;
  state: State = State.due;
  deadlineAt = 0;
  /** Its index in `CallTimers`. */
  slot = -1;
  stopListening: (() => void) | undefined = undefined;
  /** The attempt that holds its place on a connection. */
  attempt: Attempt | undefined = undefined;
  held: { readonly value: unknown; readonly version: ReadVersion | undefined } | undefined = undefined;
  /** The earlier calls on its key that it is sent in the stead of, in their order. The first is a write. */
  covered: Call[] | undefined = undefined;
  /** The number of attempts that it has gone on from, and of those that do not move the next one on in the preference list. */
  failures = 0;
  stays = 0;
  lastError: MemDbError | undefined = undefined;
  /** Set once it makes no further attempt: the error with which it fails, unless an open attempt says otherwise. */
  finalError: MemDbError | undefined = undefined;
  /** The connection that it has first left because of its silence. */
  leftLink: AttemptLink | undefined = undefined;

  constructor(kind: Kind, request: Request, context: CallContext, retries: Retries) {
    super(kind);
    this.request = request;
    this.context = context;
    this.retries = retries;
    this.hasEffect = request.hasEffect === true;
  }

  get beganAtMs(): number {
    return this.deadlineAt - this.context.timeoutMs;
  }

  /** The index in the preference list of the replica to try next. */
  get skip(): number {
    return Math.max(0, this.failures - this.stays);
  }

  get isSent(): boolean {
    return this.attempt?.isSent === true;
  }
}

function ignore(): void {}

/** One frame on one connection. */
export class Attempt {
  /** Its call, or the first in its `frame`. */
  call: Call;
  /** The keys of a batch that share it. */
  frame: Call[] | undefined = undefined;
  /** Of how many calls it is the current attempt. */
  owners = 0;
  readonly link: AttemptLink;
  isSent = false;
  /** Whether an earlier attempt may have been applied when it was sent. */
  isRepeated = false;
  opcode = 0;
  correlation = 0;
  sentAtMs = 0;
  sentBytes = 0;
  /** The connection's count of socket reads when it was sent. If that has not grown, the node is unresponsive. */
  chunksAtSend = 0;
  /** That count when its node was last checked; -1 before the first check. */
  chunksAtCheck = -1;
  /** Of a plain write: the session's counter and the wall clock when it was sent, and its term `bound`. */
  sentAtCounter = 0;
  sentAtWallMs = 0;
  bound = 0;
  /** Its neighbours in the queue of its connection. */
  previous: Attempt | undefined = undefined;
  next: Attempt | undefined = undefined;

  constructor(call: Call, link: AttemptLink) {
    this.call = call;
    this.link = link;
  }

  /** The calls whose current attempt it is. */
  get current(): Call[] {
    return (this.frame ?? [this.call]).filter(({ attempt }) => attempt === this);
  }

  /** Whether a call may still depend on its reply. */
  get isAwaited(): boolean {
    return (this.frame ?? [this.call]).some(({ state }) => state !== State.ended);
  }
}

/** An intrusive doubly linked queue, from whose middle an attempt is removed in constant time. */
export class AttemptList {
  first: Attempt | undefined = undefined;
  #last: Attempt | undefined = undefined;
  length = 0;

  add(attempt: Attempt, isAtFront: boolean): void {
    attempt.previous = isAtFront ? undefined : this.#last;
    attempt.next = isAtFront ? this.first : undefined;
    if (attempt.previous === undefined) this.first = attempt;
    else attempt.previous.next = attempt;
    if (attempt.next === undefined) this.#last = attempt;
    else attempt.next.previous = attempt;
    this.length++;
  }

  /** Returns whether it was in the list. */
  remove(attempt: Attempt): boolean {
    if (attempt.previous === undefined && this.first !== attempt) return false;
    if (attempt.previous === undefined) this.first = attempt.next;
    else attempt.previous.next = attempt.next;
    if (attempt.next === undefined) this.#last = attempt.previous;
    else attempt.next.previous = attempt.previous;
    attempt.previous = attempt.next = undefined;
    this.length--;
    return true;
  }

  toArray(): Attempt[] {
    const all: Attempt[] = [];
    for (let attempt = this.first; attempt !== undefined; attempt = attempt.next) all.push(attempt);
    return all;
  }
}
