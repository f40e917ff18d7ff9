import type { Key } from '../options.js';

/**
 * The kinds of calls that `CallOrder` tells apart. `write` is a plain write, and `serial` any other write of a key. Calls that are
 * `commuting` have no order among themselves: adds to a counter, and commits of transactions. A counter's deletion goes `alone`.
 */
export const Kind = { read: 0, write: 1, serial: 2, commuting: 3, alone: 4 } as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

/** The unfinished calls on the keys of one hash, in the order in which they were made. */
export class Line {
  readonly hash: number;
  /** The next line in its bucket. */
  next: Line | undefined;
  first: Place | undefined = undefined;
  last: Place | undefined = undefined;
  /** How many of its calls are on a connection. Unless it `isDisturbed`, those are the first ones. */
  onTheirWay = 0;
  /** Whether a call has come back while others are on their way. None leaves until they have all ended or come back. */
  isDisturbed = false;
  /** No later plain write than this is in doubt. */
  lastInDoubt: Place | undefined = undefined;
  /** The `number` and the id's sequence of the latest serial write that has left. */
  lastSerialNumber = 0;
  lastSerialSequence = 0;
  /** The counter of the last plain write that was acknowledged. The later ones are stamped above it. */
  acknowledgedCounter = 0;

  constructor(hash: number, next: Line | undefined) {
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

/** The place of a call in a `Line`. A call on several keys has one for each, and the first holds the state of the call. */
export class Place {
  readonly kind: Kind;
  /** Grows in the order of the calls. */
  readonly number: number;
  readonly call: Place;
  sibling: Place | undefined = undefined;
  /** Undefined once the call has left its line. */
  line: Line | undefined = undefined;
  earlier: Place | undefined = undefined;
  later: Place | undefined = undefined;
  /** The connection on which the call was sent, or is queued. */
  link: object | undefined = undefined;
  /** Of a serial write that has left: the sequence of its id. */
  sequence = 0;
  /** The operation that waits for its turn. */
  waiting: Pooled | undefined = undefined;
  /** Whether an attempt was given up that may have been applied, or may yet be. */
  isInDoubt = false;
  /** Whether it cannot be repeated, and its node has gone silent. */
  isStranded = false;
  /** Whether a write that could not wait has followed it, so that it must never be sent again. */
  isSealed = false;
  /** Whether a later write may have taken effect. `overwritten`: a plain one has, on at least as many replicas. */
  passed: 'no' | 'passed' | 'overwritten' = 'no';
  /** The floor of the write that has overwritten it. */
  passedAbove = 0;
  /** The rest is for plain writes. `floor` and `since` are the `Terms` of the next attempt. */
  key: Key = '';
  level = 0;
  floor = 0;
  since: number = Number.POSITIVE_INFINITY;
  overwritten: Overwritten[] | undefined = undefined;

  constructor(kind: Kind, number: number, call: Place | undefined) {
    this.kind = kind;
    this.number = number;
    this.call = call ?? this;
  }
}
