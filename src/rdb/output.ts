import { idNumber } from './values.js';

const INITIAL_BYTES = 256;

/** Collects the bytes of an RDB. */
export class Output {
  #bytes: Buffer = Buffer.allocUnsafe(INITIAL_BYTES);
  #end = 0;

  get size(): number {
    return this.#end;
  }

  /** Returns all bytes so far, and begins anew. */
  take(): Buffer {
    const bytes = this.#bytes.subarray(0, this.#end);
    this.#bytes = Buffer.allocUnsafe(INITIAL_BYTES);
    this.#end = 0;
    return bytes;
  }

  /** Makes room, and returns its offset. `#bytes` must be read after the call. */
  #reserve(length: number): number {
    const at = this.#end;
    this.#end += length;
    if (this.#end > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(this.#end, 2 * this.#bytes.length));
      this.#bytes.copy(larger, 0, 0, at);
      this.#bytes = larger;
    }
    return at;
  }

  byte(byte: number): void {
    const at = this.#reserve(1);
    this.#bytes[at] = byte;
  }

  raw(bytes: Uint8Array | string): void {
    const at = this.#reserve(bytes.length);
    if (typeof bytes === 'string') this.#bytes.write(bytes, at, 'latin1');
    else this.#bytes.set(bytes, at);
  }

  /** A little-endian integer of `length` bytes. */
  integer(value: number | bigint, length: number): void {
    const at = this.#reserve(8);
    this.#bytes.writeBigUInt64LE(BigInt.asUintN(64, BigInt(value)), at);
    this.#end = at + length;
  }

  double(value: number): void {
    const at = this.#reserve(8);
    this.#bytes.writeDoubleLE(value, at);
  }

  length(length: number | bigint): void {
    if (length < 2 ** 14) {
      if (length >= 64) this.byte(0x40 | (Number(length) >> 8));
      this.byte(Number(length) & 255);
      return;
    }
    const isShort = length < 2 ** 32;
    this.byte(isShort ? 0x80 : 0x81);
    const at = this.#reserve(isShort ? 4 : 8);
    if (isShort) this.#bytes.writeUInt32BE(Number(length), at);
    else this.#bytes.writeBigUInt64BE(BigInt(length), at);
  }

  string(bytes: Uint8Array | string): void {
    this.length(bytes.length);
    this.raw(bytes);
  }

  id(id: string): void {
    const number = idNumber(id);
    this.length(number >> 64n);
    this.length(BigInt.asUintN(64, number));
  }

  rawId(id: string): void {
    this.raw(Buffer.from(idNumber(id).toString(16).padStart(32, '0'), 'hex'));
  }
}
