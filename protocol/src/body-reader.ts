import { TextDecoder } from 'node:util';
import { briefCopy, ownCopy } from './bytes.js';
import { decodeErrorBody, errorBodyBytes } from './error-body.js';
import { type MemDbError, ProtocolError } from './errors.js';
import { readCounter } from './frame.js';
import {
  BALLOT_BYTES,
  type Ballot,
  readBallot,
  STAMP_BYTES,
  stampCounter,
  stampNode,
  type WireStamp,
} from './stamp.js';
import { formatUuid, UUID_BYTES } from './uuid.js';

/**
 * Reads a message body field by field. Throws ProtocolError instead of reading past `end`. The hottest paths read their
 * fields directly instead.
 */
export class BodyReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #messageName: string;
  /** Offset of the next field to read. */
  at: number;
  readonly end: number;

  /** Creates a reader of `bytes[start, end)`. `what` is the name of the message, for use in error texts. */
  constructor(what: string, bytes: Uint8Array, view: DataView, start: number, end: number) {
    this.#messageName = what;
    this.#bytes = bytes;
    this.#view = view;
    this.at = start;
    this.end = end;
  }

  /** Skips `count` bytes and returns their offset. */
  skip(count: number, field: string): number {
    const at = this.at;
    if (count > this.end - at) this.fail(`${field} of ${count} bytes where ${this.end - at} are left`);
    this.at = at + count;
    return at;
  }
  u8(field: string): number {
    return this.#view.getUint8(this.skip(1, field));
  }
  u16(field: string): number {
    return this.#view.getUint16(this.skip(2, field), true);
  }
  u32(field: string): number {
    return this.#view.getUint32(this.skip(4, field), true);
  }
  /** Reads an unsigned 64-bit integer. Throws ProtocolError for a value of 2^53 or more. */
  u64(field: string): number {
    const value = readCounter(this.#view, this.skip(8, field));
    if (value > Number.MAX_SAFE_INTEGER) this.fail(`${field} of 2^53 or more`);
    return value;
  }
  /** Skips `count` reserved bytes. Throws ProtocolError unless they are all zero. */
  zeros(count: number): void {
    const at = this.skip(count, 'reserved bytes');
    for (let index = at; index < at + count; index++) {
      if (this.#bytes[index] !== 0) this.fail('a reserved byte is not zero');
    }
  }
  /** A copy of the next `count` bytes. */
  bytes(count: number, field: string): Uint8Array {
    const at = this.skip(count, field);
    return ownCopy(this.#bytes, at, at + count);
  }
  /**
   * Returns a short-lived copy of the next `count` bytes, in pooled memory: do not keep it after the request. Hot path.
   */
  brief(count: number, field: string): Uint8Array {
    const at = this.skip(count, field);
    return briefCopy(this.#bytes, at, at + count);
  }
  /** Reads `count` bytes as text. Fails for invalid UTF-8, control characters, or a `count` above `maxBytes`. */
  text(count: number, maxBytes: number, field: string): string {
    if (count > maxBytes) this.fail(`${field} of ${count} bytes, at most ${maxBytes} are accepted`);
    const at = this.skip(count, field);
    let text: string;
    try {
      text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(this.#bytes.subarray(at, at + count));
    } catch {
      return this.fail(`${field} is not UTF-8`);
    }
    for (let index = 0; index < text.length; index++) {
      const code = text.charCodeAt(index);
      if (code < 32 || code === 127) this.fail(`${field} contains a control character`);
    }
    return text;
  }
  /** Reads a UTF-8 string that is prefixed with its length as a u16. */
  string(maxBytes: number, field: string): string {
    return this.text(this.u16(`length of ${field}`), maxBytes, field);
  }
  uuid(field: string): string {
    return formatUuid(this.#bytes, this.skip(UUID_BYTES, field));
  }
  /** Reads a node's weight (its relative share of the data), which is sent as a u16 number of hundredths. */
  weight(): number {
    return this.u16('weight') / 100;
  }
  /** Reads and validates a stamp (Lamport timestamp). */
  stamp(): WireStamp {
    const at = this.skip(STAMP_BYTES, 'stamp');
    const counter = stampCounter(this.#view, at);
    if (counter > Number.MAX_SAFE_INTEGER) this.fail('stamp with a counter of 2^53 or more');
    if (this.#view.getUint16(at + 10, true) !== 0) this.fail('a reserved byte is not zero');
    return { counter, node: stampNode(this.#view, at) };
  }
  /** Reads a boolean from one byte. Throws ProtocolError unless the byte is 0 or 1. */
  flag(field: string): boolean {
    const value = this.u8(field);
    if (value > 1) this.fail(`${field} is ${value}`);
    return value === 1;
  }
  ballot(): Ballot {
    const at = this.skip(BALLOT_BYTES, 'ballot');
    const ballot = readBallot(this.#view, at);
    if (ballot.counter > Number.MAX_SAFE_INTEGER) this.fail('ballot with a counter of 2^53 or more');
    if (this.#view.getUint16(at + 10, true) !== 0) this.fail('a reserved byte is not zero');
    return ballot;
  }
  /** Reads an error that is embedded in the body, and returns it without throwing it. */
  error(): MemDbError {
    const at = this.at;
    const error = decodeErrorBody(this.#bytes, this.#view, at, this.end);
    this.at = at + errorBodyBytes(this.#view, at, this.end);
    return error;
  }
  /** Checks that the whole body was read. Throws ProtocolError if bytes are left over. */
  finish(): void {
    if (this.at !== this.end) this.fail(`${this.end - this.at} bytes too many`);
  }
  fail(message: string): never {
    throw new ProtocolError('bad-request', this.at, `${this.#messageName}: ${message}`);
  }
}
