import { FUEL_COSTS } from './fuel.js';
import type { Pointer } from './lua-program.js';
import type { LuaStack } from './lua-stack.js';

/** Limit for one string. Lua's memory does not bound it: a table may refer to the same value a million times. */
const MEBIBYTES_MAX = 64;
const BYTES_MAX: number = MEBIBYTES_MAX * 1024 * 1024;
/** Up to this length a JavaScript loop copies faster than a native call. */
const SHORT_BYTES = 64;
/** The marker in the first byte of a UTF-8 sequence, by the number of bytes that follow. */
const UTF8_FIRST_BYTES: readonly number[] = [0, 0xc0, 0xe0, 0xf0];
/** Every writer begins in this buffer. No Lua code runs while a string is being built, so there is one at a time. */
const FIRST_BUFFER: Buffer = Buffer.alloc(16 * 1024);

/** Builds a string for Lua piece by piece. Raises a Lua error if it gets too long. */
export class ByteWriter {
  readonly #stack: LuaStack;
  #buffer: Buffer = FIRST_BUFFER;
  #length = 0;

  constructor(stack: LuaStack) {
    this.#stack = stack;
  }

  get length(): number {
    return this.#length;
  }

  byte(value: number): void {
    const at = this.#extend(1);
    this.#buffer[at] = value;
  }

  /** Writes a short text of ASCII characters. */
  ascii(text: string): void {
    const at = this.#extend(text.length);
    const buffer = this.#buffer;
    for (let offset = 0; offset < text.length; offset++) buffer[at + offset] = text.charCodeAt(offset);
  }

  /** Writes a Unicode code point as UTF-8. */
  utf8(code: number): void {
    const following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    this.byte(UTF8_FIRST_BYTES[following] | (code >> (6 * following)));
    for (let shift = 6 * (following - 1); shift >= 0; shift -= 6) this.byte(0x80 | ((code >> shift) & 0x3f));
  }

  /** Writes the lowest 1 to 4 bytes of an integer, big-endian. */
  integer(value: number, bytes: number): void {
    for (let shift = 8 * (bytes - 1); shift >= 0; shift -= 8) this.byte(value >>> shift);
  }

  /** Writes a floating-point number of 4 or 8 bytes, big-endian. */
  float(value: number, bytes: 4 | 8): void {
    const at = this.#extend(bytes);
    if (bytes === 4) this.#buffer.writeFloatBE(value, at);
    else this.#buffer.writeDoubleBE(value, at);
  }

  /** Writes a range of Lua's memory. */
  copy(from: Pointer, to: Pointer): void {
    const { lua } = this.#stack;
    const length = to - from;
    const at = this.#extend(length);
    const buffer = this.#buffer;
    const { bytes } = lua;
    if (length > SHORT_BYTES) {
      lua.spend(FUEL_COSTS.crossing + length * FUEL_COSTS.copiedByte);
      bytes.copy(buffer, at, from, to);
    } else for (let offset = 0; offset < length; offset++) buffer[at + offset] = bytes[from + offset];
  }

  /** Pushes what has been written onto the Lua stack. */
  push(): void {
    this.#stack.push(new Uint8Array(this.#buffer.buffer, this.#buffer.byteOffset, this.#length));
  }

  /** Makes the string longer, and returns where the new bytes begin. It may replace the buffer. */
  #extend(bytes: number): number {
    const at = this.#length;
    this.#length += bytes;
    if (this.#length > this.#buffer.length) this.#grow(at);
    return at;
  }

  #grow(usedBytes: number): void {
    if (this.#length > BYTES_MAX) this.#stack.fail(`the result is longer than ${MEBIBYTES_MAX} MiB`);
    this.#stack.lua.spend(this.#length * FUEL_COSTS.copiedByte);
    const larger = Buffer.allocUnsafe(Math.min(2 * this.#length, BYTES_MAX));
    this.#buffer.copy(larger, 0, 0, usedBytes);
    this.#buffer = larger;
  }
}
