import { Crc64 } from './crc64.js';
import { headerOf, RdbOpcode } from './format.js';
import { Output } from './output.js';
import type { RdbKey } from './values.js';
import type { Writing } from './write-stream.js';
import { typeOf, type WritableValue, writeValue } from './write-value.js';

/** Writes an RDB file piece by piece. No key may be added twice. */
export class RdbWriter {
  readonly #writing: Writing;
  readonly #out: Output = new Output();
  readonly #checksum: Crc64 = new Crc64();
  #database: number | undefined;

  constructor(version: number, nowMs: number, hasShortBackLengths = false) {
    this.#writing = { version, nowMs, hasShortBackLengths };
    this.#out.raw(headerOf(version));
  }

  /** The number of bytes that `take` would return. */
  get size(): number {
    return this.#out.size;
  }

  addKey({ database, key, expiresAtMs }: RdbKey, value: WritableValue): void {
    const out = this.#out;
    if (database !== this.#database) {
      out.byte(RdbOpcode.select);
      out.length(database);
      this.#database = database;
    }
    if (expiresAtMs !== undefined) {
      out.byte(RdbOpcode.expiryMs);
      out.integer(Math.ceil(expiresAtMs), 8);
    }
    const type = typeOf(value, this.#writing.version);
    out.byte(type);
    out.string(key);
    writeValue(out, value, type, this.#writing);
  }

  addLibrary(code: string): void {
    this.#out.byte(RdbOpcode.library);
    this.#out.string(code);
  }

  /** The bytes since the last call. */
  take(): Uint8Array {
    const bytes = this.#out.take();
    this.#checksum.add(bytes);
    return bytes;
  }

  /** The last bytes of the file. */
  finish(): Uint8Array {
    this.#out.byte(RdbOpcode.end);
    return Buffer.concat([this.take(), this.#checksum.bytes]);
  }
}
