import { strict as assert } from 'node:assert';
import {
  COUNTER_PART_BYTES,
  type CounterParts,
  copyBytes,
  decodeCounterParts,
  REGISTER_NUMBER_BYTES,
  readCounter,
  viewOf,
  writeCounter,
} from '@memdb/protocol';
import { MARK_MAX, Mark, REGISTER_TIMES_MAX } from './counter-register.js';
import { CLOCKS_APART_MS_MAX, hasJustExpired } from './fresh-expiry.js';
import type { Span } from './span.js';

/** Beside the parts that count, a register may keep its marks and its last fixed window. */
const PARTS_BYTES_MAX: number = (REGISTER_TIMES_MAX + MARK_MAX + 1) * COUNTER_PART_BYTES;
const SUM_OFFSET = 8;

/**
 * The parts of a counter's register, by their expiry, while a round changes them. Some may have expired. They keep their log
 * encoding: a sliding window has up to 33, and a map of those would cost more than the rest of the round. Hot path.
 */
export class RegisterParts {
  readonly #bytes: Uint8Array = new Uint8Array(PARTS_BYTES_MAX);
  readonly #view: DataView = viewOf(this.#bytes);
  #end = 0;
  /** The part that never expires, whose expiry is 0. */
  #lasting: bigint | undefined = undefined;
  #encoded: Uint8Array = new Uint8Array(0);
  #encodedView: DataView = viewOf(this.#encoded);

  /** Reads the value of a state with so many operations and this expiry. */
  load({ bytes, view, start, length }: Span, operations: number, expiresAtMs: number): void {
    const numbersBytes = length === 0 ? 0 : (1 + operations) * REGISTER_NUMBER_BYTES;
    const end = length - numbersBytes;
    assert(end >= 0 && end <= PARTS_BYTES_MAX && end % COUNTER_PART_BYTES === 0, 'a register is malformed');
    this.#end = end;
    this.#lasting = length !== 0 && expiresAtMs === 0 ? view.getBigInt64(start, true) : undefined;
    copyBytes(this.#bytes, this.#view, 0, bytes, view, start + numbersBytes, end);
  }

  /** Points `value` to the register with these results of its operations. The bytes last until the next call. */
  encode(value: Span, results: BigInt64Array, operations: number): void {
    const numbersBytes = (1 + operations) * REGISTER_NUMBER_BYTES;
    const length = numbersBytes + this.#end;
    if (length > this.#encoded.length) {
      this.#encoded = new Uint8Array(2 * length);
      this.#encodedView = viewOf(this.#encoded);
    }
    const view = this.#encodedView;
    view.setBigInt64(0, this.#lasting ?? 0n, true);
    for (let index = 0; index < operations; index++)
      view.setBigInt64((index + 1) * REGISTER_NUMBER_BYTES, results[index], true);
    copyBytes(this.#encoded, view, numbersBytes, this.#bytes, this.#view, 0, this.#end);
    value.point(this.#encoded, view, 0, length);
  }

  /** When the register's state expires; 0 for never. */
  get expiresAtMs(): number {
    return this.#lasting === undefined ? Math.max(1, this.lastUpTo(Number.POSITIVE_INFINITY)) : 0;
  }

  /** The latest expiry that is not after `ms`, or 0. */
  lastUpTo(ms: number): number {
    let lastMs = 0;
    for (let at = 0; at < this.#end; at += COUNTER_PART_BYTES) {
      const expiresAtMs = readCounter(this.#view, at);
      if (expiresAtMs > lastMs && expiresAtMs <= ms) lastMs = expiresAtMs;
    }
    return lastMs;
  }

  get(expiresAtMs: number): bigint | undefined {
    if (expiresAtMs === 0) return this.#lasting;
    const at = this.#find(expiresAtMs);
    return at === -1 ? undefined : this.#view.getBigInt64(at + SUM_OFFSET, true);
  }

  /** `sum` must fit into 64 bits. */
  set(expiresAtMs: number, sum: bigint): void {
    if (expiresAtMs === 0) {
      this.#lasting = sum;
      return;
    }
    let at = this.#find(expiresAtMs);
    if (at === -1) {
      at = this.#end;
      writeCounter(this.#view, at, expiresAtMs);
      this.#end += COUNTER_PART_BYTES;
    }
    this.#view.setBigInt64(at + SUM_OFFSET, sum, true);
  }

  /** The sum of the parts that count at `wallMs`. */
  sumAt(wallMs: number): bigint {
    const view = this.#view;
    // The halves of a thousand parts add up exactly, and need no bigint each.
    let high = 0;
    let low = 0;
    for (let at = 0; at < this.#end; at += COUNTER_PART_BYTES) {
      if (readCounter(view, at) <= wallMs) continue;
      low += view.getUint32(at + SUM_OFFSET, true);
      high += view.getInt32(at + SUM_OFFSET + 4, true);
    }
    const lasting = this.#lasting ?? 0n;
    return (high === 0 ? lasting : lasting + (BigInt(high) << 32n)) + BigInt(low);
  }

  /** Whether a negative part will expire after `wallMs`, so that the sum rises then. */
  risesAfter(wallMs: number): boolean {
    for (let at = 0; at < this.#end; at += COUNTER_PART_BYTES)
      if (this.#view.getInt32(at + SUM_OFFSET + 4, true) < 0 && readCounter(this.#view, at) > wallMs) return true;
    return false;
  }

  /** Whether at most `REGISTER_TIMES_MAX` expiries lie after `wallMs`, with this one. */
  hasRoomFor(expiresAtMs: number, wallMs: number): boolean {
    if (this.#end < REGISTER_TIMES_MAX * COUNTER_PART_BYTES) return true;
    let times = Number(expiresAtMs > wallMs && this.#find(expiresAtMs) === -1);
    for (let at = 0; at < this.#end; at += COUNTER_PART_BYTES) if (readCounter(this.#view, at) > wallMs) times++;
    return times <= REGISTER_TIMES_MAX;
  }

  /** Drops the parts that have expired at `wallMs`, except the marks and that of `keptMs`. */
  dropExpired(wallMs: number, keptMs = 0): void {
    let end = 0;
    for (let at = 0; at < this.#end; at += COUNTER_PART_BYTES) {
      const expiresAtMs = readCounter(this.#view, at);
      if (expiresAtMs <= wallMs && expiresAtMs !== keptMs && expiresAtMs > MARK_MAX) continue;
      if (end !== at) copyBytes(this.#bytes, this.#view, end, this.#bytes, this.#view, at, COUNTER_PART_BYTES);
      end += COUNTER_PART_BYTES;
    }
    this.#end = end;
  }

  /** Drops all parts but the marks. */
  clear(): void {
    // A register that hides entries must not expire.
    this.#lasting = this.mark(Mark.deletingSince) === 0 ? undefined : 0n;
    this.dropExpired(Number.POSITIVE_INFINITY);
  }

  /** The number in a `Mark`; 0 without that mark. */
  mark(mark: number): number {
    const at = this.#find(mark);
    return at === -1 ? 0 : readCounter(this.#view, at + SUM_OFFSET);
  }

  delete(expiresAtMs: number): void {
    if (expiresAtMs === 0) this.#lasting = undefined;
    const at = this.#find(expiresAtMs);
    if (at === -1) return;
    this.#bytes.copyWithin(at, at + COUNTER_PART_BYTES, this.#end);
    this.#end -= COUNTER_PART_BYTES;
  }

  /** The time by which the parts are judged. */
  timeAt(wallMs: number): number {
    return Math.max(wallMs, this.mark(Mark.expiredUpTo));
  }

  /** The expiry of the last part that has just expired, unless that is marked; otherwise 0. */
  unmarkedExpiryAt(wallMs: number): number {
    const lastMs = this.lastUpTo(wallMs);
    return hasJustExpired(lastMs, wallMs) && lastMs > this.mark(Mark.expiredUpTo) ? lastMs : 0;
  }

  /** Marks what has just expired, and drops a mark that every clock has passed. */
  markExpiry(wallMs: number): void {
    const expiredMs = this.unmarkedExpiryAt(wallMs);
    if (expiredMs !== 0) this.set(Mark.expiredUpTo, BigInt(expiredMs));
    else if (this.mark(Mark.expiredUpTo) <= wallMs - CLOCKS_APART_MS_MAX) this.delete(Mark.expiredUpTo);
  }

  /** Allocates, so it is not for the hot path. */
  toMap(): CounterParts {
    const parts = decodeCounterParts(this.#view, 0, this.#end);
    return this.#lasting === undefined ? parts : parts.set(0, this.#lasting);
  }

  /** The newest part is the last, and most adds go to it. */
  #find(expiresAtMs: number): number {
    for (let at = this.#end - COUNTER_PART_BYTES; at >= 0; at -= COUNTER_PART_BYTES)
      if (readCounter(this.#view, at) === expiresAtMs) return at;
    return -1;
  }
}
