/** How a call stands in one queue (docs/design/client.md#the-order-of-calls). */
export const Kind = {
  read: 0,
  /** A write without an id. */
  plain: 1,
  /** A write with an id, which names the one before it. */
  serial: 2,
  /** A write with an id that has no order among its kind, such as the commit of a transaction. */
  commuting: 3,
  /** A plain add to a counter. It needs no majority, so it waits only briefly for calls that do. */
  add: 4,
  /** A barrier: it begins when all earlier calls have ended. A `drop`, a counter's deletion and the keys of a reservation are such. */
  alone: 5,
  /** It waits only for earlier barriers, as the calls on a space do for its `drop`. */
  member: 6,
  /** A member that takes `room` while it is on its way. */
  limited: 7,
} as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

/** What a queue is for. Queues of different domains are different even if their hashes are equal. */
export const Domain = {
  /** The calls on one key or counter, or on one key inside a space or an atomic database. */
  key: 0,
  /** All calls on one space or atomic database. */
  root: 1,
  /** The commits in one of those. */
  commits: 2,
  /** The transactions that write one key in one of those. */
  contention: 3,
  /** The calls that were made while a watch from `now` looks for its place in the logs. */
  watches: 4,
  /** The calls on atomic databases that were made while the client learns which ones its access key has. */
  ownRange: 5,
} as const;
export type Domain = (typeof Domain)[keyof typeof Domain];

/** A stored key remembers the ids of at most 1,023 writes, and needs them for the retries after a lost connection. */
const WRITES_IN_FLIGHT_MAX = 1000;
/** Lower, so that the commits of several clients are remembered. */
const COMMITS_IN_FLIGHT_MAX = 128;

/** Tells the states of a key apart. It is a stamp, or for a reply without one the counter -1 and a hash. */
export interface ReadVersion {
  readonly counter: number;
  readonly node: number;
}

/** The places of unfinished calls, in the order in which the calls were made. */
export class Queue {
  readonly domain: Domain;
  readonly hash: number;
  /** The next queue in its bucket. */
  next: Queue | undefined;
  first: Place | undefined = undefined;
  last: Place | undefined = undefined;
  /** How many of its calls are on a connection, members apart. Unless it `isDisturbed`, those are the first ones. */
  onTheirWay = 0;
  /** How many of those are reads. */
  reads = 0;
  /** How many writes with ids are on a connection. */
  writes = 0;
  /** No place before this one waits for room. */
  stalled: Place | undefined = undefined;
  /** Whether a call has come back while others are on their way. None leaves until they have all ended or come back. */
  isDisturbed = false;
  /** Whether a deletion on its way is followed by a plain add, which its retry must not pass. Then none of them should leave its node. */
  isPinned = false;
  /** Its places of `Kind.alone`, in their order. */
  barriers: Place[] | undefined = undefined;
  /** The latest write that has left as a loose follower: its place's number, and the sequence of its id. */
  loose: { readonly number: number; readonly sequence: number } | undefined = undefined;
  /** What the last call has returned, if that was a read. */
  lastRead: ReadVersion | undefined = undefined;

  constructor(domain: Domain, hash: number, next: Queue | undefined) {
    this.domain = domain;
    this.hash = hash;
    this.next = next;
  }

  /** How many further writes with ids may leave. */
  get room(): number {
    return (this.domain === Domain.commits ? COMMITS_IN_FLIGHT_MAX : WRITES_IN_FLIGHT_MAX) - this.writes;
  }
}

/** The place of a call in one queue. */
export class Place {
  kind: Kind;
  readonly call: OrderedCall;
  /** Never falls along a queue. A step has the number of the reserved place that it takes. */
  number = 0;
  /** The call's next place. */
  sibling: Place | undefined = undefined;
  /** Undefined while it is in none. */
  queue: Queue | undefined = undefined;
  earlier: Place | undefined = undefined;
  later: Place | undefined = undefined;

  constructor(kind: Kind, call: OrderedCall | undefined) {
    this.kind = kind;
    this.call = call ?? (this as Place as OrderedCall);
  }
}

/** What `CallOrder` knows of a call or a reservation. It is also its own place in the queue of its first key, which saves an object. */
export class OrderedCall extends Place {
  /** The connection on which it is sent or queued. It stays set while an answer is held. */
  link: object | undefined = undefined;
  /** Whether it becomes due when its turn may have come. */
  isWaiting = false;
  /** Whether an attempt may have been applied, or may yet be, although the call goes on. */
  isInDoubt = false;
  /** Whether an earlier call has had a setback since this one left, so that its answer may lack the effect of that call. */
  isStale = false;
  /** Whether a later write may have taken effect, so that a new evaluation would break the order. */
  isPassed = false;
  /** Whether later reads and adds pass it, since it cannot be retried and is at a silent node, or has itself passed others. */
  isStranded = false;
  /** Whether it has left directly behind a read. */
  followsRead = false;
  /** Whether it has left behind writes whose order with it the node does not ensure. */
  isLoose = false;
  /** The sequence of its id, once it has one. */
  sequence = 0;

  constructor(kind: Kind) {
    super(kind, undefined);
  }

  /** Hot path. */
  placeIn(queue: Queue): Place | undefined {
    let place: Place | undefined = this;
    while (place !== undefined && place.queue !== queue) place = place.sibling;
    return place;
  }

  /** Is told of each further place. */
  onEntered(_place: Place): void {}
}
