import { type EarlierAttempts, Terms, type WireStamp } from '@memdb/protocol';
import { IntrusiveHashTable } from '../model/hash-chains.js';
import { isRead } from '../model/operation-table.js';
import type { ArrivingReply } from './long-replies.js';
import { type ReplyError, type ReplyTarget, saltedHash } from './replies.js';
import type { ReplyContext } from './request.js';

/** Most requests forwarded at once: a slot number is the low half of the correlation id. */
const FORWARDED_REQUESTS_MAX = 65_536;
/** Number of buckets in the hash table of forwarded requests; must be a power of two. */
const IN_FLIGHT_HASH_BUCKETS = 2048;

/** A slot for a forwarded request; it is free while `target` is undefined. */
export class ForwardedRequest<Operation> {
  slot = 0;
  target: ReplyTarget | undefined;
  /** How many times this slot has been used, so that a late reply to an earlier request in it is recognized. */
  use = 0;
  opcode = 0;
  correlation = 0;
  deadlineMs = 0;
  isPatient = false;
  member = 0;
  hash = 0;
  /** Its neighbours in a bucket of `IntrusiveHashTable`. */
  following: ForwardedRequest<Operation> | undefined;
  preceding: ForwardedRequest<Operation> | undefined;
  bucket = -1;
  /** Sequence number, so that requests keep their order when they move to another replica; 0 in a free slot. */
  order = 0;
  bytes = 0;
  /** Of a plain request. The body is kept only if it can be sent again. */
  replicas: Uint16Array | undefined;
  body: Uint8Array | undefined;
  /** A serial operation. It `isHeld` while it waits for its key's window, and has not been sent. */
  operation: Operation | undefined;
  isHeld = false;
  /** Whether its client must repeat it, since only that knows which later writes it may not pass. */
  isRepeatedByClient = false;
  arriving: ArrivingReply | undefined;
  readonly terms: Terms = new Terms();
  /** The rest is for `RepeatedWrites`. The window is 0 unless this node repeats the write. */
  window = 0;
  sentAtCounter = 0;
  repeat: Repeat | undefined;
  /** Whether a later write of its connection to its key has ended. */
  isPassed = false;
  /** Whether it is not repeated, but ends with a later write, which has it among its `overwritten`. */
  isOverwritten = false;
  overwritten: Ticket<Operation>[] | undefined;
}

/** The state of a plain write that this node has repeated. */
export interface Repeat {
  readonly attempts: EarlierAttempts;
  /** The earlier attempts that may still be answered. */
  open: { readonly member: number; readonly use: number }[];
  /** What an earlier attempt that was applied has answered. */
  stamp: WireStamp | undefined;
  /** Set once it makes no further attempt: the error with which it fails, unless an earlier attempt says otherwise. */
  error: ReplyError | undefined;
}

/** Refers to a request while its slot still has that `order`. */
export interface Ticket<Operation> {
  readonly forwarded: ForwardedRequest<Operation>;
  readonly order: number;
}

/** The unanswered requests that this node has forwarded, in pooled slots. Hot path. */
export class ForwardedRequests<Operation> {
  readonly slots: ForwardedRequest<Operation>[] = [];
  readonly #free: ForwardedRequest<Operation>[] = [];
  /** Unanswered requests by `saltedHash` their session and key. */
  readonly inFlight: IntrusiveHashTable<ForwardedRequest<Operation>> = new IntrusiveHashTable(IN_FLIGHT_HASH_BUCKETS);
  #lastSequenceNumber = 0;

  /** Whether patient requests should wait, since few slots are left. Hot path. */
  get isNearlyFull(): boolean {
    return this.pending > FORWARDED_REQUESTS_MAX / 2;
  }

  get pending(): number {
    return this.inFlight.size;
  }

  /** Records a forwarded request in a free slot; returns undefined if all slots are in use. */
  add(
    { opcode, correlation, deadlineMs, isPatient, terms }: Omit<ReplyContext, 'target'> & { readonly terms: Terms },
    target: ReplyTarget,
    hash: number,
    bytes: number,
  ): ForwardedRequest<Operation> | undefined {
    if (this.pending === FORWARDED_REQUESTS_MAX) return undefined;
    const isNew = this.#free.length === 0;
    const forwarded = this.#free.pop() ?? new ForwardedRequest<Operation>();
    if (isNew) forwarded.slot = this.slots.push(forwarded) - 1;
    forwarded.target = target;
    forwarded.hash = hash;
    forwarded.opcode = opcode;
    forwarded.correlation = correlation;
    forwarded.deadlineMs = deadlineMs;
    forwarded.isPatient = isPatient;
    forwarded.terms.copyFrom(terms);
    forwarded.bytes = bytes;
    forwarded.order = ++this.#lastSequenceNumber;
    this.inFlight.add(forwarded, saltedHash(target.session, hash));
    return forwarded;
  }

  remove(forwarded: ForwardedRequest<Operation>): void {
    this.inFlight.remove(forwarded);
    forwarded.target = forwarded.replicas = forwarded.body = forwarded.operation = forwarded.arriving = undefined;
    forwarded.isHeld = forwarded.isRepeatedByClient = forwarded.isPassed = forwarded.isOverwritten = false;
    forwarded.overwritten = forwarded.repeat = undefined;
    forwarded.window = 0;
    forwarded.order = 0;
    // Not only when the slot's next request is sent: that one may be held, and this one's reply may still come.
    forwarded.use = (forwarded.use + 1) & 0xffff;
    this.#free.push(forwarded);
  }

  /** The unanswered requests to a member, in their order. */
  to(member: number): ForwardedRequest<Operation>[] {
    const sent = this.slots.filter(
      (one) =>
        one.target !== undefined && one.member === member && !one.isOverwritten && one.repeat?.error === undefined,
    );
    return sent.sort((a, b) => a.order - b.order);
  }

  /** Leaves the repeats of a client's serial write, and of those before it, to the client. */
  leaveRepeatsToClient({ target, hash }: ForwardedRequest<Operation>): void {
    const session = target?.session as object;
    // The newest come first.
    for (let sent = this.inFlight.first(saltedHash(session, hash)); sent !== undefined; sent = sent.following) {
      if (sent.hash !== hash || sent.target?.session !== session || isRead(sent.opcode) || sent.isPatient) continue;
      if (sent.isRepeatedByClient) return;
      sent.isRepeatedByClient = true;
    }
  }

  /** Whether `session` has an unanswered read of a key with this hash. */
  hasRead(session: object, hash: number): boolean {
    for (let sent = this.inFlight.first(saltedHash(session, hash)); sent !== undefined; sent = sent.following)
      if (sent.hash === hash && sent.target?.session === session && isRead(sent.opcode)) return true;
    return false;
  }

  /**
   * Whether a new operation of `session` on this key hash, to be run at `member`, must wait for an earlier forwarded
   * request so that the two keep their order (`KeyRouter`). `awaitsReads`: whether it must wait for earlier reads too.
   * Hot path while nothing is in flight.
   */
  hasConflictingRequest(
    session: object,
    hash: number,
    isWrite: boolean,
    isSerial: boolean,
    member: number,
    awaitsReads: boolean,
  ): boolean {
    for (
      let earlier = this.inFlight.first(saltedHash(session, hash));
      earlier !== undefined;
      earlier = earlier.following
    ) {
      if (earlier.hash !== hash || earlier.target?.session !== session) continue;
      // Nothing follows a repeat, which may have to begin anew.
      const isSameRoute =
        earlier.member === member && earlier.repeat === undefined && (earlier.operation !== undefined) === isSerial;
      if (isRead(earlier.opcode) ? awaitsReads : !(isSameRoute && (isWrite || isSerial))) return true;
    }
    return false;
  }
}
