import { OutgoingBuffer } from '@memdb/protocol';
import { writeLatin1 } from '../model/page.js';

/** A loop copies a text of up to this length faster than a call of the runtime does. */
const LOOPED_LENGTH_MAX = 40;
const VARINT_BYTES_MAX = 10;

/** Writes text with one character for each byte. Hot path. */
export function writeText(bytes: Uint8Array, at: number, text: string): void {
  const { length } = text;
  if (length > LOOPED_LENGTH_MAX) writeLatin1(bytes, at, text);
  else for (let index = 0; index < length; index++) bytes[at + index] = text.charCodeAt(index);
}

/** A reused buffer for what `PageBodyParser` reads. Hot path. */
export class ByteWriter extends OutgoingBuffer {
  byte(byte: number): this {
    const at = this.reserve(1);
    this.bytes[at] = byte;
    return this;
  }

  varint(number: number): this {
    let at = this.reserve(VARINT_BYTES_MAX);
    const { bytes } = this;
    let left = number;
    for (; left >= 2 ** 30; left = Math.floor(left / 128)) bytes[at++] = 128 | (left & 127);
    let small = left | 0;
    for (; small >= 128; small >>= 7) bytes[at++] = 128 | (small & 127);
    bytes[at] = small;
    this.end = at + 1;
    return this;
  }

  text(text: string): this {
    const at = this.reserve(text.length);
    writeText(this.bytes, at, text);
    return this;
  }

  /** A text after its length. */
  sized(text: string): this {
    return this.varint(text.length).text(text);
  }
}
