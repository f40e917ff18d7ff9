import { OutgoingBuffer } from '@memdb/protocol';
import { writeLatin1 } from '../model/page.js';

/** A loop copies a text of up to this length faster than a call of the runtime does. */
const LOOPED_LENGTH_MAX = 24;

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
    let left = number;
    for (; left >= 128; left = Math.floor(left / 128)) this.byte(128 | (left & 127));
    return this.byte(left);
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
