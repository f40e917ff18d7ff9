import { Crc64 } from './crc64.js';
import { expandLzf } from './lzf.js';
import { damaged, idText } from './values.js';

/** Redis stores no longer string, and a JavaScript string holds no more. */
const STRING_BYTES_MAX: number = 2 ** 29 - 24;
const ENCODED = 3;
const LZF = 3;

/** Thrown within a step that lacks bytes, and yielded by a reader that waits for them. */
export const STARVED: unique symbol = Symbol('starved');

/** A reader that yields `Item`, pauses whenever the input runs dry, and ends with `Result`. */
export type Reading<Item, Result = void> = Generator<Item | typeof STARVED, Result, void>;

/** The bytes of an RDB, as they arrive. They are read in steps; a step that lacks bytes is repeated when they are there. */
export class Input {
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;
  /** The number of bytes before `#bytes`. */
  #dropped = 0;
  #later: Uint8Array[] = [];
  #missing = 0;
  readonly #checksum: Crc64 = new Crc64();
  /** The length of the string that the last step waits for, if it does. */
  awaitedString: number | undefined;
  /** Hears the length of a compressed string before it is expanded, and may throw. */
  onExpanding: ((length: number) => void) | undefined;

  /** Copies the bytes, at the latest when it returns true: the step that starved can then go on. */
  push(bytes: Uint8Array): boolean {
    this.#later.push(bytes);
    this.#missing -= bytes.length;
    if (this.#missing > 0) return false;
    this.#checksum.add(this.#bytes.subarray(0, this.#at));
    this.#bytes = Buffer.concat([this.#bytes.subarray(this.#at), ...this.#later]);
    this.#dropped += this.#at;
    this.#at = 0;
    this.#later = [];
    return true;
  }

  /** How many bytes were read. */
  get offset(): number {
    return this.#dropped + this.#at;
  }

  /** The bytes that have arrived and were not read. */
  get unread(): Buffer {
    return this.#bytes.subarray(this.#at);
  }

  /** The checksum of all that was read. */
  checksum(): Buffer {
    this.push(new Uint8Array(0));
    return this.#checksum.bytes;
  }

  /** Runs a step. It must have no effect before it has read all its bytes. */
  *step<Result>(read: () => Result): Reading<never, Result> {
    for (;;) {
      const start = this.#at;
      try {
        return read();
      } catch (error) {
        if (error !== STARVED) throw error;
        this.#at = start;
      }
      yield STARVED;
      this.awaitedString = undefined;
    }
  }

  /** Advances by `length`, and returns the offset before. */
  #advance(length: number): number {
    const at = this.#at;
    if (at + length > this.#bytes.length) {
      this.#missing = at + length - this.#bytes.length;
      throw STARVED;
    }
    this.#at += length;
    return at;
  }

  byte(): number {
    return this.#bytes[this.#advance(1)];
  }

  raw(length: number): Buffer {
    return this.#bytes.subarray(this.#advance(length), this.#at);
  }

  /** A time in Unix milliseconds. */
  time(): number {
    return Number(this.#bytes.readBigInt64LE(this.#advance(8)));
  }

  double(): number {
    return this.#bytes.readDoubleLE(this.#advance(8));
  }

  /** A number of up to 64 bits, in the encoding of lengths. */
  bigLength(): bigint {
    const first = this.byte();
    return first === 0x81 ? this.#bytes.readBigUInt64BE(this.#advance(8)) : BigInt(this.#lengthFrom(first));
  }

  length(): number {
    return this.#lengthFrom(this.byte());
  }

  #lengthFrom(first: number): number {
    if (first < 0x40) return first;
    if (first < 0x80) return ((first & 0x3f) << 8) | this.byte();
    if (first === 0x80) return this.#bytes.readUInt32BE(this.#advance(4));
    if (first !== 0x81) damaged(`a length begins with the byte ${first}`);
    const length = this.#bytes.readBigUInt64BE(this.#advance(8));
    return length <= Number.MAX_SAFE_INTEGER ? Number(length) : damaged(`a length claims ${length}`);
  }

  /** A string in any of its encodings. It shares memory with the input. */
  string(): Buffer {
    const first = this.byte();
    if (first >> 6 !== ENCODED) return this.#stringOf(this.#lengthFrom(first));
    const encoding = first & 0x3f;
    if (encoding < LZF) return Buffer.from(`${this.#bytes.readIntLE(this.#advance(1 << encoding), 1 << encoding)}`);
    if (encoding !== LZF) damaged(`a string has the unknown encoding ${encoding}`);
    const packedLength = this.length();
    const length = plausible(this.length());
    this.onExpanding?.(length);
    return expandLzf(this.#stringOf(packedLength), length);
  }

  #stringOf(length: number): Buffer {
    if (this.#at + plausible(length) > this.#bytes.length) this.awaitedString = length;
    return this.raw(length);
  }

  text(): string {
    return this.string().toString('latin1');
  }

  /** The id of a stream's entry, as two lengths. */
  id(): string {
    return idText(this.bigLength(), this.bigLength());
  }

  /** The id of a stream's entry, as 16 bytes. */
  rawId(): string {
    const bytes = this.raw(16);
    return idText(bytes.readBigUInt64BE(0), bytes.readBigUInt64BE(8));
  }
}

function plausible(length: number): number {
  return length <= STRING_BYTES_MAX ? length : damaged(`a string claims ${length} bytes, more than 512 MiB`);
}
