import { Domain, Kind, type OrderedCall, Place, Queue, type ReadVersion } from './place.js';

export const BUCKETS = 16384;
const BUCKET_SHIFT: number = 32 - Math.log2(BUCKETS);

export function bucketOf(hash: number): number {
  return hash >>> BUCKET_SHIFT;
}

/**
 * The client's one mechanism of order (docs/design/client.md#the-order-of-calls). It has no I/O and calls nobody: each method changes
 * the queues, and `takeDue` then names the calls whose turn may have come.
 *
 * A node keeps the order of one connection. So a call leaves at once if it can follow the earlier calls of its queues on their
 * connection, and otherwise waits until those have ended. Keys with the same hash share a queue, which only costs time.
 *
 * Invariant: **a call leaves only while the call before it is on its way or stranded, and the call behind it is not on its way.**
 * `depart` asserts it. Hot path: `bench -- client` watches it.
 */
export class CallOrder {
  readonly #buckets: (Queue | undefined)[] = new Array(BUCKETS).fill(undefined);
  readonly #due: (OrderedCall | undefined)[] = [];
  #dueStart = 0;
  #dueEnd = 0;
  #places = 0;

  find(domain: Domain, hash: number): Queue | undefined {
    let queue = this.#buckets[bucketOf(hash)];
    while (queue !== undefined && !(queue.hash === (hash | 0) && queue.domain === domain)) queue = queue.next;
    return queue;
  }

  /** Gives a call a place at the end of a queue. A step of a running call takes the place that its `parent` has reserved there. */
  enter(call: OrderedCall, domain: Domain, hash: number, kind: Kind, parent?: OrderedCall): void {
    let queue = this.find(domain, hash);
    if (queue === undefined) {
      queue = new Queue(domain, hash | 0, this.#buckets[bucketOf(hash)]);
      this.#buckets[bucketOf(hash)] = queue;
    }
    let later = parent?.placeIn(queue);
    let number = later?.number ?? (parent === undefined ? undefined : barrierBehind(parent));
    if (later !== undefined) call.isPassed ||= later.call.isPassed;
    // The calls behind a `drop` wait for the parent, so its steps must not wait for them.
    else if (number !== undefined)
      for (let place = queue.last; place !== undefined && place.number > number; place = place.earlier) {
        if (place.call.link !== undefined) break;
        later = place;
      }
    number ??= ++this.#places;
    // It names one key twice.
    if ((later === undefined ? queue.last : later.earlier)?.call !== call) insert(call, queue, kind, number, later);
  }

  /** Puts a call just before another, which has come back. */
  enterBefore(call: OrderedCall, other: OrderedCall): void {
    if (other.queue !== undefined) insert(call, other.queue, call.kind, other.number, other);
  }

  /** Has a reservation keep the places of its step, which has failed, so that further steps can take them. */
  keepPlaces(step: OrderedCall, parent: OrderedCall): void {
    this.comeBack(step);
    parent.isPassed ||= step.isPassed;
    for (let place: Place | undefined = step; place !== undefined; place = place.sibling)
      if (place.queue?.domain === Domain.key && parent.placeIn(place.queue) === undefined)
        insert(parent, place.queue, Kind.alone, place.number, place.later);
  }

  /** The connection on which a call may leave now, or undefined if it must wait. `chosen` is the one that it would take alone. */
  admit<Link extends { readonly isReady: boolean; readonly isAvoided: boolean }>(
    call: OrderedCall,
    chosen: Link,
  ): Link | undefined {
    let link: Link | undefined;
    let full: Place | undefined;
    for (let place: Place | undefined = call; place !== undefined && !call.isStranded; place = place.sibling) {
      const { queue } = place;
      if (queue === undefined) continue;
      if (takesRoom(place) && queue.room === 0) full = place;
      if (isMember(place) ? isBarred(place) : queue.isDisturbed) return undefined;
      const ahead = isMember(place) ? undefined : aheadOf(place)?.call;
      if (ahead === undefined) continue;
      // Nothing new follows a retry.
      if (ahead.link === undefined || (ahead.isInDoubt && !call.isInDoubt)) return undefined;
      if (!mayFollow(place) || (link !== undefined && link !== ahead.link)) return undefined;
      link = ahead.link as Link;
    }
    if (full !== undefined) {
      const queue = full.queue as Queue;
      if (queue.stalled === undefined || queue.stalled.number > full.number) queue.stalled = full;
      return undefined;
    }
    if (link === undefined) return chosen;
    if (call.isInDoubt && hasSeveralPredecessors(call)) return undefined;
    // A write that followed to another connection would keep a busy key at the former node for ever.
    return link === chosen || (call.kind === Kind.read && link.isReady && !link.isAvoided) ? link : undefined;
  }

  /** Notes that a call is sent or queued on `link`. `keepsFailures` is the cluster's capability. */
  depart(call: OrderedCall, link: object, keepsFailures: boolean): void {
    if (call.isStranded) return;
    call.link = link;
    call.isStale = call.followsRead = false;
    call.isLoose = keepsFailures ? hasSeveralPredecessors(call) : predecessorOf(call) !== undefined;
    for (let place: Place | undefined = call; place !== undefined; place = place.sibling) {
      const { queue, kind, later } = place;
      if (queue === undefined) continue;
      if (takesRoom(place)) queue.writes++;
      if (isMember(place)) continue;
      const ahead = aheadOf(place);
      if ((ahead !== undefined && ahead.call.link === undefined) || (queue.domain === Domain.key && later?.call.link))
        throw new Error('invariant: a call leaves out of its turn');
      queue.onTheirWay++;
      call.followsRead ||= ahead?.kind === Kind.read;
      if (kind === Kind.read) queue.reads++;
      else if (kind === Kind.add) passDeletions(place, queue);
      if (call.isLoose && place.number >= (queue.loose?.number ?? 0))
        queue.loose = { number: place.number, sequence: call.sequence };
      this.#wakeFrom(later);
    }
  }

  /** Notes that a call has left its connection, and may be sent again. */
  comeBack(call: OrderedCall): void {
    if (call.link === undefined) return;
    for (let place: Place | undefined = call; place !== undefined; place = place.sibling) {
      const { queue } = place;
      if (queue === undefined) continue;
      this.#leaveLink(place, queue);
      if (queue.domain !== Domain.key) continue;
      if (queue.onTheirWay === 0) this.#wakeFrom(queue.first);
      else queue.isDisturbed ||= call.isInDoubt || unstrandedFrom(place.later)?.call.link !== undefined;
      this.#outdateFollowers(place);
    }
    call.link = undefined;
  }

  /** Notes that an attempt of a write may have been applied, although the call goes on. */
  doubt(write: OrderedCall): void {
    write.isInDoubt = true;
    for (let place: Place | undefined = write; place !== undefined; place = place.sibling) {
      if (place.queue?.domain !== Domain.key) continue;
      this.#outdateFollowers(place);
      for (let { earlier } = place; earlier !== undefined && !earlier.call.isInDoubt; earlier = earlier.earlier)
        earlier.call.isPassed ||= earlier.kind === Kind.read;
    }
  }

  /** Lets the later reads and adds pass a plain write or add. A deletion still waits for it. */
  strand(call: OrderedCall): void {
    this.comeBack(call);
    call.isStranded = true;
    this.#wakeFrom(call.later);
  }

  /** Takes a call out of its queues. */
  end(call: OrderedCall, mayHaveWritten: boolean): void {
    for (let place: Place | undefined = call; place !== undefined; place = place.sibling) {
      const { queue } = place;
      if (queue === undefined) continue;
      if (mayHaveWritten && place.earlier !== undefined) markPassed(place);
      if (call.link !== undefined) this.#leaveLink(place, queue);
      this.#remove(place, queue);
    }
    call.link = call.sibling = undefined;
  }

  /** Makes a call due. */
  schedule(call: OrderedCall): void {
    call.isWaiting = false;
    this.#due[this.#dueEnd++] = call;
  }

  get hasDue(): boolean {
    return this.#dueStart !== this.#dueEnd;
  }

  takeDue(): OrderedCall | undefined {
    if (this.#dueStart === this.#dueEnd) {
      this.#dueStart = this.#dueEnd = 0;
      return undefined;
    }
    const call = this.#due[this.#dueStart];
    this.#due[this.#dueStart++] = undefined;
    return call;
  }

  #wakeFrom(first: Place | undefined): void {
    const place = unstrandedFrom(first);
    if (place?.call.isWaiting === true) this.schedule(place.call);
  }

  #outdateFollowers({ later: first }: Place): void {
    let later = unstrandedFrom(first);
    for (; later?.call.link !== undefined && !later.call.isStale; later = unstrandedFrom(later.later)) {
      later.call.isStale = true;
      this.#wakeFrom(later);
    }
  }

  #leaveLink(place: Place, queue: Queue): void {
    if (takesRoom(place)) {
      queue.writes--;
      if (queue.stalled !== undefined) this.#offerRoom(queue);
    }
    if (isMember(place)) return;
    if (place.kind === Kind.read) queue.reads--;
    if (--queue.onTheirWay === 0) queue.isDisturbed = queue.isPinned = false;
    else queue.isPinned &&= queue.barriers?.[0] !== undefined;
  }

  /** Wakes one call for the room that has become free. All room is offered if no further answer would offer some. */
  #offerRoom(queue: Queue): void {
    let place = queue.stalled;
    for (let left = queue.writes === 0 ? queue.room : 1; left !== 0 && place !== undefined; place = place.later) {
      if (!takesRoom(place) || !place.call.isWaiting) continue;
      this.schedule(place.call);
      left--;
    }
    queue.stalled = place;
  }

  #remove(place: Place, queue: Queue): void {
    const { earlier, later, kind } = place;
    place.queue = place.earlier = place.later = undefined;
    if (earlier === undefined) queue.first = later;
    else earlier.later = later;
    if (later === undefined) queue.last = earlier;
    else later.earlier = earlier;
    if (queue.first === undefined) {
      this.#drop(queue);
      return;
    }
    if (kind !== Kind.read) queue.lastRead = undefined;
    if (queue.stalled === place) queue.stalled = later;
    if (queue.stalled !== undefined && queue.writes === 0) this.#offerRoom(queue);
    if (kind === Kind.alone) {
      queue.barriers?.splice(queue.barriers.indexOf(place), 1);
      for (let member = later; member !== undefined && isMember(member); member = member.later) this.#wakeFrom(member);
    }
    if (later !== undefined && !isMember(later)) this.#wakeFrom(later);
    if (queue.onTheirWay === 0 && !isMember(queue.first)) this.#wakeFrom(queue.first);
  }

  #drop(queue: Queue): void {
    const bucket = bucketOf(queue.hash);
    let before = this.#buckets[bucket] as Queue;
    if (before === queue) this.#buckets[bucket] = queue.next;
    else {
      while (before.next !== queue) before = before.next as Queue;
      before.next = queue.next;
    }
  }
}

function insert(call: OrderedCall, queue: Queue, kind: Kind, number: number, later: Place | undefined): void {
  const place = call.queue === undefined && kind === call.kind ? call : new Place(kind, call);
  const earlier = later === undefined ? queue.last : later.earlier;
  place.number = number;
  place.queue = queue;
  place.earlier = earlier;
  place.later = later;
  if (earlier === undefined) queue.first = place;
  else earlier.later = place;
  if (later === undefined) queue.last = place;
  else later.earlier = place;
  // V8 may make a literal in its old generation, and then also all places and queues that this function makes.
  if (kind === Kind.alone && queue.barriers === undefined) queue.barriers = Array.of(place);
  else if (kind === Kind.alone) insertByNumber(queue.barriers as Place[], place);
  if (place === call) return;
  place.sibling = call.sibling;
  call.sibling = place;
  call.onEntered(place);
}

function insertByNumber(places: Place[], place: Place): void {
  places.splice(1 + places.findLastIndex(({ number }) => number <= place.number), 0, place);
}

function isMember({ kind }: Place): boolean {
  return kind >= Kind.member;
}

function takesRoom({ kind }: Place): boolean {
  return kind === Kind.serial || kind === Kind.limited;
}

/** Whether a barrier is before this place. */
export function isBarred({ queue, number }: Place): boolean {
  return (queue?.barriers?.[0]?.number ?? number) < number;
}

/** The number of the first `drop` that waits for a reservation, whose own place is that in its space. */
function barrierBehind({ queue, number }: OrderedCall): number | undefined {
  return queue?.domain === Domain.root ? queue.barriers?.find((one) => one.number > number)?.number : undefined;
}

/** The place that this one must not pass. */
function aheadOf({ kind, earlier }: Place): Place | undefined {
  let ahead = earlier;
  while (ahead?.call.isStranded === true && kind !== Kind.alone && (kind === Kind.read || ahead.kind === Kind.add))
    ahead = ahead.earlier;
  return ahead;
}

/** The calls behind a stranded one follow the call before that. */
function unstrandedFrom(first: Place | undefined): Place | undefined {
  let place = first;
  while (place?.call.isStranded === true) place = place.later;
  return place;
}

function writeAheadOf({ earlier }: Place): Place | undefined {
  let ahead = earlier;
  while (ahead?.kind === Kind.read || ahead?.kind === Kind.add) ahead = ahead.earlier;
  return ahead;
}

/**
 * Whether a retry of the calls on the way could not pass this one, or be misled by it. A plain write follows nothing: after a lost
 * connection, its retry could not tell the write before it from a rival's. No write with an id follows a read, which could then not be
 * sent again.
 */
function mayFollow(place: Place): boolean {
  const { kind } = place;
  if (kind === Kind.read || kind === Kind.add) return true;
  if (kind === Kind.plain || kind === Kind.alone) return false;
  return (place.queue as Queue).reads === 0 && (writeAheadOf(place)?.kind ?? kind) === kind;
}

/** A plain add has no id that could keep a retried deletion from erasing it. */
function passDeletions({ number }: Place, queue: Queue): void {
  for (const deletion of queue.barriers ?? []) {
    if (deletion.number >= number) return;
    deletion.call.isPassed = queue.isPinned = true;
  }
}

function markPassed({ kind, earlier: first }: Place): void {
  if (kind !== Kind.serial && kind !== Kind.commuting) return;
  for (let place = first; place !== undefined && !place.call.isPassed; place = place.earlier) {
    if (place.kind === Kind.commuting) return;
    place.call.isPassed = place.kind !== Kind.add;
  }
}

export function isBeforeWrite({ later }: Place): boolean {
  return later !== undefined && later.kind !== Kind.read;
}

/** Whether a call has nothing to wait for. Hot path. */
export function isFirst(call: OrderedCall): boolean {
  for (let place: Place | undefined = call; place !== undefined; place = place.sibling)
    if (isMember(place) ? isBarred(place) : aheadOf(place) !== undefined) return false;
  return true;
}

/** Whether a read overlaps with no other call on its keys, so that its answer counts as it is. Hot path. */
export function isAlone(read: OrderedCall): boolean {
  for (let place: Place | undefined = read; place !== undefined; place = place.sibling)
    if (!isMember(place) && (place.earlier !== undefined || place.later !== undefined)) return false;
  return !read.followsRead && !read.isStale;
}

/**
 * Judges an answer that has changed nothing, so that no node remembers it. It must `wait` until the earlier calls have ended. It is
 * `stale` if one of them had a setback, or if an earlier read has found a newer `version`, since a node runs reads concurrently.
 */
export function judgeAnswer(call: OrderedCall, version: ReadVersion | undefined): 'counts' | 'wait' | 'stale' {
  if (call.isStale) return 'stale';
  if (!isFirst(call)) return 'wait';
  let place: Place | undefined;
  for (place = call; place !== undefined && version !== undefined && call.followsRead; place = place.sibling) {
    const { counter, node } = place.queue?.lastRead ?? version;
    if (version.counter < counter || (version.counter === counter && version.node !== node)) return 'stale';
  }
  for (place = call; place !== undefined; place = place.sibling)
    if (place.queue?.domain === Domain.key) place.queue.lastRead = version;
  return 'counts';
}

/** The latest of the unfinished writes that a serial write must not pass. Hot path. */
export function predecessorOf(write: OrderedCall): OrderedCall | undefined {
  let latest: Place | undefined;
  for (let place: Place | undefined = write; place !== undefined && write.kind === Kind.serial; place = place.sibling) {
    const ahead = isMember(place) ? undefined : writeAheadOf(place);
    if (ahead !== undefined && ahead.number >= (latest?.number ?? 0)) latest = ahead;
  }
  return latest?.call;
}

/** A request can name only one. Hot path. */
function hasSeveralPredecessors(write: OrderedCall): boolean {
  const named = write.sibling === undefined ? undefined : predecessorOf(write);
  for (let place: Place | undefined = write; place !== undefined && named !== undefined; place = place.sibling)
    if (!isMember(place) && (writeAheadOf(place)?.call ?? named) !== named) return true;
  return false;
}

/** The sequence of the latest loose follower of a serial write; 0 if it has none. */
export function looseSequenceBehind(write: OrderedCall): number {
  let sequence = 0;
  for (let place: Place | undefined = write; place !== undefined; place = place.sibling) {
    const loose = place.queue?.loose;
    if (loose !== undefined && loose.number > place.number) sequence = Math.max(sequence, loose.sequence);
  }
  return sequence;
}

/** Whether some key of a call has a place that `matches`. Hot path. */
export function hasKeyPlace(call: OrderedCall, matches: (place: Place, queue: Queue) => boolean): boolean {
  for (let place: Place | undefined = call; place !== undefined; place = place.sibling)
    if (place.queue?.domain === Domain.key && matches(place, place.queue)) return true;
  return false;
}

/** What a call waits for, in the words of its error. */
export function awaitedBy(call: OrderedCall): string {
  for (let place: Place | undefined = call; place !== undefined; place = place.sibling) {
    if (place.queue?.domain === Domain.watches && isBarred(place)) return "the start of an earlier watch from 'now'";
    if (place.queue?.domain !== Domain.root) continue;
    if (place.kind === Kind.alone && place.earlier !== undefined) return 'the earlier calls on its space';
    if (isBarred(place)) return 'a drop of its space, which waits for the earlier calls there';
  }
  return 'an earlier call on its key';
}
