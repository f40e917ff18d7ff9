import type { Link } from '../connection/link.js';
import type { Key } from '../options.js';
import type { Operation } from '../request/operation.js';
import { Kind, Line, Place } from '../request/place.js';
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
 * connection, and otherwise waits here until those have ended. Keys with the same hash share a line, which only costs time.
 *
 * Invariant: **a call leaves only while every earlier call on its key is on its way or has ended, and no later one is on its
 * way.** Hot path: `bench -- client` watches it.
 */
export class CallOrder {
  readonly #buckets: (Line | undefined)[] = new Array(BUCKETS).fill(undefined);
  readonly #onTurn: (operation: Operation) => void;
  /** The calls whose turn may have come. */
  readonly #due: Place[] = [];
  #calls = 0;

  /** `onTurn` gets an operation that has waited, and asks `admit` again. */
  constructor(onTurn: (operation: Operation) => void) {
    this.#onTurn = onTurn;
  }

  /** Puts a call at the end of the line of a key. With `call`, it is a further key of that call. */
  enter(kind: Kind, hash: number, call?: Place): Place {
    const bucket = bucketOf(hash);
    let line = this.#buckets[bucket];
    while (line !== undefined && line.hash !== (hash | 0)) line = line.next;
    if (line === undefined) {
      line = new Line(hash | 0, this.#buckets[bucket]);
      this.#buckets[bucket] = line;
    } else if (call !== undefined && line.last?.call === call) return call;
    const place = new Place(kind, call?.number ?? ++this.#calls, call);
    place.line = line;
    place.earlier = line.last;
    if (line.last === undefined) line.first = place;
    else line.last.later = place;
    line.last = place;
    if (call !== undefined) {
      place.sibling = call.sibling;
      call.sibling = place;
    }
    return place.call;
  }

  /**
   * The connection on which a call may leave now, or undefined if it must wait. `chosen` is the one that it would take alone. One
   * that is `hurried` follows calls of any kind, at the price that those are not repeated. So does a plain `add`, which waits for
   * no dead node, but a read before it may be repeated and see it.
   */
  admit(call: Place, chosen: Link, haste?: 'hurried' | 'add'): Link | undefined {
    let link: Link | undefined;
    let seals = false;
    for (let place: Place | undefined = call; place !== undefined; place = place.sibling) {
      if ((place.line as Line).isDisturbed) return undefined;
      const ahead = place.earlier?.call;
      if (ahead === undefined) continue;
      // Nothing new follows a repeat.
      if (ahead.link === undefined || (ahead.isInDoubt && !call.isInDoubt)) return undefined;
      // It could name only one of the calls before it.
      if (call.isInDoubt && call.kind === Kind.serial && call.sibling !== undefined) return undefined;
      seals ||= !mayFollow(ahead, call) && !(haste === 'add' && ahead.kind === Kind.read);
      if ((seals && haste === undefined) || (link !== undefined && link !== ahead.link)) return undefined;
      link = ahead.link as Link;
    }
    if (seals && link === chosen) sealEarlier(call);
    if (link === undefined || link === chosen) return chosen;
    // A write that followed would keep a busy key at the former node for ever.
    return call.kind === Kind.read && link.isReady && !link.isAvoided ? link : undefined;
  }

  /** Notes that a call is sent or queued on `link`. `sequence` is that of a serial write's id. */
  depart(call: Place, link: Link, sequence: number): void {
    if (call.line === undefined || call.link !== undefined) return;
    call.link = link;
    call.sequence = sequence;
    for (let place: Place | undefined = call; place !== undefined; place = place.sibling) {
      const line = place.line as Line;
      line.onTheirWay++;
      if (call.kind === Kind.serial && call.number >= line.lastSerialNumber) {
        line.lastSerialNumber = call.number;
        line.lastSerialSequence = sequence;
      }
      this.#wake(place.later);
    }
  }

  /** Notes that a call has left its connection, and may be sent again. */
  comeBack(call: Place): void {
    if (call.link === undefined) return;
    call.link = undefined;
    call.isStranded = false;
    for (let place: Place | undefined = call; place !== undefined; place = place.sibling) {
      const line = place.line as Line;
      const leavesGap = line.isDisturbed || call.isInDoubt || place.later?.call.link !== undefined;
      line.isDisturbed = --line.onTheirWay !== 0 && leavesGap;
      if (line.onTheirWay === 0) this.#wake(line.first);
    }
  }

  /** Notes that an attempt may have been applied, although the call goes on. */
  doubt(call: Place): void {
    call.isInDoubt = true;
    const { line } = call;
    if (line !== undefined && call.kind === Kind.write && call.number > (line.lastInDoubt?.number ?? 0))
      line.lastInDoubt = call;
  }

  /** The latest write to the key of this plain one that is in doubt, if it is a later one. Only that one may be repeated. */
  successorOf(write: Place): Place | undefined {
    for (let other = write.line?.lastInDoubt; other !== undefined && other.number > write.number; other = other.earlier)
      if (other.isInDoubt && other.kind === Kind.write && isSameKey(other.key, write.key)) return other;
    return undefined;
  }

  /** The sequence of the latest serial write that has left behind this call; 0 if none has. */
  followedUpTo(call: Place): number {
    let sequence = 0;
    for (let place: Place | undefined = call; place?.line !== undefined; place = place.sibling)
      if (place.line.lastSerialNumber > call.number) sequence = Math.max(sequence, place.line.lastSerialSequence);
    return sequence;
  }

  /** Takes a call out of its lines. `effect` says whether it has taken effect. */
  end(call: Place, effect: 'none' | 'maybe' | 'applied'): void {
    if (call.line === undefined) return;
    for (let place: Place | undefined = call; place !== undefined; place = place.sibling) {
      if (place.earlier !== undefined && effect !== 'none') markPassed(place, effect === 'applied');
      this.#remove(place, call.link !== undefined);
    }
    call.link = undefined;
    this.#wake(call);
  }

  /** Lets the later reads and adds pass a call that cannot be repeated, since its node has gone silent. */
  strand(call: Place): void {
    if (call.isStranded || call.line === undefined) return;
    call.isStranded = true;
    if (call.earlier === undefined)
      for (let { later } = call; later !== undefined; later = later.later) this.#wake(later);
  }

  /** Takes the earlier calls out of the line of a plain add that has waited long enough, unless one is a deletion. */
  letPass(add: Place): void {
    for (let { earlier } = add; earlier !== undefined; earlier = earlier.earlier)
      if (earlier.kind === Kind.alone) return;
    while (add.earlier !== undefined) this.end(add.earlier.call, 'none');
  }

  #remove(place: Place, wasOnItsWay: boolean): void {
    const { earlier, later } = place;
    const line = place.line as Line;
    place.line = place.earlier = place.later = undefined;
    if (earlier === undefined) line.first = later;
    else earlier.later = later;
    if (later === undefined) line.last = earlier;
    else later.earlier = earlier;
    if (line.lastInDoubt === place) line.lastInDoubt = earlier;
    if (wasOnItsWay && --line.onTheirWay === 0) line.isDisturbed = false;
    if (line.first === undefined) this.#drop(line);
    else this.#wake(line.onTheirWay === 0 ? line.first : later);
  }

  #drop(line: Line): void {
    const bucket = bucketOf(line.hash);
    let before = this.#buckets[bucket] as Line;
    if (before === line) this.#buckets[bucket] = line.next;
    else {
      while (before.next !== line) before = before.next as Line;
      before.next = line.next;
    }
  }

  /** The dispatcher is in the middle of an update when a line changes, so the call leaves in a microtask. */
  #wake(place: Place | undefined): void {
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
function mayFollow(ahead: Place, call: Place): boolean {
  return call.kind === Kind.read || (call.kind === ahead.kind && call.kind !== Kind.alone);
}

function sealEarlier(call: Place): void {
  for (let place: Place | undefined = call; place !== undefined; place = place.sibling)
    for (let { earlier } = place; earlier !== undefined && !earlier.isSealed; earlier = earlier.earlier)
      earlier.isSealed = earlier.call.isSealed = true;
}

/** Whether a call has no earlier one in any of its lines. */
export function isFirst(call: Place | undefined): boolean {
  for (let place = call; place !== undefined; place = place.sibling) if (place.earlier !== undefined) return false;
  return true;
}

/** The sequence of the serial write that this one must not pass; 0 if there is none, or this one has several keys. */
export function predecessorOf({ earlier, sibling }: Place): number {
  return sibling === undefined && earlier?.kind === Kind.serial ? earlier.call.sequence : 0;
}

/** Whether a later call has followed this one. */
export function isFollowed(call: Place): boolean {
  for (let place: Place | undefined = call; place !== undefined; place = place.sibling)
    if (place.later?.call.link !== undefined) return true;
  return false;
}

/** Whether the answer to a read has come before the end of an earlier write, which may yet be repeated. Hot path. */
export function isEarly(read: Place | undefined): boolean {
  if (read?.isSealed === true) return false;
  for (let place = read; place?.kind === Kind.read; place = place.sibling)
    if (place.earlier !== undefined && !(place.line?.first?.kind === Kind.read && !place.line.first.isSealed))
      return true;
  return false;
}

/** Whether a serial write is behind one that is being repeated, or that it could not name. */
export function isAheadOfWrite(call: Place | undefined): boolean {
  for (let place = call; place?.kind === Kind.serial && !place.call.isSealed; place = place.sibling)
    if (
      place.earlier?.kind === Kind.serial &&
      !place.earlier.isSealed &&
      (place.earlier.call.isInDoubt || place.call.sibling !== undefined)
    )
      return true;
  return false;
}

/** Whether a call need not wait, since it would wait for a stranded one. */
export function passesStranded({ kind, line }: Place): boolean {
  return (
    line?.first?.isStranded === true && (kind === Kind.read || (kind === Kind.commuting && line.first.kind === kind))
  );
}

function markPassed(later: Place, isApplied: boolean): void {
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
