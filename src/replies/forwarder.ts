import {
  carriesDeadline,
  copyBytes,
  ErrorCode,
  Feature,
  Flag,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameFlags,
  frameOpcode,
  markUnknown,
  Opcode,
  RequestOption,
  replaceDeadlineByTtl,
  STAMP_BYTES,
  TraceAbout,
} from '@memdb/protocol';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { HashChains } from '../model/hash-chains.js';
import { SERIAL_VALUES_BYTES_MAX, SWEEP_INTERVAL_MS } from '../model/limits.js';
import { isRead } from '../model/operation-table.js';
import type { Turn } from '../ports/turn.js';
import { type Replies, type ReplyError, type ReplyTarget, refusal } from './replies.js';
import type { Asker } from './request.js';
import { SERIAL_UNKNOWN } from './serial-errors.js';
import type { Traces } from './traces.js';

export interface ForwarderOptions {
  readonly replies: Replies;
  readonly turn: Turn;
  readonly links: readonly (PeerLink | undefined)[];
  readonly reachable: (member: number) => boolean;
  readonly traces: Traces;
}

/** Extra arguments for a serial operation. If its owner is lost, it goes on under the same id at another one. */
interface SerialForwarding {
  /** It may have been applied already, so no refusal may say `not-applied`. */
  readonly isRepeated: boolean;
  /** If given, it is called when the owner is lost, and no other owner is tried. */
  readonly resume: (() => void) | undefined;
}

/** A slot for a forwarded request; it is free while `target` is undefined. */
export interface Forwarded {
  readonly slot: number;
  target: ReplyTarget | undefined;
  /** Counts the uses of the slot, so that a late reply to an earlier use is recognized. */
  use: number;
  opcode: number;
  correlation: number;
  member: number;
  hash: number;
  /** See `HashChains`. */
  following: Forwarded | undefined;
  deadlineMs: number;
  owners: Uint16Array | undefined;
  /** Kept for reads and serial operations, which may be sent again to another owner. */
  body: Uint8Array | undefined;
  /** Length of the body, kept or not. */
  bytes: number;
  /** Sequence number, so that requests keep their order when they move to another owner. */
  order: number;
  isSerial: boolean;
  /** It was sent to another owner before, so it may be applied even if this owner refuses it. */
  isRepeated: boolean;
  /** Continues a serial operation on this node when the other one is lost. */
  resume: (() => void) | undefined;
}

/** Requests forwarded at once: a slot number is the low half of the correlation id. */
const FORWARDED_MAX = 65_536;
/**
 * An owner is silent when it has owed an answer for half a second and sent no byte, as for clients. Sweeps are counted,
 * and not time, so that a pause of this node is not held against it.
 */
const SILENT_SWEEPS: number = 500 / SWEEP_INTERVAL_MS;
/** So many bytes may take long on a slow line. Then only the node's usual failure detection counts. */
const SLOW_BYTES: number = 256 * 1024;
const NO_OWNERS = new Uint16Array(0);
/** A power of two. */
const BUCKETS = 2048;
/** The reply to an applied write has at most a stamp and a number. A longer reply carries a value. */
const CHANGE_REPLY_BYTES_MAX: number = STAMP_BYTES + 8;
/** Errors that a round has decided, so they hold for every attempt of the operation. */
const DECIDED: ReadonlySet<number> = new Set([
  ErrorCode['counter-overflow'],
  ErrorCode['no-number'],
  ErrorCode.aborted,
]);

/**
 * Forwards requests to an owner of their key, and the replies back.
 *
 * A plain write that was sent is never sent again, because its first copy may be late and hide a newer write of another
 * client (docs/design/quorum.md#a-sent-write-is-never-sent-again). Reads fail over freely.
 */
export class Forwarder {
  readonly #options: ForwarderOptions;
  readonly #slots: Forwarded[] = [];
  readonly #free: number[] = [];
  /** Unanswered requests by the hash of their key. */
  readonly underWay: HashChains<Forwarded> = new HashChains(BUCKETS);
  /** How many of them are serial operations. */
  serialUnderWay = 0;
  /** By member: when it was last heard, and for how many sweeps since then it has owed an answer. */
  readonly #silences: ({ readonly heardMs: number; readonly sweeps: number } | undefined)[] = [];
  #order = 0;
  /** Size of all kept bodies. */
  #bodyBytes = 0;

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  get pending(): number {
    return this.#slots.length - this.#free.length;
  }

  /** Whether every node that is connected takes a write with a deadline. Others get the time that is left. */
  get carriesDeadlines(): boolean {
    return this.#options.links.every((link) => link?.isUp !== true || (link.features & Feature.expiresAt) !== 0);
  }

  /** Sends a request with this body, on a key with this hash, to the first of `owners` that can be reached. */
  forward(asker: Asker, owners: Uint16Array, hash: number, body: Uint8Array, serial?: SerialForwarding): void {
    const { target, opcode, correlation, deadlineMs } = asker;
    const isSerial = serial !== undefined;
    const isRepeated = serial?.isRepeated === true;
    const member = this.choose(owners);
    const slot = this.#free.pop() ?? this.#newSlot();
    const write = !isRead(opcode);
    // Reads carry no value, so the limit does not apply to them.
    const isFull = isSerial && write && this.#bodyBytes > SERIAL_VALUES_BYTES_MAX;
    if (member === 0 || slot === -1 || isFull) {
      if (slot !== -1) this.#free.push(slot);
      this.#refuse(target, opcode, correlation, isRepeated, member === 0 ? NO_OWNER : TOO_MANY);
      return;
    }
    const forwarded = this.#slots[slot];
    forwarded.target = target;
    forwarded.hash = hash;
    forwarded.opcode = opcode;
    forwarded.correlation = correlation;
    forwarded.deadlineMs = deadlineMs;
    forwarded.owners = owners;
    forwarded.isSerial = isSerial;
    if (isSerial) this.serialUnderWay++;
    forwarded.body = write && !isSerial ? undefined : body.slice();
    this.#bodyBytes += forwarded.body?.length ?? 0;
    forwarded.bytes = body.length;
    forwarded.isRepeated = isRepeated;
    forwarded.order = ++this.#order;
    forwarded.resume = serial?.resume;
    this.underWay.add(forwarded);
    this.#send(forwarded, member, body);
  }

  /** A reply of an owner to a forwarded request. */
  onReply(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const correlation = frameCorrelation(view, start);
    const forwarded = this.#slots[correlation & 0xffff];
    if (forwarded?.target === undefined || forwarded.use !== correlation >>> 16) return;
    if (frameOpcode(view, start) !== forwarded.opcode) return;
    const { target } = forwarded;
    const bodyBytes = end - start - FRAME_HEADER_BYTES;
    const flags = frameFlags(view, start) & (Flag.absent | Flag.error | Flag.expires);
    this.#release(forwarded);
    if (target.closed) {
      target.inflight--;
      return;
    }
    const saturation = (flags & Flag.error) === 0 && bodyBytes > CHANGE_REPLY_BYTES_MAX ? target.saturation : undefined;
    if (saturation !== undefined) {
      this.#refuse(target, forwarded.opcode, forwarded.correlation, forwarded.isRepeated, saturation);
      return;
    }
    const at = this.#options.replies.begin(target, forwarded.opcode, flags, forwarded.correlation, bodyBytes);
    const { out } = target;
    copyBytes(out.bytes, out.view, at, bytes, view, start + FRAME_HEADER_BYTES, bodyBytes);
    if (!forwarded.isRepeated || (flags & Flag.error) === 0) return;
    if (!DECIDED.has(out.view.getUint16(at, true))) markUnknown(out.view, at);
  }

  /** The link to a member went down. Reads and serial operations fail over; plain writes end as `unknown`. */
  onLost(member: number): void {
    for (const forwarded of this.#sentTo(member)) {
      const { opcode, isSerial, owners = NO_OWNERS } = forwarded;
      if (this.#failOver(forwarded, this.choose(owners, member))) continue;
      this.#fail(forwarded, isRead(opcode) ? LOST_READ : isSerial ? SERIAL_UNKNOWN : LOST_WRITE);
    }
  }

  /** Fails the requests that are past their deadline. Those that may be repeated leave an owner that is silent. */
  sweep(nowMs: number): void {
    /** By member: the bytes of the requests that it owes an answer. */
    const awaited = new Map<number, number>();
    for (const forwarded of this.#slots) {
      const { target, deadlineMs, member, opcode, isSerial, bytes } = forwarded;
      if (target === undefined) continue;
      if (deadlineMs > nowMs) awaited.set(member, (awaited.get(member) ?? 0) + bytes);
      else this.#fail(forwarded, isRead(opcode) ? TIMEOUT_READ : isSerial ? SERIAL_UNKNOWN : TIMEOUT_WRITE);
    }
    for (const [member, bytes] of awaited) {
      const heardMs = this.#options.links[member]?.heardMs ?? 0;
      const before = this.#silences[member];
      const isCounted = before?.heardMs === heardMs && bytes < SLOW_BYTES;
      this.#silences[member] = { heardMs, sweeps: isCounted ? before.sweeps + 1 : 0 };
      if (this.answers(member)) continue;
      for (const forwarded of this.#sentTo(member)) {
        this.#failOver(forwarded, forwarded.owners?.find((owner) => this.answers(owner)) ?? 0);
      }
    }
  }

  /** The unanswered requests to a member, in their order. */
  #sentTo(member: number): Forwarded[] {
    const sent = this.#slots.filter((forwarded) => forwarded.target !== undefined && forwarded.member === member);
    return sent.sort((a, b) => a.order - b.order);
  }

  /** Continues a read or serial operation on this node, or at `next`. False if that is not possible. */
  #failOver(forwarded: Forwarded, next: number): boolean {
    const { body, resume, isSerial, opcode } = forwarded;
    if (resume !== undefined) {
      this.#release(forwarded);
      resume();
      return true;
    }
    if (body === undefined || next === 0) return false;
    if (isSerial && !isRead(opcode)) {
      body[1] |= RequestOption.repeated;
      forwarded.isRepeated = true;
    }
    this.#send(forwarded, next, body);
    return true;
  }

  #refuse(target: ReplyTarget, opcode: number, correlation: number, isRepeated: boolean, error: ReplyError): void {
    const outcome = isRepeated ? 'unknown' : error.outcome;
    this.#options.replies.error(target, opcode, correlation, { ...error, outcome });
  }

  #newSlot(): number {
    if (this.#slots.length === FORWARDED_MAX) return -1;
    this.#slots.push({
      slot: this.#slots.length,
      target: undefined,
      use: 0,
      opcode: 0,
      correlation: 0,
      member: 0,
      hash: 0,
      following: undefined,
      deadlineMs: 0,
      owners: undefined,
      body: undefined,
      bytes: 0,
      order: 0,
      isSerial: false,
      isRepeated: false,
      resume: undefined,
    });
    return this.#slots.length - 1;
  }

  /**
   * Whether a forwarded request of `session` on this hash has to end before a later one may begin at `member`
   * (`KeyRouter`). Hot while nothing is under way.
   */
  isUnderWay(session: object, hash: number, isWrite: boolean, isSerial: boolean, member: number): boolean {
    for (let earlier = this.underWay.first(hash); earlier !== undefined; earlier = earlier.following) {
      if (earlier.hash !== hash || earlier.target?.session !== session) continue;
      const isSameRoute = earlier.member === member && earlier.isSerial === isSerial;
      if (isRead(earlier.opcode) ? isWrite : !(isSameRoute && (isWrite || isSerial))) return true;
    }
    return false;
  }

  /** Whether the member can be reached, and has not fallen silent. */
  answers(member: number): boolean {
    return this.#options.reachable(member) && !this.#isSilent(member);
  }

  /** The first of these owners that answers, or else that can be reached; 0 if there is none. */
  choose(owners: Uint16Array, except = 0): number {
    for (const member of owners) if (member !== except && this.answers(member)) return member;
    for (const member of owners) if (member !== except && this.#options.reachable(member)) return member;
    return 0;
  }

  #isSilent(member: number): boolean {
    const silence = this.#silences[member];
    return (
      silence !== undefined &&
      silence.sweeps >= SILENT_SWEEPS &&
      silence.heardMs === this.#options.links[member]?.heardMs
    );
  }

  #send(forwarded: Forwarded, member: number, body: Uint8Array): void {
    const link = this.#options.links[member];
    if (link?.isUp !== true) {
      this.#fail(forwarded, forwarded.isRepeated ? SERIAL_UNKNOWN : NO_OWNER);
      return;
    }
    forwarded.use = (forwarded.use + 1) & 0xffff;
    forwarded.member = member;
    const remainingMs = Math.max(1, Math.ceil(forwarded.deadlineMs - this.#options.turn.nowMs));
    const correlation = ((forwarded.use << 16) | forwarded.slot) >>> 0;
    const trace = forwarded.target?.trace;
    if (trace !== undefined) {
      trace.mark(`sent to node ${member}`);
      this.#options.traces.tell(member, trace, TraceAbout.forwarded, correlation);
    }
    const at = link.begin(forwarded.opcode, Flag.forwarded, correlation, remainingMs, body.length);
    link.out.bytes.set(body, at);
    // An owner of an older release cannot tell the time of expiry, so it is not asked to.
    const mayTell = forwarded.opcode === Opcode.get || forwarded.opcode === Opcode.quorumGet;
    if (mayTell && (link.features & Feature.deadline) === 0) link.out.bytes[at + 1] &= ~RequestOption.deadline;
    if ((link.features & Feature.expiresAt) === 0 && carriesDeadline(forwarded.opcode, link.out.view, at)) {
      replaceDeadlineByTtl(forwarded.opcode, link.out.view, at, this.#options.turn.beginMs);
    }
  }

  #fail(forwarded: Forwarded, error: ReplyError): void {
    const { target, opcode, correlation } = forwarded;
    this.#release(forwarded);
    if (target !== undefined) this.#options.replies.error(target, opcode, correlation, error);
  }

  #release(forwarded: Forwarded): void {
    this.underWay.remove(forwarded);
    forwarded.target = undefined;
    forwarded.owners = undefined;
    if (forwarded.isSerial) this.serialUnderWay--;
    this.#bodyBytes -= forwarded.body?.length ?? 0;
    forwarded.body = undefined;
    forwarded.resume = undefined;
    this.#free.push(forwarded.slot);
  }
}

const NO_OWNER: ReplyError = refusal(
  'unavailable',
  'no replica of this key can be reached from this node; start one, or ask another node',
);
const TOO_MANY: ReplyError = refusal(
  'overloaded',
  'too many requests are being forwarded by this node; try again in a moment',
);
const LOST_READ: ReplyError = refusal(
  'unavailable',
  'the connection to the replica was lost and no other can be reached; try again',
);
const LOST_WRITE: ReplyError = {
  code: 'connection-lost',
  outcome: 'unknown',
  message:
    'the connection to the coordinating replica was lost; the write may have been applied: read the key to find out',
};
const TIMEOUT_READ: ReplyError = refusal(
  'timeout',
  'the replica that was asked did not answer before the deadline; try again',
);
const TIMEOUT_WRITE: ReplyError = {
  code: 'timeout',
  outcome: 'unknown',
  message: 'the coordinating replica did not answer before the deadline; the write may have been applied',
};
