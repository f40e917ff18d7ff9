import { ProtocolError } from './errors.js';
import { FRAME_HEADER_BYTES, frameBytes, frameFlags, readCounter, writeCounter } from './frame.js';
import { Flag } from './opcodes.js';
import type { OutgoingBuffer } from './outgoing-buffer.js';

/** How far the bound of a write's first attempt lies above its sender's Lamport counter. */
export const STAMP_WINDOW: number = 2 ** 18;
/** A sender doubles the window whenever the clocks have passed a bound, up to this. It is below half of a node's lease. */
export const STAMP_WINDOW_MAX: number = 2 ** 22;
/** The most that terms add to a frame. */
export const TERMS_BYTES_MAX = 40;

/** The frame flag of `passesReads`. */
const PASSES_READS = 8192;
const NONE: number = Number.POSITIVE_INFINITY;
const TERM_FLAGS: number = Flag.bound | Flag.floor | Flag.since | Flag.followedUpTo | Flag.follows;

/**
 * The conditions under which one attempt of a write may take effect, so that it is safe to make another
 * (PROTOCOL.md, "Terms of a write"). Each is a u64 at the end of the frame, and has a flag.
 */
export class Terms {
  /** Of a plain write: no node gives this attempt a higher Lamport counter. */
  bound: number = NONE;
  /** Of a repeated plain write: it gets a higher counter than this, the highest bound of its earlier attempts. */
  floor = 0;
  /** Of a repeated plain write: an earlier attempt may have been applied, with a higher counter than this. */
  since: number = NONE;
  /** Of a repeated serial write: it must not take effect after a later id of its session, up to this sequence number. */
  followedUpTo = 0;
  /** Of a serial write: it must not be evaluated before the id of its session with this sequence number. */
  follows = 0;
  /** Of a write in a space or an atomic database: no unanswered read of its connection has one of its keys. It is only a flag. */
  passesReads = false;

  get isBounded(): boolean {
    return this.bound !== NONE;
  }

  /** Whether an earlier attempt of a plain write may have been applied. */
  get isRepeat(): boolean {
    return this.since !== NONE;
  }

  clear(): void {
    this.bound = this.since = NONE;
    this.floor = this.followedUpTo = this.follows = 0;
    this.passesReads = false;
  }

  copyFrom(other: Terms): void {
    this.bound = other.bound;
    this.floor = other.floor;
    this.since = other.since;
    this.followedUpTo = other.followedUpTo;
    this.follows = other.follows;
    this.passesReads = other.passesReads;
  }

  /** Appends them to the last frame of `out`, which begins at `frame`. Hot path. */
  appendTo(out: OutgoingBuffer, frame: number): void {
    if (this.bound !== NONE) appendTerm(out, frame, Flag.bound, this.bound);
    if (this.floor !== 0) appendTerm(out, frame, Flag.floor, this.floor);
    if (this.since !== NONE) appendTerm(out, frame, Flag.since, this.since);
    if (this.followedUpTo !== 0) appendTerm(out, frame, Flag.followedUpTo, this.followedUpTo);
    if (this.follows !== 0) appendTerm(out, frame, Flag.follows, this.follows);
    if (this.passesReads) out.view.setUint16(frame + 6, frameFlags(out.view, frame) | PASSES_READS, true);
  }

  /** Reads those of the frame `[frame, end)`, and returns the end of its body. Throws ProtocolError. Hot path. */
  read(view: DataView, frame: number, end: number): number {
    this.clear();
    const flags = frameFlags(view, frame);
    this.passesReads = (flags & PASSES_READS) !== 0;
    if ((flags & TERM_FLAGS) === 0) return end;
    const bodyEnd = end - termsBytes(view, frame);
    if (bodyEnd < frame + FRAME_HEADER_BYTES) throw new ProtocolError('bad-request', frame, 'the terms are cut');
    let at = bodyEnd - 8;
    for (let flag: number = Flag.bound; flag <= flags; flag *= 2) {
      if ((flags & flag & TERM_FLAGS) === 0) continue;
      at += 8;
      const term = readCounter(view, at);
      if (flag === Flag.bound) this.bound = term;
      else if (flag === Flag.floor) this.floor = term;
      else if (flag === Flag.since) this.since = term;
      else if (flag === Flag.followedUpTo) this.followedUpTo = term;
      else this.follows = term;
    }
    return bodyEnd;
  }
}

/** The bytes of the terms of the frame at `frame`. They count towards no limit. */
export function termsBytes(view: DataView, frame: number): number {
  let bytes = 0;
  for (let flags = frameFlags(view, frame) & TERM_FLAGS; flags !== 0; flags &= flags - 1) bytes += 8;
  return bytes;
}

function appendTerm(out: OutgoingBuffer, frame: number, flag: number, term: number): void {
  const at = out.reserve(8);
  const { view } = out;
  writeCounter(view, at, term);
  view.setUint32(frame, frameBytes(view, frame) - 4 + 8, true);
  view.setUint16(frame + 6, frameFlags(view, frame) | flag, true);
}
