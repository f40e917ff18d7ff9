import type { OutgoingBuffer } from '@memdb/protocol';
import { LeanBuffer } from '../../model/lean-buffer.js';

/**
 * The width of a request's sequence number, which wraps around. It must fit in a 32-bit correlation id with some flags.
 */
export const REQUEST_NUMBER_BITS = 26;
const NUMBER_MASK: number = 2 ** REQUEST_NUMBER_BITS - 1;
/** The buffer of out-of-order replies is compacted when its dead bytes exceed its live bytes by this many. */
const WASTED_BYTES_MAX = 16_384;
const EMPTY_SLOT = -1;
/** The first byte of an error reply: `-`. */
const ERROR_MARK = 0x2d;

/** Hears of each request and its reply. Hot path. */
export interface RequestObserver {
  /** `pending` includes this request. */
  onBegun(number: number, pending: number, command: string): void;
  onAnswered(number: number): void;
}

/**
 * Puts replies into the order of their requests, since quorums answer in any order. The reply that is next goes
 * straight into `out`; an early one is buffered until all before it are written.
 */
export class ReplyOrder {
  /** The replies that are ready to be sent. */
  readonly out: OutgoingBuffer = new LeanBuffer();
  /** Called for each error reply, whose text begins at `bytes[start]`. */
  onError: (number: number, bytes: Uint8Array, start: number) => void = () => {};
  observer: RequestObserver | undefined = undefined;
  /** Replies that completed out of order and wait for earlier ones. `#earlyRanges` holds the start and end of each. */
  readonly #early: OutgoingBuffer = new LeanBuffer();
  #earlyRanges: Int32Array = new Int32Array(0);
  #earlyCount = 0;
  /** The offset in its buffer at which the reply that is being written starts. */
  #start = 0;
  /** The number of the request whose reply is next. */
  #nextToSend: number;
  #begun: number;
  #outOfOrderBytes = 0;
  /** The replies to the requests before this value of `begun` are left out. */
  #mutedUntil = 0;
  /** By the number of the request that waits for all earlier replies. Undefined once no more are written. */
  #waiters: Map<number, () => void> | undefined = new Map();

  /** `begun` is the first request's sequence number. Tests set it to start near the wrap-around. */
  constructor(begun = 0) {
    this.#begun = begun;
    this.#nextToSend = begun & NUMBER_MASK;
  }

  /** Requests received so far. */
  get begun(): number {
    return this.#begun;
  }

  /** The number of unanswered requests. */
  get pending(): number {
    return (this.#begun - this.#nextToSend) & NUMBER_MASK;
  }

  /** Bytes of replies that wait for earlier ones. */
  get outOfOrderBytes(): number {
    return this.#outOfOrderBytes;
  }

  /** Assigns a number to the next request. Hot path. */
  assignRequestNumber(command: string): number {
    const number = this.#begun++ & NUMBER_MASK;
    this.observer?.onBegun(number, this.pending, command);
    return number;
  }

  /** Resolves when all requests are answered that came before the one which found this value of `begun`. */
  whenNext(begun: number): Promise<void> {
    const number = begun & NUMBER_MASK;
    const waiters = number === this.#nextToSend ? undefined : this.#waiters;
    return new Promise((resolve) => (waiters === undefined ? resolve() : waiters.set(number, resolve)));
  }

  /** Implements CLIENT REPLY, which is the next request. All earlier ones are answered. */
  setMode(mode: 'ON' | 'OFF' | 'SKIP'): void {
    if (mode === 'SKIP') this.#mutedUntil = Math.max(this.#mutedUntil, this.#begun + 2);
    else this.#mutedUntil = mode === 'ON' ? 0 : Number.POSITIVE_INFINITY;
  }

  /** Hot path. */
  isMuted(number: number): boolean {
    return this.#mutedUntil !== 0 && this.#begun - ((this.#begun - number) & NUMBER_MASK) < this.#mutedUntil;
  }

  /** The connection has closed, so nothing waits for a reply any more. */
  close(): void {
    for (const resolve of this.#waiters?.values() ?? []) resolve();
    this.#waiters = undefined;
  }

  /** The buffer for this request's reply. Write the whole reply at once, then call `markReplyWritten`. Hot path. */
  bufferFor(number: number): OutgoingBuffer {
    const buffer = number === this.#nextToSend ? this.out : this.#early;
    this.#start = buffer.end;
    return buffer;
  }

  /** Marks a request's reply as written, and releases any later replies that were waiting for it. Hot path. */
  markReplyWritten(number: number): void {
    const buffer = number === this.#nextToSend ? this.out : this.#early;
    const { bytes, end } = buffer;
    if (bytes[this.#start] === ERROR_MARK && end > this.#start) this.onError(number, bytes, this.#start + 1);
    this.observer?.onAnswered(number);
    if (this.isMuted(number)) buffer.end = this.#start;
    if (number !== this.#nextToSend) {
      this.#recordOutOfOrderReply(number);
      return;
    }
    this.#nextToSend = (number + 1) & NUMBER_MASK;
    if (this.#earlyCount !== 0) this.#releaseEarlyReplies();
    if (this.#waiters === undefined || this.#waiters.size === 0) return;
    this.#waiters.get(this.#nextToSend)?.();
    this.#waiters.delete(this.#nextToSend);
  }

  #releaseEarlyReplies(): void {
    const places = this.#earlyRanges;
    const early = this.#early;
    for (
      let at = this.#rangeIndexOf(this.#nextToSend);
      places[at] !== EMPTY_SLOT;
      at = this.#rangeIndexOf(this.#nextToSend)
    ) {
      this.out.appendRange(early.bytes, early.view, places[at], places[at + 1] - places[at]);
      this.#outOfOrderBytes -= places[at + 1] - places[at];
      this.#earlyCount--;
      places[at] = EMPTY_SLOT;
      this.#nextToSend = (this.#nextToSend + 1) & NUMBER_MASK;
    }
    if (this.#earlyCount === 0) early.clearAndShrink();
    else if (early.end > 2 * this.#outOfOrderBytes + WASTED_BYTES_MAX) this.#compact();
  }

  #recordOutOfOrderReply(number: number): void {
    const { end } = this.#early;
    const needed = 2 * this.pending;
    if (needed > this.#earlyRanges.length) this.#growRangeTable(2 ** Math.ceil(Math.log2(needed)));
    const at = this.#rangeIndexOf(number);
    this.#earlyRanges[at] = this.#start;
    this.#earlyRanges[at + 1] = end;
    this.#outOfOrderBytes += end - this.#start;
    this.#earlyCount++;
  }

  #rangeIndexOf(number: number): number {
    return (2 * number) & (this.#earlyRanges.length - 1);
  }

  #growRangeTable(length: number): void {
    const before = this.#earlyRanges;
    this.#earlyRanges = new Int32Array(length).fill(EMPTY_SLOT);
    for (let number = this.#nextToSend; number < this.#nextToSend + before.length / 2; number++) {
      const from = (2 * number) & (before.length - 1);
      this.#earlyRanges.set(before.subarray(from, from + 2), this.#rangeIndexOf(number));
    }
  }

  /** Reclaims dead space by moving the waiting out-of-order replies to the front of their buffer. */
  #compact(): void {
    const places = this.#earlyRanges;
    const early = this.#early;
    const before = early.bytes.slice(0, early.end);
    early.clearAndShrink();
    for (let at = 0; at < places.length; at += 2) {
      if (places[at] === EMPTY_SLOT) continue;
      const reply = before.subarray(places[at], places[at + 1]);
      places[at] = early.end;
      early.append(reply);
      places[at + 1] = early.end;
    }
  }
}
