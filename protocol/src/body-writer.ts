import { TextEncoder } from 'node:util';
import { briefBytes, viewOf } from './bytes.js';
import { writeCounter } from './frame.js';
import { BALLOT_BYTES, type Ballot, STAMP_BYTES, type WireStamp, writeBallot, writeStamp } from './stamp.js';
import { parseUuid } from './uuid.js';

const INITIAL_CAPACITY_BYTES = 128;

/**
 * Writes a body field by field, outside the hottest paths; the counterpart of `BodyReader`. A number that does not fit
 * its field wraps.
 *
 * @example new BodyWriter().u32(epoch).ballot(ballot).finish(value);
 */
export class BodyWriter {
  #bytes: Uint8Array = briefBytes(INITIAL_CAPACITY_BYTES);
  #view: DataView = viewOf(this.#bytes);
  #end = 0;

  u8(value: number): this {
    const at = this.#reserve(1);
    this.#view.setUint8(at, value);
    return this;
  }
  u16(value: number): this {
    const at = this.#reserve(2);
    this.#view.setUint16(at, value, true);
    return this;
  }
  u32(value: number): this {
    const at = this.#reserve(4);
    this.#view.setUint32(at, value, true);
    return this;
  }
  /** Appends an unsigned 64-bit integer. `value` must be below 2^53. */
  u64(value: number): this {
    const at = this.#reserve(8);
    writeCounter(this.#view, at, value);
    return this;
  }
  /** Appends a 64-bit integer; a negative number is written in two's complement. */
  bigint(value: bigint): this {
    const at = this.#reserve(8);
    this.#view.setBigInt64(at, value, true);
    return this;
  }
  flag(value: boolean): this {
    return this.u8(value ? 1 : 0);
  }
  zeros(count: number): this {
    const at = this.#reserve(count);
    this.#bytes.fill(0, at, at + count);
    return this;
  }
  bytes(value: Uint8Array): this {
    const at = this.#reserve(value.length);
    this.#bytes.set(value, at);
    return this;
  }
  /** Appends `value` as a field of exactly `count` bytes, truncated or padded with zeros. */
  fixed(count: number, value: Uint8Array): this {
    return this.bytes(value.subarray(0, count)).zeros(Math.max(0, count - value.length));
  }
  /** Appends a string as UTF-8, prefixed with its length in bytes as a u16. */
  string(value: string): this {
    const encoded = new TextEncoder().encode(value);
    return this.u16(encoded.length).bytes(encoded);
  }
  /** Appends a UUID as 16 bytes. Throws RangeError for a malformed UUID. */
  uuid(value: string): this {
    return this.bytes(parseUuid(value));
  }
  /** Appends a node's weight (its relative share of the data) as a u16 number of hundredths. */
  weight(value: number): this {
    return this.u16(Math.round(value * 100));
  }
  stamp({ counter, node }: WireStamp): this {
    const at = this.#reserve(STAMP_BYTES);
    writeStamp(this.#view, at, counter, node);
    return this;
  }
  ballot(ballot: Ballot): this {
    const at = this.#reserve(BALLOT_BYTES);
    writeBallot(this.#view, at, ballot);
    return this;
  }

  /** Returns the body in a new buffer. Pass a long last field as `tail`, so that it is copied only once. */
  finish(tail?: Uint8Array): Uint8Array {
    const body = new Uint8Array(this.#end + (tail?.length ?? 0));
    body.set(this.#bytes.subarray(0, this.#end));
    if (tail !== undefined) body.set(tail, this.#end);
    return body;
  }

  /**
   * Reserves `count` bytes and returns their offset. Growing replaces `#bytes` and `#view`, so read those afterwards.
   */
  #reserve(count: number): number {
    const at = this.#end;
    this.#end += count;
    if (this.#end > this.#bytes.length) {
      const bytes = briefBytes(Math.max(this.#end + INITIAL_CAPACITY_BYTES, 2 * this.#bytes.length));
      bytes.set(this.#bytes);
      this.#bytes = bytes;
      this.#view = viewOf(bytes);
    }
    return at;
  }
}
