import type { EarlierAttempts, MemDbError } from '@memdb/protocol';
import type { Key } from '../options.js';

/**
 * The kinds of calls that `CallOrder` tells apart. `write` is a plain write, and `serial` any other write of a key. Calls that are
 * `commuting` have no order among themselves: adds to a counter, and commits of transactions. A counter's deletion goes `alone`,
 * and so does a call whose value is not ready yet.
 */
export const Kind = { read: 0, write: 1, serial: 2, commuting: 3, alone: 4 } as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

/**
 * Where a call is:
 *
 *     inClient ⇄ onLink → stranded → inClient
 *
 * Each of those can lead to `ended`, which is final.
 *
 * - `inClient`: it has not left, or has come back, or is a read whose answer waits for the reads before it.
 * - `onLink`: it is sent or queued on `link`. When it gets there, so is the call before it, and the call behind it is not.
 * - `stranded`: it is on a link whose node has gone silent, and cannot be repeated. Later reads and adds may pass it.
 */
export const Stage = { inClient: 0, onLink: 1, stranded: 2, ended: 3 } as const;
export type Stage = (typeof Stage)[keyof typeof Stage];

/** By stage, a bit for each stage that may follow it. */
const NEXT_STAGES: readonly number[] = [0b1010, 0b1101, 0b1001, 0];

/** Tells the states of a key apart. It is a stamp, or for a reply without one the counter -1 and a hash. */
export interface ReadVersion {
  readonly counter: number;
  readonly node: number;
}

/** The reply to a read, until it is known to be no older than what the reads before it have returned. */
export interface HeldAnswer {
  readonly value: unknown;
  readonly version: ReadVersion;
}

/** The state of a plain write that is in doubt. */
export interface Repeat {
  readonly attempts: EarlierAttempts;
  /** When its first attempt left, by the wall clock. */
  readonly leftAtWallMs: number;
  /** Set once it makes no further attempt: the error with which it fails, unless an earlier attempt says otherwise. */
  error: MemDbError | undefined;
}

/** The unfinished calls on the keys of one hash, in the order in which they were made. */
export class KeyQueue {
  readonly hash: number;
  /** The next queue in its bucket. */
  next: KeyQueue | undefined;
  first: QueuedCall | undefined = undefined;
  last: QueuedCall | undefined = undefined;
  /** How many of its calls are on a connection. Unless it `isDisturbed`, those are the first ones. */
  onTheirWay = 0;
  /** Whether a call has come back while others are on their way. None leaves until they have all ended or come back. */
  isDisturbed = false;
  /** How many of its places are `Kind.alone`, as those of a counter's deletion are. */
  deletions = 0;
  /** No later plain write than this is in doubt. */
  lastInDoubt: QueuedCall | undefined = undefined;
  /** The `number` and the id's sequence of the latest serial write that has left. */
  lastSerialNumber = 0;
  lastSerialSequence = 0;
  /** The counter of the last plain write that was acknowledged. The later ones are stamped above it. */
  acknowledgedCounter = 0;
  /** What the last call has returned, if that was a read. */
  lastRead: ReadVersion | undefined = undefined;

  constructor(hash: number, next: KeyQueue | undefined) {
    this.hash = hash;
    this.next = next;
  }
}

/** An `Operation`, as far as a place knows it. */
interface Pooled {
  readonly number: number;
}

/** An earlier write that ends with a later one. It counts while its pooled object still has that `number`. */
export interface Overwritten {
  readonly operation: Pooled;
  readonly number: number;
}

/** The place of a call in a `KeyQueue`. A call on several keys has one for each, and the first holds the state of the call. */
export class QueuedCall {
  readonly kind: Kind;
  /** Grows in the order of the calls. */
  readonly number: number;
  readonly call: QueuedCall;
  sibling: QueuedCall | undefined = undefined;
  /** Undefined once the call has left its queue. */
  queue: KeyQueue | undefined = undefined;
  earlier: QueuedCall | undefined = undefined;
  later: QueuedCall | undefined = undefined;
  #stage: Stage = Stage.inClient;
  #link: object | undefined = undefined;
  /** Of a serial write that has left: the sequence of its id. */
  sequence = 0;
  /** The operation that waits for its turn. */
  waiting: Pooled | undefined = undefined;
  /** Of the place that a counter's deletion has reserved: it aborts once a plain add waits behind it. */
  hurry: AbortController | undefined = undefined;
  /** Whether the deletions before it were told of a plain add. */
  hasHurried = false;
  /** Whether an attempt was given up that may have been applied, or may yet be. */
  isInDoubt = false;
  /** Whether it was last sent behind another call. */
  hasFollowed = false;
  answer: HeldAnswer | undefined = undefined;
  /** Whether a write that could not wait has followed it, so that it must never be sent again. */
  isSealed = false;
  /** Whether a later write may have taken effect. `overwritten`: a plain one has, on at least as many replicas. */
  passed: 'no' | 'passed' | 'overwritten' = 'no';
  /** The floor of the write that has overwritten it. */
  passedAbove = 0;
  /** The rest is for plain writes. `floor` is the term of the next attempt. */
  key: Key = '';
  level = 0;
  floor = 0;
  repeat: Repeat | undefined = undefined;
  overwritten: Overwritten[] | undefined = undefined;

  constructor(kind: Kind, number: number, call: QueuedCall | undefined) {
    this.kind = kind;
    this.number = number;
    this.call = call ?? this;
  }

  get stage(): Stage {
    return this.#stage;
  }

  /** The connection on which the call was sent, or is queued. */
  get link(): object | undefined {
    return this.#link;
  }

  /** Hot path. */
  moveTo(stage: Stage, link?: object): void {
    if ((((NEXT_STAGES[this.#stage] as number) >> stage) & 1) === 0)
      throw new Error(`invariant: a call goes from stage ${this.#stage} to ${stage}`);
    this.#stage = stage;
    this.#link = link;
  }
}
