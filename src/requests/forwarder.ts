import {
  carriesExpiry,
  copyBytes,
  decodeErrorBody,
  ErrorCode,
  errorCodeName,
  Feature,
  Flag,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameFlags,
  frameOpcode,
  Opcode,
  OutgoingBuffer,
  RequestOption,
  replaceExpiryByTtl,
  STAMP_BYTES,
  TraceAbout,
  viewOf,
} from '@memdb/protocol';
import type { Health } from '../cluster/health/health.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { IntrusiveHashTable } from '../model/hash-chains.js';
import { PENDING_PAXOS_VALUE_BYTES_MAX, REPLY_PART_BYTES_MAX } from '../model/limits.js';
import { isRead } from '../model/operation-table.js';
import { Queue } from '../model/queue.js';
import type { ScriptSources } from '../model/script-sources.js';
import { Span } from '../model/span.js';
import type { Turn } from '../ports/turn.js';
import { isPatient, type RequestDeadlines, timeoutOnWire } from './deadlines.js';
import { SentScripts } from './link-scripts.js';
import type { LongKeys } from './long-keys.js';
import { ArrivingReply, type LongReplies } from './long-replies.js';
import {
  hopsOf,
  type Replies,
  type ReplyError,
  type ReplyTarget,
  refusal,
  saltedHash,
  WRONG_TYPE,
  withOutcome,
} from './replies.js';
import type { ReplyContext } from './request.js';
import { EARLIER_HOPS_MAX, EARLIER_HOPS_SHIFT } from './request.js';
import { SERIAL_TIMEOUT_OUTCOME_UNKNOWN } from './serial-errors.js';
import type { Traces } from './traces.js';
import { CLOCK_LEASE_EXHAUSTED } from './write-errors.js';

export interface ForwarderOptions {
  readonly replies: Replies;
  readonly turn: Turn;
  readonly links: readonly (PeerLink | undefined)[];
  readonly traces: Traces;
  readonly longKeys: LongKeys;
  readonly longReplies: LongReplies;
  readonly deadlines: RequestDeadlines;
  readonly health: Health;
}

/** The fields of a serial (Paxos) operation that are needed to forward it to another node. */
export interface ForwardableSerialOperation extends Omit<ReplyContext, 'target'> {
  readonly target: ReplyTarget | undefined;
  readonly hash: number;
  readonly isWrite: boolean;
  /** Whether an earlier attempt may have applied the operation, so that no error may report it as `not-applied`. */
  readonly isRepeated: boolean;
  readonly scripts?: ScriptSources | undefined;
}

/**
 * Callbacks for forwarding serial (Paxos) operations. If a replica is lost, they are retried at another under the same
 * id.
 */
export interface PaxosForwardingCallbacks<Operation> {
  /** Gives a write its id, unless it has one. False while the clock has no stamp. */
  identify(operation: Operation): boolean;
  /** Whether the member has had the most bad links lately. Each sweep then asks again whether it is worth awaiting. */
  isSuspect(member: number): boolean;
  /**
   * Whether the member can get the operation to a replica that reaches a majority, or else nobody can. False also if the member is
   * suspect, and the operation now belongs elsewhere.
   */
  isWorthAwaiting(operation: Operation, member: number): boolean;
  /** Appends the beginning of the operation's request body to `out`, and returns the rest, which may be long. */
  write(operation: Operation, out: OutgoingBuffer): Span;
  /** Called when the client has been answered; `isAnswered` is false if the reply was an error. */
  onEnded(operation: Operation, isAnswered: boolean): void;
  /** The member (possibly this node) at which to retry the operation if member `lost` fails; 0 if there is none. */
  nextReplica(operation: Operation, lost: number): number;
  onLost(operation: Operation, next: number, wasSent: boolean): void;
}

/** A slot for a forwarded request; it is free while `target` is undefined. */
export interface ForwardedRequest<Operation> {
  readonly slot: number;
  target: ReplyTarget | undefined;
  /** How many times this slot has been used, so that a late reply to an earlier request in it is recognized. */
  use: number;
  opcode: number;
  correlation: number;
  member: number;
  hash: number;
  /** The next request in the same bucket of `IntrusiveHashTable`. */
  following: ForwardedRequest<Operation> | undefined;
  preceding: ForwardedRequest<Operation> | undefined;
  bucket: number;
  /** Whether it is a serial operation that waits for its key's window, and has not been sent. */
  isHeld: boolean;
  deadlineMs: number;
  replicas: Uint16Array | undefined;
  /** The request's body, kept only for a plain (non-Paxos) read, so that it can be resent to another replica. */
  body: Uint8Array | undefined;
  /** Length of the request's body in bytes, even if the body itself is not kept. */
  bytes: number;
  /** Sequence number, so that requests keep their order when they move to another replica. */
  order: number;
  /** The serial (Paxos) operation that was forwarded; undefined for other requests. */
  operation: Operation | undefined;
  arriving: ArrivingReply | undefined;
}

/** A request in a queue. It counts while its slot still has that `order`. */
interface Ticket<Operation> {
  readonly forwarded: ForwardedRequest<Operation>;
  readonly order: number;
}

/** Most requests forwarded at once: a slot number is the low half of the correlation id. */
const FORWARDED_REQUESTS_MAX = 65_536;
/** A node has at most this many patient operations on their way to one key, so that the key remembers them all for a retry. */
const WINDOW_OF_KEY = 384;
const WINDOW_SLOTS = 4096;
/** Reads that a busy replica has refused are sent again one for each answer, and this many at each periodic check. */
const RESENT_PER_CHECK = 4;
const NO_REPLICAS = new Uint16Array(0);
const NO_REST = new Span();
/** Number of buckets in the hash table of forwarded requests; must be a power of two. */
const IN_FLIGHT_HASH_BUCKETS = 2048;
/**
 * Size of the longest reply body without a value: a Lamport timestamp and one number, as returned for a write. Only
 * longer replies are subject to output backpressure.
 */
const REPLY_WITHOUT_VALUE_BYTES_MAX: number = STAMP_BYTES + 8;
/** Error codes that are the decided result of a Paxos round, and so are definite even if the operation was retried. */
const DEFINITE_PAXOS_ERROR_CODES: ReadonlySet<number> = new Set([
  ErrorCode['counter-overflow'],
  ErrorCode['no-number'],
  ErrorCode['wrong-type'],
  ErrorCode.aborted,
]);

/**
 * Forwards requests to a replica of their key, and the replies back.
 *
 * A plain write that was sent is never retried, because the first attempt may arrive late and hide a newer write of
 * another client (docs/design/quorum.md#a-sent-write-is-never-sent-again). Reads fail over freely.
 */
export class Forwarder<Operation extends ForwardableSerialOperation = ForwardableSerialOperation> {
  /** Callbacks that encode and retry serial (Paxos) operations. Set once, before the first one is forwarded. */
  sender!: PaxosForwardingCallbacks<Operation>;
  readonly #options: ForwarderOptions;
  readonly #slots: ForwardedRequest<Operation>[] = [];
  readonly #freeSlotIndexes: number[] = [];
  /** Unanswered requests by `saltedHash` their session and key. */
  readonly inFlight: IntrusiveHashTable<ForwardedRequest<Operation>> = new IntrusiveHashTable(IN_FLIGHT_HASH_BUCKETS);
  /** By the low bits of a key's hash: how many serial operations are sent, and those that are held. */
  readonly #windows: Uint32Array = new Uint32Array(WINDOW_SLOTS);
  readonly #held: Map<number, Queue<Ticket<Operation>>> = new Map();
  readonly #refused: Queue<Ticket<Operation>> = new Queue();
  /** The version of the health by which the requests were last checked. */
  #checkedVersion = 0;
  #lastSequenceNumber = 0;
  /** Total bytes of the bodies of the unanswered serial (Paxos) operations that were forwarded. */
  #pendingPaxosRequestBytes = 0;
  readonly #encodingBuffer: OutgoingBuffer = new OutgoingBuffer();
  readonly #sentScripts: SentScripts;

  constructor(options: ForwarderOptions) {
    this.#sentScripts = new SentScripts(options.links);
    this.#options = options;
  }

  /** Whether patient requests should wait, since few slots are left. Hot path. */
  get isNearlyFull(): boolean {
    return this.pending > FORWARDED_REQUESTS_MAX / 2;
  }

  get pending(): number {
    return this.#slots.length - this.#freeSlotIndexes.length;
  }

  /**
   * Whether every connected node supports writes with an absolute expiry time. Older releases are sent the remaining
   * time to live instead.
   */
  get carriesExpiry(): boolean {
    return this.#options.links.every((link) => link?.isUp !== true || (link.features & Feature.expiresAt) !== 0);
  }

  /** Forwards a request, on a key with this hash, to the first of `replicas` that can be reached. */
  forward(replyTo: ReplyContext, replicas: Uint16Array, hash: number, body: OutgoingBuffer): void {
    const { target, opcode, correlation } = replyTo;
    const member = this.#options.health.bestOf(replicas);
    const forwarded = member === 0 ? undefined : this.#allocateSlot(replyTo, target, hash, body.end);
    if (forwarded === undefined) {
      this.#replyWithError(
        target,
        opcode,
        correlation,
        false,
        member === 0 ? NO_REACHABLE_REPLICA : TOO_MANY_FORWARDED_REQUESTS_ERROR,
      );
      return;
    }
    forwarded.replicas = replicas;
    if (isRead(opcode)) forwarded.body = body.bytes.slice(0, body.end);
    this.#sendToReplica(forwarded, member, body.bytes, body.view);
  }

  /**
   * Forwards a serial (Paxos) operation to `member`, or fails it if `member` is 0, which means that no replica is
   * reachable. Hot path.
   */
  forwardPaxosOperation(operation: Operation, member: number): void {
    const { target, opcode, correlation, hash, isWrite, isRepeated, deadlineMs } = operation;
    // Reads carry no value, and the door has bounded the patient writes.
    const isTooMuch =
      isWrite && !isPatient(deadlineMs) && this.#pendingPaxosRequestBytes > PENDING_PAXOS_VALUE_BYTES_MAX;
    const forwarded =
      target !== undefined && member !== 0 && !isTooMuch ? this.#allocateSlot(operation, target, hash, 0) : undefined;
    if (forwarded === undefined) {
      const error = member === 0 ? NO_REACHABLE_REPLICA : TOO_MANY_FORWARDED_REQUESTS_ERROR;
      if (target !== undefined) this.#replyWithError(target, opcode, correlation, isWrite && isRepeated, error);
      this.sender.onEnded(operation, false);
      return;
    }
    forwarded.operation = operation;
    forwarded.member = member;
    forwarded.isHeld = true;
    const slot = hash & (WINDOW_SLOTS - 1);
    // Retries and questions go first, and what another node has sent is in that node's window.
    const mayWait = isPatient(deadlineMs) && !isRepeated && opcode !== Opcode.resolve && target?.identity === undefined;
    const queue = this.#held.size === 0 ? undefined : this.#held.get(slot);
    const isInLine = mayWait && (queue !== undefined || this.#windows[slot] >= WINDOW_OF_KEY);
    if (!isInLine && this.#sendOperation(forwarded, operation)) return;
    if (!mayWait) this.#failRequest(forwarded, CLOCK_LEASE_EXHAUSTED);
    else {
      const line = queue ?? new Queue<Ticket<Operation>>();
      line.push({ forwarded, order: forwarded.order });
      this.#held.set(slot, line);
    }
  }

  /** False if the operation cannot get its id yet. Hot path. */
  #sendOperation(forwarded: ForwardedRequest<Operation>, operation: Operation): boolean {
    if (!this.sender.identify(operation)) return false;
    const body = this.#encodingBuffer;
    const rest = this.sender.write(operation, body);
    if (forwarded.isHeld) {
      forwarded.isHeld = false;
      forwarded.bytes = body.end + rest.length;
      this.#pendingPaxosRequestBytes += forwarded.bytes;
      this.#windows[forwarded.hash & (WINDOW_SLOTS - 1)]++;
    }
    this.#sendToReplica(forwarded, forwarded.member, body.bytes, body.view, rest);
    body.clearAndShrink();
    return true;
  }

  /** Sends the held operations for which there is room now. Called at the end of each turn. */
  flush(): void {
    if (this.#held.size === 0) return;
    for (const [slot, queue] of this.#held) {
      for (; queue.first !== undefined && this.#windows[slot] < WINDOW_OF_KEY; queue.shift()) {
        const { forwarded, order } = queue.first;
        if (forwarded.order === order && !this.#sendOperation(forwarded, forwarded.operation as Operation)) return;
      }
      if (queue.size === 0) this.#held.delete(slot);
    }
  }

  #resendRefused(count: number): void {
    for (let left = count; left > 0 && this.#refused.size !== 0; ) {
      const { forwarded, order } = this.#refused.shift() as Ticket<Operation>;
      if (forwarded.order !== order) continue;
      if (forwarded.operation !== undefined) this.#sendOperation(forwarded, forwarded.operation);
      else this.#retryAtOtherReplica(forwarded, forwarded.member);
      left--;
    }
  }

  /** Records a forwarded request in a free slot; returns undefined if all slots are in use. */
  #allocateSlot(
    { opcode, correlation, deadlineMs }: Omit<ReplyContext, 'target'>,
    target: ReplyTarget,
    hash: number,
    bytes: number,
  ): ForwardedRequest<Operation> | undefined {
    const slot = this.#freeSlotIndexes.pop() ?? this.#addRequestSlot();
    if (slot === -1) return undefined;
    const forwarded = this.#slots[slot];
    forwarded.target = target;
    forwarded.hash = hash;
    forwarded.opcode = opcode;
    forwarded.correlation = correlation;
    forwarded.deadlineMs = deadlineMs;
    forwarded.bytes = bytes;
    forwarded.order = ++this.#lastSequenceNumber;
    this.inFlight.add(forwarded, saltedHash(target.session, hash));
    return forwarded;
  }

  /** Relays a replica's reply to the client. */
  onReply(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const correlation = frameCorrelation(view, start);
    const forwarded = this.#slots[correlation & 0xffff];
    if (forwarded?.target === undefined || forwarded.use !== correlation >>> 16) return;
    if (frameOpcode(view, start) !== forwarded.opcode) return;
    const { target } = forwarded;
    if ((frameFlags(view, start) & Flag.part) !== 0) {
      this.#onPart(forwarded, target, bytes.subarray(start + FRAME_HEADER_BYTES, end));
      return;
    }
    const bodyBytes = end - start - FRAME_HEADER_BYTES;
    const flags = frameFlags(view, start) & (Flag.absent | Flag.error | Flag.expires | Flag.collection);
    const isBusy =
      (flags & Flag.error) !== 0 &&
      bodyBytes >= 2 &&
      view.getUint16(start + FRAME_HEADER_BYTES, true) === ErrorCode.overloaded;
    if (isBusy && isPatient(forwarded.deadlineMs) && isRead(forwarded.opcode) && !target.closed) {
      this.#refused.push({ forwarded, order: forwarded.order });
      return;
    }
    this.#resendRefused(1);
    const isRepeated = mayEarlierAttemptBeApplied(forwarded);
    this.#finishRequest(forwarded, (flags & Flag.error) === 0);
    if (target.closed) {
      target.inflight--;
      return;
    }
    const isLong = (flags & Flag.error) === 0 && bodyBytes > REPLY_WITHOUT_VALUE_BYTES_MAX;
    // A client must learn of an applied write.
    const isApplied = isLong && !isRead(forwarded.opcode) && bytes[start + FRAME_HEADER_BYTES + STAMP_BYTES] === 1;
    const isWrongType = (flags & Flag.collection) !== 0 && target.readsSummaries !== true;
    const saturation = isWrongType ? WRONG_TYPE : isLong && !isApplied ? target.saturation : undefined;
    if (saturation !== undefined) {
      this.#replyWithError(target, forwarded.opcode, forwarded.correlation, isRepeated, saturation);
      return;
    }
    if ((flags & Flag.error) !== 0 && bodyBytes >= 2) {
      const number = view.getUint16(start + FRAME_HEADER_BYTES, true);
      if (isRepeated && !DEFINITE_PAXOS_ERROR_CODES.has(number)) {
        const { code, outcome, message } = decodeErrorBody(bytes, view, start + FRAME_HEADER_BYTES, end);
        this.#replyWithError(target, forwarded.opcode, forwarded.correlation, true, { code, outcome, message });
        return;
      }
      this.#options.replies.noteError(target, errorCodeName(number));
    }
    const at = this.#options.replies.begin(target, forwarded.opcode, flags, forwarded.correlation, bodyBytes);
    const { out } = target;
    copyBytes(out.bytes, out.view, at, bytes, view, start + FRAME_HEADER_BYTES, bodyBytes);
  }

  #onPart(forwarded: ForwardedRequest<Operation>, target: ReplyTarget, body: Uint8Array): void {
    const { longKeys, longReplies, replies } = this.#options;
    forwarded.arriving ??= new ArrivingReply(body);
    const { arriving, opcode, correlation, member, hash } = forwarded;
    const { head, rest } = arriving;
    // Neither this request nor those that wait for it may time out while it makes progress.
    if (rest.length > REPLY_PART_BYTES_MAX) longKeys.onNotice(member, hash);
    if (!arriving.add(body)) return;
    this.#resendRefused(1);
    this.#finishRequest(forwarded, true);
    const saturation = isRead(opcode) ? target.saturation : undefined;
    if (saturation !== undefined) replies.error(target, opcode, correlation, saturation);
    else longReplies.send(target, { opcode, correlation, head, rest }, REPLY_PART_BYTES_MAX);
  }

  /**
   * Called when the link to a member goes down. Reads and Paxos operations forwarded to it are retried at another
   * replica; other writes fail with an unknown outcome.
   */
  onLost(member: number): void {
    for (const forwarded of this.#unansweredRequestsTo(member)) {
      const { opcode, operation, replicas = NO_REPLICAS } = forwarded;
      const next =
        operation === undefined
          ? this.#options.health.bestOf(replicas, member)
          : this.sender.nextReplica(operation, member);
      if (this.#retryAtOtherReplica(forwarded, next)) continue;
      this.#failRequest(
        forwarded,
        isRead(opcode)
          ? READ_CONNECTION_LOST
          : operation === undefined
            ? WRITE_CONNECTION_LOST
            : SERIAL_TIMEOUT_OUTCOME_UNKNOWN,
      );
    }
  }

  /** Fails the requests that are past their deadline. Retryable requests at a silent replica fail over to another. */
  sweep(): void {
    if (this.inFlight.size === 0) return;
    const { deadlines, longKeys, health } = this.#options;
    this.#resendRefused(RESENT_PER_CHECK);
    /** By member: the bytes of its unanswered requests. */
    const awaited = new Map<number, number>();
    for (const forwarded of this.#slots) {
      const { target, deadlineMs, member, opcode, operation, bytes } = forwarded;
      if (target === undefined) continue;
      const isSerial = operation !== undefined;
      if (!deadlines.isOverdueAt(deadlineMs, member) || longKeys.has(forwarded.hash))
        awaited.set(member, (awaited.get(member) ?? 0) + bytes);
      else
        this.#failRequest(
          forwarded,
          isRead(opcode)
            ? FORWARDED_READ_TIMEOUT_ERROR
            : isSerial
              ? SERIAL_TIMEOUT_OUTCOME_UNKNOWN
              : FORWARDED_WRITE_TIMEOUT_ERROR,
        );
    }
    for (const [member, bytes] of awaited) health.onAwaited(member, bytes);
    health.refresh();
    for (const member of awaited.keys()) {
      const isAnswering = health.isAnswering(member);
      if (isAnswering && health.version === this.#checkedVersion && !this.sender.isSuspect(member)) continue;
      for (const forwarded of this.#unansweredRequestsTo(member)) {
        const { operation, replicas = NO_REPLICAS } = forwarded;
        if (isAnswering && (operation === undefined || this.sender.isWorthAwaiting(operation, member))) continue;
        const next =
          operation === undefined
            ? this.#options.health.bestOf(replicas, member)
            : this.sender.nextReplica(operation, member);
        if (!health.hasStoppedAnswering(next)) this.#retryAtOtherReplica(forwarded, next);
      }
    }
    this.#checkedVersion = health.version;
  }

  /** The unanswered requests to a member, in their order. */
  #unansweredRequestsTo(member: number): ForwardedRequest<Operation>[] {
    const sent = this.#slots.filter((forwarded) => forwarded.target !== undefined && forwarded.member === member);
    return sent.sort((a, b) => a.order - b.order);
  }

  /**
   * Retries a read or a serial (Paxos) operation at member `next`. Returns false for a plain write, or if `next` is 0.
   */
  #retryAtOtherReplica(forwarded: ForwardedRequest<Operation>, next: number): boolean {
    const { body, operation, isHeld } = forwarded;
    if (next === 0) return false;
    if (operation !== undefined) {
      this.#freeSlot(forwarded);
      this.sender.onLost(operation, next, !isHeld);
    } else if (body !== undefined) this.#sendToReplica(forwarded, next, body, viewOf(body));
    return operation !== undefined || body !== undefined;
  }

  #replyWithError(
    target: ReplyTarget,
    opcode: number,
    correlation: number,
    isRepeated: boolean,
    error: ReplyError,
  ): void {
    const outcome = isRepeated ? 'unknown' : error.outcome;
    this.#options.replies.error(target, opcode, correlation, withOutcome(error, outcome));
  }

  #addRequestSlot(): number {
    if (this.#slots.length === FORWARDED_REQUESTS_MAX) return -1;
    this.#slots.push({
      slot: this.#slots.length,
      target: undefined,
      use: 0,
      opcode: 0,
      correlation: 0,
      member: 0,
      hash: 0,
      following: undefined,
      preceding: undefined,
      bucket: -1,
      isHeld: false,
      deadlineMs: 0,
      replicas: undefined,
      body: undefined,
      bytes: 0,
      order: 0,
      operation: undefined,
      arriving: undefined,
    });
    return this.#slots.length - 1;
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
      const isSameRoute = earlier.member === member && (earlier.operation !== undefined) === isSerial;
      if (isRead(earlier.opcode) ? awaitsReads : !(isSameRoute && (isWrite || isSerial))) return true;
    }
    return false;
  }

  #sendToReplica(
    forwarded: ForwardedRequest<Operation>,
    member: number,
    bytes: Uint8Array,
    view: DataView,
    rest: Span = NO_REST,
  ): void {
    const link = this.#options.links[member];
    if (link?.isUp !== true) {
      this.#failRequest(
        forwarded,
        mayEarlierAttemptBeApplied(forwarded) ? SERIAL_TIMEOUT_OUTCOME_UNKNOWN : NO_REACHABLE_REPLICA,
      );
      return;
    }
    forwarded.use = (forwarded.use + 1) & 0xffff;
    forwarded.member = member;
    const remainingMs = timeoutOnWire(forwarded.deadlineMs, this.#options.turn.nowMs);
    // Older releases ignore these bits.
    const hops = Math.min(hopsOf(forwarded.target), EARLIER_HOPS_MAX);
    const correlation = ((forwarded.use << 16) | forwarded.slot) >>> 0;
    const scripts = forwarded.operation?.scripts;
    if (scripts !== undefined) this.#sentScripts.announce(link, scripts);
    const trace = forwarded.target?.trace;
    if (trace !== undefined) {
      trace.markStage(`sent to node ${member}`);
      this.#options.traces.propagate(member, trace, TraceAbout.forwarded, correlation);
    }
    const at = link.begin(
      forwarded.opcode,
      Flag.forwarded | (hops << EARLIER_HOPS_SHIFT),
      correlation,
      remainingMs,
      forwarded.bytes,
    );
    const headBytes = forwarded.bytes - rest.length;
    copyBytes(link.out.bytes, link.out.view, at, bytes, view, 0, headBytes);
    rest.copyTo(link.out.bytes, link.out.view, at + headBytes);
    // A replica of an older release cannot return the expiry, so the option is cleared.
    const mayReturnExpiry = forwarded.opcode === Opcode.get || forwarded.opcode === Opcode.quorumGet;
    if (mayReturnExpiry && (link.features & Feature.deadline) === 0) link.out.bytes[at + 1] &= ~RequestOption.deadline;
    if ((link.features & Feature.expiresAt) === 0 && carriesExpiry(forwarded.opcode, link.out.view, at)) {
      replaceExpiryByTtl(forwarded.opcode, link.out.view, at, this.#options.turn.beginMs);
    }
  }

  #failRequest(forwarded: ForwardedRequest<Operation>, error: ReplyError): void {
    const { target, opcode, correlation, isHeld } = forwarded;
    const outcome = isHeld && !mayEarlierAttemptBeApplied(forwarded) ? 'not-applied' : error.outcome;
    this.#finishRequest(forwarded, false);
    if (target !== undefined) this.#options.replies.error(target, opcode, correlation, withOutcome(error, outcome));
  }

  #finishRequest(forwarded: ForwardedRequest<Operation>, isAnswered: boolean): void {
    const { operation } = forwarded;
    this.#freeSlot(forwarded);
    if (operation !== undefined) this.sender.onEnded(operation, isAnswered);
  }

  #freeSlot(forwarded: ForwardedRequest<Operation>): void {
    this.inFlight.remove(forwarded);
    forwarded.target = undefined;
    forwarded.replicas = undefined;
    if (forwarded.operation !== undefined && !forwarded.isHeld) {
      this.#windows[forwarded.hash & (WINDOW_SLOTS - 1)]--;
      this.#pendingPaxosRequestBytes -= forwarded.bytes;
    }
    forwarded.body = undefined;
    forwarded.operation = undefined;
    forwarded.arriving = undefined;
    forwarded.isHeld = false;
    forwarded.order = 0;
    this.#freeSlotIndexes.push(forwarded.slot);
  }
}

/** Whether the request was sent to another replica before, so that it may be applied even if this one refuses it. */
function mayEarlierAttemptBeApplied({ operation }: ForwardedRequest<ForwardableSerialOperation>): boolean {
  return operation?.isWrite === true && operation.isRepeated;
}

const NO_REACHABLE_REPLICA: ReplyError = refusal(
  'unavailable',
  'no replica of this key can be reached from this node; start one, or ask another node',
);
const TOO_MANY_FORWARDED_REQUESTS_ERROR: ReplyError = refusal(
  'overloaded',
  'too many requests are being forwarded by this node; try again in a moment',
);
const READ_CONNECTION_LOST: ReplyError = refusal(
  'unavailable',
  'the connection to the replica was lost and no other can be reached; try again',
);
const WRITE_CONNECTION_LOST: ReplyError = {
  code: 'connection-lost',
  outcome: 'unknown',
  message:
    'the connection to the coordinating replica was lost; the write may have been applied: read the key to find out',
};
const FORWARDED_READ_TIMEOUT_ERROR: ReplyError = refusal(
  'timeout',
  'the replica that was asked did not answer before the deadline; try again',
);
const FORWARDED_WRITE_TIMEOUT_ERROR: ReplyError = {
  code: 'timeout',
  outcome: 'unknown',
  message: 'the coordinating replica did not answer before the deadline; the write may have been applied',
};
