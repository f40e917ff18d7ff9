import type { Link } from '../connection/link.js';
import type { Key } from '../options.js';
import type { Operation } from '../request/operation.js';
import { KeyQueue, Kind, QueuedCall, type ReadVersion, Stage } from '../request/queued-call.js';
import { bytesOf } from '../request/text.js';

export const BUCKETS = 16384;
const BUCKET_SHIFT: number = 32 - Math.log2(BUCKETS);

export function bucketOf(hash: number): number {
  return hash >>> BUCKET_SHIFT;
}

/**
 * Decides when a call may leave, for first attempts and repeats alike (docs/design/client.md#the-order-of-calls).
 *
 * A node keeps the order of one connection. So a call leaves at once if it can follow the earlier calls on its key on their
 * connection, and otherwise waits here until those have ended. Keys with the same hash share a queue, which only costs time.
 *
 * Invariant: **a call leaves only while every earlier call on its key is on its way or has ended, and no later one is on its
 * way.** `depart` asserts it. Hot path: `bench -- client` watches it.
 */
export class CallOrder {
  readonly #buckets: (KeyQueue | undefined)[] = new Array(BUCKETS).fill(undefined);
  readonly #onTurn: (operation: Operation) => void;
  /** The calls whose turn may have come. */
  readonly #due: QueuedCall[] = [];
  #calls = 0;
  /** The place that the next call on its key takes over. */
  #reserved: QueuedCall | undefined = undefined;

  /** `onTurn` gets an operation that has waited, and asks `admit` again. */
  constructor(onTurn: (operation: Operation) => void) {
    this.#onTurn = onTurn;
  }

  /** Puts a call at the end of the queue of a key. With `call`, it is a further key of that call. */
  enter(kind: Kind, hash: number, call?: QueuedCall): QueuedCall {
    const bucket = bucketOf(hash);
    let queue = this.#buckets[bucket];
    while (queue !== undefined && queue.hash !== (hash | 0)) queue = queue.next;
    if (queue === undefined) {
      queue = new KeyQueue(hash | 0, this.#buckets[bucket]);
      this.#buckets[bucket] = queue;
    } else if (call !== undefined && queue.last?.call === call) return call;
    const later = this.#reserved?.queue === queue ? this.#reserved : undefined;
    const earlier = later === undefined ? queue.last : later.earlier;
    const place = new QueuedCall(kind, (call ?? later)?.number ?? ++this.#calls, call);
    place.queue = queue;
    if (kind === Kind.alone) queue.deletions++;
    place.earlier = earlier;
    place.later = later;
    if (earlier === undefined) queue.first = place;
    else earlier.later = place;
    if (later === undefined) queue.last = place;
    else later.earlier = place;
    if (call !== undefined) {
      place.sibling = call.sibling;
      call.sibling = place;
    }
    return place.call;
  }

  get isInReservedPlace(): boolean {
    return this.#reserved !== undefined;
  }

  /** Gives a place to the call on its key that `begin` makes at once. The caller then ends the `reserved` one. */
  inPlaceOf<Result>(reserved: QueuedCall, begin: () => Result): Result {
    this.#reserved = reserved;
    try {
      return begin();
    } finally {
      this.#reserved = undefined;
    }
  }

  /**
   * The connection on which a call may leave now, or undefined if it must wait. `chosen` is the one that it would take alone. One
   * that is `hurried` follows calls of any kind, at the price that those are not repeated. So does a plain `add`, which waits for
   * no dead node, but a read before it may be repeated and see it.
   */
  admit(call: QueuedCall, chosen: Link, haste?: 'hurried' | 'add'): Link | undefined {
    let link: Link | undefined;
    let seals = false;
    for (let place: QueuedCall | undefined = call; place !== undefined; place = place.sibling) {
      if ((place.queue as KeyQueue).isDisturbed) return undefined;
      const ahead = place.earlier?.call;
      if (ahead === undefined) continue;
      // Nothing new follows a repeat.
      if (ahead.link === undefined || (ahead.isInDoubt && !call.isInDoubt)) return undefined;
      // It could name only one of the calls before it.
      if (call.isInDoubt && call.kind === Kind.serial && call.sibling !== undefined) return undefined;
      // A deletion before that read must never be repeated behind the add.
      const sparesRead = haste === 'add' && ahead.kind === Kind.read && (place.queue as KeyQueue).deletions === 0;
      seals ||= !mayFollow(ahead, call) && !sparesRead;
      if ((seals && haste === undefined) || (link !== undefined && link !== ahead.link)) return undefined;
      link = ahead.link as Link;
    }
    if (seals && link === chosen) sealEarlier(call);
    if (link === undefined || link === chosen) return chosen;
    // A write that followed would keep a busy key at the former node for ever.
    return call.kind === Kind.read && link.isReady && !link.isAvoided ? link : undefined;
  }

  /** Notes that a call is sent or queued on `link`. `sequence` is that of a serial write's id. */
  depart(call: QueuedCall, link: Link, sequence: number): void {
    if (call.stage !== Stage.inClient) return;
    call.moveTo(Stage.onLink, link);
    call.sequence = sequence;
    call.hasFollowed = false;
    for (let place: QueuedCall | undefined = call; place !== undefined; place = place.sibling) {
      const queue = place.queue as KeyQueue;
      const { earlier, later } = place;
      if (earlier?.call.stage === Stage.inClient || later?.call.link !== undefined)
        throw new Error('invariant: a call leaves out of its turn');
      call.hasFollowed ||= earlier !== undefined;
      // That answer would be older than the one that this call gets now.
      if (later !== undefined) later.call.answer = undefined;
      queue.onTheirWay++;
      if (call.kind === Kind.serial && call.number >= queue.lastSerialNumber) {
        queue.lastSerialNumber = call.number;
        queue.lastSerialSequence = sequence;
      }
      this.wake(later);
    }
  }

  /** Notes that a call has left its connection, and may be sent again. */
  comeBack(call: QueuedCall): void {
    if (call.link === undefined) return;
    call.moveTo(Stage.inClient);
    for (let place: QueuedCall | undefined = call; place !== undefined; place = place.sibling) {
      const queue = place.queue as KeyQueue;
      const leavesGap = queue.isDisturbed || call.isInDoubt || place.later?.call.link !== undefined;
      queue.isDisturbed = --queue.onTheirWay !== 0 && leavesGap;
      if (queue.onTheirWay === 0) this.wake(queue.first);
    }
  }

  /** Notes that an attempt may have been applied, although the call goes on. */
  doubt(call: QueuedCall): void {
    call.isInDoubt = true;
    const { queue } = call;
    if (queue !== undefined && call.kind === Kind.write && call.number > (queue.lastInDoubt?.number ?? 0))
      queue.lastInDoubt = call;
  }

  /** The latest write to the key of this plain one that is in doubt, if it is a later one. Only that one may be repeated. */
  successorOf(write: QueuedCall): QueuedCall | undefined {
    for (
      let other = write.queue?.lastInDoubt;
      other !== undefined && other.number > write.number;
      other = other.earlier
    )
      if (other.isInDoubt && other.kind === Kind.write && isSameKey(other.key, write.key)) return other;
    return undefined;
  }

  /** The sequence of the latest serial write that has left behind this call; 0 if none has. */
  followedUpTo(call: QueuedCall): number {
    let sequence = 0;
    for (let place: QueuedCall | undefined = call; place?.queue !== undefined; place = place.sibling)
      if (place.queue.lastSerialNumber > call.number) sequence = Math.max(sequence, place.queue.lastSerialSequence);
    return sequence;
  }

  /** Takes a call out of its queues. `effect` says whether it has taken effect. */
  end(call: QueuedCall, effect: 'none' | 'maybe' | 'applied'): void {
    if (call.stage === Stage.ended) return;
    for (let place: QueuedCall | undefined = call; place !== undefined; place = place.sibling) {
      if (place.earlier !== undefined && effect !== 'none') markPassed(place, effect === 'applied');
      if (call.kind !== Kind.read) (place.queue as KeyQueue).lastRead = undefined;
      this.#remove(place, call.link !== undefined);
    }
    call.moveTo(Stage.ended);
    this.wake(call);
  }

  /** Lets the later reads and adds pass a call that cannot be repeated, since its node has gone silent. */
  strand(call: QueuedCall): void {
    if (call.stage !== Stage.onLink || call.kind === Kind.alone) return;
    call.moveTo(Stage.stranded, call.link);
    let { later } = call;
    while (later?.stage === Stage.stranded) later = later.later;
    this.wake(later);
  }

  /** Tells the deletions before a plain add to give up their surveys, which may be waiting for a majority. */
  hurryDeletions(add: QueuedCall): void {
    for (let place: QueuedCall | undefined = add; place?.hasHurried === false; place = place.earlier) {
      place.hasHurried = true;
      if (place.kind !== Kind.alone) continue;
      place.hurry ??= new AbortController();
      const { hurry } = place;
      // The dispatcher is in the middle of an update.
      void Promise.resolve().then(() => hurry.abort());
    }
  }

  /** Takes the earlier calls out of the queue of a plain add that has waited long enough, unless one is a deletion. */
  letPass(add: QueuedCall): void {
    for (let { earlier } = add; earlier !== undefined; earlier = earlier.earlier)
      if (earlier.kind === Kind.alone) return;
    while (add.earlier !== undefined) this.end(add.earlier.call, 'none');
  }

  #remove(place: QueuedCall, wasOnItsWay: boolean): void {
    const { earlier, later } = place;
    const queue = place.queue as KeyQueue;
    place.queue = place.earlier = place.later = undefined;
    if (place.kind === Kind.alone) queue.deletions--;
    if (earlier === undefined) queue.first = later;
    else earlier.later = later;
    if (later === undefined) queue.last = earlier;
    else later.earlier = earlier;
    if (queue.lastInDoubt === place) queue.lastInDoubt = earlier;
    if (wasOnItsWay && --queue.onTheirWay === 0) queue.isDisturbed = false;
    if (queue.first === undefined) this.#drop(queue);
    else this.wake(queue.onTheirWay === 0 ? queue.first : later);
  }

  #drop(queue: KeyQueue): void {
    const bucket = bucketOf(queue.hash);
    let before = this.#buckets[bucket] as KeyQueue;
    if (before === queue) this.#buckets[bucket] = queue.next;
    else {
      while (before.next !== queue) before = before.next as KeyQueue;
      before.next = queue.next;
    }
  }

  /** The dispatcher is in the middle of an update when a queue changes, so the call leaves in a microtask. */
  wake(place: QueuedCall | undefined): void {
    if (place?.call.waiting !== undefined && this.#due.push(place.call) === 1) void Promise.resolve().then(this.#run);
  }

  readonly #run = (): void => {
    // It grows meanwhile.
    for (const call of this.#due) if (call.waiting !== undefined) this.#onTurn(call.waiting as Operation);
    this.#due.length = 0;
  };
}

/**
 * Whether a call may go behind another on its connection. A write cannot follow a read, which would see it if it were repeated. It
 * cannot follow a write of the other kind, since a repeat could not be kept from passing it.
 */
function mayFollow(ahead: QueuedCall, call: QueuedCall): boolean {
  return call.kind === Kind.read || (call.kind === ahead.kind && call.kind !== Kind.alone);
}

function sealEarlier(call: QueuedCall): void {
  for (let place: QueuedCall | undefined = call; place !== undefined; place = place.sibling)
    for (let { earlier } = place; earlier !== undefined && !earlier.isSealed; earlier = earlier.earlier)
      earlier.isSealed = earlier.call.isSealed = true;
}

/** Whether a call has no earlier one in any of its queues. */
export function isFirst(call: QueuedCall | undefined): boolean {
  for (let place = call; place !== undefined; place = place.sibling) if (place.earlier !== undefined) return false;
  return true;
}

/** Whether a read may be before this write in any of its queues. A write that has followed one has sealed all before it. */
export function followsRead(call: QueuedCall): boolean {
  for (let place: QueuedCall | undefined = call; place !== undefined; place = place.sibling)
    if (place.earlier?.kind === Kind.read || place.queue?.first?.isSealed === true) return true;
  return false;
}

/** The sequence of the serial write that this one must not pass; 0 if there is none, or this one has several keys. */
export function predecessorOf({ earlier, sibling }: QueuedCall): number {
  return sibling === undefined && earlier?.kind === Kind.serial ? earlier.call.sequence : 0;
}

/** Whether a later call has followed this one. */
export function isFollowed(call: QueuedCall): boolean {
  for (let place: QueuedCall | undefined = call; place !== undefined; place = place.sibling)
    if (place.later?.call.link !== undefined) return true;
  return false;
}

/** Whether the answer to a read has come before the end of an earlier write, which may yet be repeated. Hot path. */
export function isEarly(read: QueuedCall | undefined): boolean {
  if (read?.isSealed === true) return false;
  for (let place = read; place?.kind === Kind.read; place = place.sibling)
    if (place.earlier !== undefined && !(place.queue?.first?.kind === Kind.read && !place.queue.first.isSealed))
      return true;
  return false;
}

/** Whether a read overlaps with no other call on its key, so that its answer counts as it is. Hot path. */
export function isAlone({ hasFollowed, later, sibling }: QueuedCall): boolean {
  return !hasFollowed && later === undefined && sibling === undefined;
}

/**
 * Keeps the reads of a key in order, which a node lets overlap. An answer that comes before those of the earlier reads must `wait`. One
 * that is older than theirs is `stale`, and the read is sent again.
 */
export function judgeRead(read: QueuedCall, version: ReadVersion): 'counts' | 'wait' | 'stale' {
  if (read.stage === Stage.ended) return 'counts';
  if (!read.isSealed && !isFirst(read)) return 'wait';
  let place: QueuedCall | undefined;
  for (place = read; place !== undefined && read.hasFollowed && !read.isSealed; place = place.sibling) {
    const { counter, node } = (place.queue as KeyQueue).lastRead ?? version;
    if (version.counter < counter || (version.counter === counter && version.node !== node)) return 'stale';
  }
  for (place = read; place !== undefined; place = place.sibling) (place.queue as KeyQueue).lastRead = version;
  return 'counts';
}

/** Whether a call must wait for the answer of its node, however slow that is, since it or a call before it cannot be sent again. */
export function isPinned(call: QueuedCall | undefined): boolean {
  for (let place = call; place !== undefined; place = place.sibling) if (place.queue?.first?.isSealed) return true;
  return false;
}

/** Whether a serial write is behind one that is being repeated, or that it could not name. */
export function isAheadOfWrite(call: QueuedCall | undefined): boolean {
  for (let place = call; place?.kind === Kind.serial && !place.call.isSealed; place = place.sibling)
    if (
      place.earlier?.kind === Kind.serial &&
      !place.earlier.isSealed &&
      (place.earlier.call.isInDoubt || place.call.sibling !== undefined)
    )
      return true;
  return false;
}

/** Whether a read or an add need not wait, since all calls before it are stranded. */
export function passesStranded({ kind, earlier }: QueuedCall): boolean {
  if (kind !== Kind.read && kind !== Kind.commuting) return false;
  let place = earlier;
  while (place?.stage === Stage.stranded && (kind === Kind.read || place.kind === kind)) place = place.earlier;
  return earlier !== undefined && place === undefined;
}

function markPassed(later: QueuedCall, isApplied: boolean): void {
  const { kind, key, level } = later;
  if (kind !== Kind.write && kind !== Kind.serial) return;
  for (let place = later.earlier; place !== undefined && place.call.passed !== 'overwritten'; place = place.earlier) {
    if (kind === Kind.write && !isSameKey(place.key, key)) continue;
    const hides = kind === Kind.write && isApplied && place.level <= level;
    if (!hides && place.call.passed === 'passed') return;
    place.call.passed = hides ? 'overwritten' : 'passed';
    place.passedAbove = later.floor;
  }
}

function isSameKey(one: Key, other: Key): boolean {
  return one === other || Buffer.compare(bytesOf(one), bytesOf(other)) === 0;
}
