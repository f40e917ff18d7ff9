import { ProtocolError } from './errors.js';

/** A reply in version 2 of Redis's protocol. An integer is a `bigint` only if a `number` cannot hold it. */
export type RespValue =
  null | number | bigint | Uint8Array | { readonly status: string } | { readonly error: string } | readonly RespValue[];

const [CR, LF, O, K] = Buffer.from('\r\nOK');
const [STATUS, INTEGER, STRING, ARRAY] = Buffer.from('+:$*');
/** A line of this length has a number that a double holds exactly. */
const SHORT_LINE_BYTES = 15;
const LINE_BYTES_MAX: number = 64 * 1024;

const NO_BYTES = Buffer.alloc(0);

/** Reads RESP2 as it arrives: the replies of a server, or the commands that a primary sends to a replica. */
export class RespParser {
  #bytes: Buffer = NO_BYTES;
  #at = 0;
  /** The number of bytes before `#bytes`. */
  #dropped = 0;
  #later: Buffer[] = [];
  /** How many more bytes the next string needs. */
  #missing = 0;
  /** The arrays that lack items, the outermost first. */
  readonly #open: { readonly items: RespValue[]; readonly length: number }[] = [];

  /** `bytes` must not change afterwards, since strings share their memory. */
  push(arrived: Uint8Array): void {
    const bytes = Buffer.from(arrived.buffer, arrived.byteOffset, arrived.length);
    this.#later.push(bytes);
    this.#missing -= bytes.length;
    if (this.#missing > 0) return;
    const pieces = this.#at === this.#bytes.length ? this.#later : [this.#bytes.subarray(this.#at), ...this.#later];
    this.#bytes = pieces.length === 1 ? bytes : Buffer.concat(pieces);
    this.#dropped += this.#at;
    this.#at = 0;
    this.#later = [];
  }

  /** The number of bytes up to the end of the value that `next` has just returned. */
  get offset(): number {
    return this.#dropped + this.#at;
  }

  /** The next value; undefined if it has not arrived whole. Throws ProtocolError if the bytes are no RESP. */
  next(): RespValue | undefined {
    while (this.#missing <= 0) {
      const bytes = this.#bytes;
      const start = this.#at;
      const type = bytes[start];
      if (type === undefined) return undefined;
      if (!'+-:$*'.includes(String.fromCharCode(type))) throw notResp(start);
      let end = start;
      while (end < bytes.length && bytes[end] !== LF) end++;
      if (end === bytes.length && end - start > LINE_BYTES_MAX) throw notResp(start);
      if (end === bytes.length) return undefined;
      let value = this.#readLine(type, start + 1, bytes[end - 1] === CR ? end - 1 : end, end + 1);
      for (let top = this.#open.at(-1); value !== undefined; top = this.#open.at(-1)) {
        if (top === undefined) return value;
        value = top.items.push(value) === top.length ? this.#open.pop()?.items : undefined;
      }
    }
    return undefined;
  }

  /** Undefined if it opens an array, or its string has not arrived. */
  #readLine(type: number, start: number, end: number, next: number): RespValue | undefined {
    const bytes = this.#bytes;
    if (type === 0x2b || type === 0x2d) {
      this.#at = next;
      const text = bytes.toString('utf8', start, end);
      return type === 0x2b ? { status: text } : { error: text };
    }
    const number = integerAt(bytes, start, end);
    const after = type === 0x24 && number >= 0 ? next + number + 2 : next;
    this.#missing = after - bytes.length;
    if (this.#missing > 0) return undefined;
    this.#at = after;
    if (type === 0x3a) return Number.isSafeInteger(number) ? number : BigInt(bytes.toString('latin1', start, end));
    if (number < 0) return null;
    if (type === 0x24) return bytes.subarray(next, next + number);
    if (number === 0) return [];
    this.#open.push({ items: [], length: number });
    return undefined;
  }
}

function integerAt(bytes: Uint8Array, start: number, end: number): number {
  const isNegative = bytes[start] === 0x2d;
  if (end === start + Number(isNegative)) throw notResp(start);
  let number = 0;
  for (let at = isNegative ? start + 1 : start; at < end; at++) {
    const digit = (bytes[at] as number) - 0x30;
    if (digit < 0 || digit > 9) throw notResp(start);
    number = 10 * number + digit;
  }
  return isNegative ? -number : number;
}

function notResp(offset: number): ProtocolError {
  return new ProtocolError('bad-request', offset, 'it does not speak the protocol of Redis');
}

/** Where the value that `readPlain` has last returned ends. */
let plainEnd = 0;

/** Reads `OK`, a short number, a string or nil, or an array of those; undefined for anything else. Hot path. */
function readPlain(bytes: Uint8Array, start: number, end: number, mayBeArray: boolean): RespValue | undefined {
  const type = bytes[start];
  let lineEnd = start;
  while (lineEnd < start + SHORT_LINE_BYTES && bytes[lineEnd] !== CR) lineEnd++;
  const isOk = type === STATUS && lineEnd === start + 3 && bytes[start + 1] === O && bytes[start + 2] === K;
  const isKnown = isOk || type === INTEGER || type === STRING || (type === ARRAY && mayBeArray);
  if (!isKnown || lineEnd + 2 > end || bytes[lineEnd] !== CR || bytes[lineEnd + 1] !== LF) return undefined;
  plainEnd = lineEnd + 2;
  if (isOk) return { status: 'OK' };
  const number = integerAt(bytes, start + 1, lineEnd);
  if (type === INTEGER) return number;
  if (number < 0) return null;
  if (type === STRING) {
    plainEnd += number + 2;
    const { buffer, byteOffset } = bytes;
    return plainEnd > end ? undefined : Buffer.from(buffer, byteOffset + lineEnd + 2, number);
  }
  const items: RespValue[] = [];
  while (items.length < number) {
    const item = readPlain(bytes, plainEnd, end, false);
    if (item === undefined) return undefined;
    items.push(item);
  }
  return items;
}

/** Reads one whole RESP2 reply. Its strings share memory with `bytes`. Throws ProtocolError. Hot path. */
export function decodeResp(bytes: Uint8Array): RespValue {
  return decodeRespAt(bytes, 0, bytes.length);
}

/** The same for the reply in `bytes[start, end)`. */
export function decodeRespAt(whole: Uint8Array, start: number, end: number): RespValue {
  const plain = readPlain(whole, start, end, true);
  if (plain !== undefined && plainEnd === end) return plain;
  const bytes = whole.subarray(start, end);
  const parser = new RespParser();
  parser.push(bytes);
  const value = parser.next();
  if (value === undefined || parser.offset !== bytes.length)
    throw new ProtocolError('bad-request', parser.offset, 'a RESP reply is malformed');
  return value;
}
