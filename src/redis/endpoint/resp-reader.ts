import { type OutgoingBuffer, spareBuffers, viewOf } from '@memdb/protocol';
import { REDIS_READ_BYTES } from '../../model/limits.js';
import { inlineWords } from '../commands/core/inline-command.js';
import { wordAt } from '../commands/core/word-at.js';

/** Malformed input, after which the connection must close. The message is the one that Redis uses. */
export class RespError extends Error {}

/** A request with more words is parsed as it arrives. */
const PARSED_AGAIN_WORDS_MAX = 64;
/** More words are decoded or encoded over several turns. */
export const WORDS_PER_TURN_MAX = 32_768;

/** One request, as ranges of `bytes`; the first is the command's name. Reused, so valid only during `onRequest`. */
export class RespRequest {
  bytes: Uint8Array = new Uint8Array(0);
  view: DataView = viewOf(this.bytes);
  count = 0;
  starts: Int32Array = new Int32Array(16);
  lengths: Int32Array = new Int32Array(16);
  /** The first `encodedWords`, as `encodeSome` has left them. */
  encoded: OutgoingBuffer | undefined = undefined;
  encodedWords = 0;

  #decoded: string[] | undefined = undefined;

  /** Hot path. */
  clear(): void {
    if (this.count > WORDS_PER_TURN_MAX) {
      [this.starts, this.lengths] = [new Int32Array(16), new Int32Array(16)];
      this.#decoded = this.encoded = undefined;
      this.encodedWords = 0;
    }
    this.count = 0;
  }

  /** Does a turn's share of the work of `arguments`, and returns whether little is left. */
  decodeSome(): boolean {
    if (this.count <= WORDS_PER_TURN_MAX) return true;
    this.#decoded ??= [];
    const end = Math.min(this.count, this.#decoded.length + WORDS_PER_TURN_MAX);
    for (let at = this.#decoded.length + 1; at < end; at++) this.#decoded.push(this.word(at));
    return end === this.count;
  }

  add(start: number, length: number): void {
    if (this.count === this.starts.length) {
      this.starts = copyWithDoubleCapacity(this.starts);
      this.lengths = copyWithDoubleCapacity(this.lengths);
    }
    this.starts[this.count] = start;
    this.lengths[this.count++] = length;
  }

  /** One word, with a character for each byte. */
  word(index: number): string {
    const start = this.starts[index];
    return wordAt(this.bytes, start, start + this.lengths[index]);
  }

  /** The words after the command's name. */
  arguments(): string[] {
    if (this.#decoded?.length === this.count - 1) return this.#decoded;
    const args = new Array<string>(this.count - 1);
    for (let at = 1; at < this.count; at++) args[at - 1] = this.word(at);
    return args;
  }
}

function copyWithDoubleCapacity(numbers: Int32Array): Int32Array {
  const larger = new Int32Array(2 * numbers.length);
  larger.set(numbers);
  return larger;
}

/** Limits for one request. */
export interface RespLimits {
  readonly argumentsMax: number;
  readonly argumentBytesMax: number;
  readonly requestBytesMax: number;
}

export interface RespReaderOptions {
  readonly limits: () => RespLimits;
  /** Handles a parsed request. If it returns false, `resume` offers the request again, before any later one. */
  readonly onRequest: (request: RespRequest) => boolean;
  /** Sees input before it is parsed, and returns the offset up to which it has looked. */
  readonly onAhead?: (bytes: Uint8Array, view: DataView, start: number, end: number) => number;
}

const [ARRAY, BULK, CR, LF, MINUS, ZERO, SPACE] = Buffer.from('*$\r\n-0 ');
const INLINE_BYTES_MAX = 65_536;
/** Maximum number of digits in a length prefix. */
const DIGITS_MAX = 10;
/** A length of no more digits is read in one pass. */
const USUAL_DIGITS_MAX = 8;
const BUFFER_BYTES_MIN = 4096;
/** Holds what a connection may buffer without a share, and one more read. */
const SHORT_BUFFER_BYTES: number = 2 * REDIS_READ_BYTES;
const INCOMPLETE = -1;
const NO_BYTES = new Uint8Array(0);
const NO_VIEW = viewOf(NO_BYTES);

/**
 * Parses requests of the Redis protocol: arrays of bulk strings, or inline commands. Complete requests are parsed in
 * place. Only the remainder is copied, and parsed again once enough bytes have arrived.
 */
export class RespReader {
  receivedBytes = 0;
  /** What has arrived behind the request that was offered last. */
  #bytesBehind = 0;
  /** How many of the received bytes `onAhead` has looked at. */
  #previewedBytes = 0;
  readonly #options: RespReaderOptions;
  readonly #request: RespRequest = new RespRequest();
  #buffer: Uint8Array = NO_BYTES;
  #view: DataView = NO_VIEW;
  #bufferStart = 0;
  #bufferEnd = 0;
  /** The known minimum size of the incomplete request. Parsing is not retried until this many bytes are buffered. */
  #needed = 0;
  /** Where the request began whose words `#request` has so far. */
  #requestStart = 0;
  /** The size of the incomplete request if its remaining words are like those so far. */
  #expected = 0;
  #isStopped = false;
  #isReading = false;

  constructor(options: RespReaderOptions) {
    this.#options = options;
  }

  /** Buffered bytes: an incomplete request, or requests that were deferred. */
  get bufferedBytes(): number {
    return this.#bufferEnd - this.#bufferStart;
  }

  /** During `onRequest`: the bytes of all requests up to its own end. */
  get parsedBytes(): number {
    return this.receivedBytes - this.#bytesBehind;
  }

  /** About what will be buffered when the incomplete request is whole. */
  get expectedBytes(): number {
    return Math.max(this.bufferedBytes, this.#needed === 0 ? 0 : this.#expected);
  }

  /** Parses newly received bytes. Throws RespError. */
  push(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (this.#isStopped) return;
    this.receivedBytes += end - start;
    if (this.bufferedBytes === 0) {
      const at = this.#parseRequests(bytes, view, start, end);
      this.#append(bytes, at, end);
      return;
    }
    this.#append(bytes, start, end);
    this.resume();
  }

  /** Parses the buffered bytes. Throws RespError. */
  resume(): void {
    if (this.#isReading || this.bufferedBytes === 0 || this.bufferedBytes < this.#needed) return;
    this.#bufferStart = this.#parseRequests(this.#buffer, this.#view, this.#bufferStart, this.#bufferEnd);
    if (this.bufferedBytes === 0 || this.#isStopped) {
      spareBuffers.give(this.#buffer);
      this.#clearBuffer();
    } else if (this.#buffer.length > SHORT_BUFFER_BYTES && this.bufferedBytes <= REDIS_READ_BYTES)
      this.#moveToBufferOf(SHORT_BUFFER_BYTES);
  }

  /** Drops the buffered bytes and ignores all further input. */
  stop(): void {
    this.#isStopped = true;
    this.#clearBuffer();
  }

  #clearBuffer(): void {
    this.#bufferStart = 0;
    this.#bufferEnd = 0;
    if (this.#buffer.length <= BUFFER_BYTES_MIN) return;
    this.#buffer = NO_BYTES;
    this.#view = NO_VIEW;
    this.#forgetRequestBytes();
  }

  /** Otherwise an idle connection would keep the buffer of its last request alive. */
  #forgetRequestBytes(): void {
    if (this.#isReading) return;
    this.#request.bytes = NO_BYTES;
    this.#request.view = NO_VIEW;
  }

  #moveToBufferOf(size: number): void {
    if (size === this.#buffer.length) this.#buffer.copyWithin(0, this.#bufferStart, this.#bufferEnd);
    else {
      const next = spareBuffers.take(size, size > SHORT_BUFFER_BYTES ? 2 * size : size);
      next.set(this.#buffer.subarray(this.#bufferStart, this.#bufferEnd));
      spareBuffers.give(this.#buffer);
      this.#buffer = next;
      this.#view = viewOf(next);
      this.#forgetRequestBytes();
    }
    this.#bufferEnd = this.bufferedBytes;
    this.#bufferStart = 0;
  }

  #append(bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (length === 0 || this.#isStopped) return;
    if (this.#bufferEnd + length > this.#buffer.length) {
      const needed = this.bufferedBytes + length;
      const short = needed > BUFFER_BYTES_MIN ? SHORT_BUFFER_BYTES : BUFFER_BYTES_MIN;
      this.#moveToBufferOf(needed <= short ? short : Math.max(2 * needed, this.#needed + REDIS_READ_BYTES));
    }
    this.#buffer.set(bytes.subarray(start, end), this.#bufferEnd);
    this.#bufferEnd += length;
  }

  /** Delivers the requests in `bytes[start, end)`. Returns the offset of the first one that was not consumed. */
  #parseRequests(bytes: Uint8Array, view: DataView, start: number, end: number): number {
    const request = this.#request;
    this.#isReading = true;
    let at = start;
    try {
      while (at < end && !this.#isStopped) {
        const offset = this.receivedBytes - end;
        if (offset + at >= this.#previewedBytes)
          this.#previewedBytes = offset + (this.#options.onAhead?.(bytes, view, at, end) ?? end);
        request.bytes = bytes;
        request.view = view;
        if (request.count <= PARSED_AGAIN_WORDS_MAX || bytes[at] !== ARRAY) request.clear();
        this.#needed = 0;
        const next = bytes[at] === ARRAY ? this.#readArray(bytes, at, end) : this.#readInlineCommand(bytes, at, end);
        if (next === INCOMPLETE) break;
        this.#bytesBehind = end - next;
        if (request.count !== 0 && !this.#options.onRequest(request)) break;
        request.clear();
        at = next;
      }
    } finally {
      this.#isReading = false;
    }
    return this.#isStopped ? end : at;
  }

  #readArray(bytes: Uint8Array, start: number, end: number): number {
    const { argumentsMax, argumentBytesMax, requestBytesMax } = this.#options.limits();
    const digit = start + 3 < end && bytes[start + 2] === CR ? bytes[start + 1] - ZERO : -1;
    const isShort = digit >= 0 && digit <= 9;
    let at = isShort ? start + 4 : endOfNumber(bytes, start + 1, end);
    if (at === INCOMPLETE) return INCOMPLETE;
    const count = isShort ? digit : parseNumberBeforeCrlf(bytes, start + 1, at);
    if (Number.isNaN(count) || count > argumentsMax) throw new RespError('invalid multibulk length');
    const { count: parsed, starts, lengths } = this.#request;
    if (parsed !== 0) {
      const shift = start - this.#requestStart;
      if (shift !== 0) for (let index = 0; index < parsed; index++) starts[index] += shift;
      at = starts[parsed - 1] + lengths[parsed - 1] + 2;
    }
    this.#requestStart = start;
    for (let index = parsed; index < count; index++) {
      if (at >= end) return INCOMPLETE;
      if (bytes[at] !== BULK) throw new RespError(`expected '$', got '${printableCharacter(bytes[at])}'`);
      const lengthStart = at + 1;
      const last = Math.min(end - 2, lengthStart + USUAL_DIGITS_MAX);
      let length = 0;
      for (at++; at < last && (bytes[at] - ZERO) >>> 0 <= 9; at++) length = 10 * length + bytes[at] - ZERO;
      if (at !== lengthStart && bytes[at] === CR) at += 2;
      else {
        at = endOfNumber(bytes, lengthStart, end);
        if (at === INCOMPLETE) return INCOMPLETE;
        length = parseNumberBeforeCrlf(bytes, lengthStart, at);
      }
      if (!(length >= 0) || length > argumentBytesMax) throw new RespError('invalid bulk length');
      const next = at + length + 2;
      if (next - start > requestBytesMax) throw new RespError('the request is too long');
      if (next > end) {
        this.#needed = next - start;
        this.#expected = Math.min(requestBytesMax, Math.floor((this.#needed * count) / (index + 1)));
        return INCOMPLETE;
      }
      this.#request.add(at, length);
      at = next;
    }
    return at;
  }

  /** Reads an inline command: a line of words, as a person types it. */
  #readInlineCommand(bytes: Uint8Array, start: number, end: number): number {
    const line = bytes.indexOf(LF, start);
    const isWhole = line !== -1 && line < end;
    if ((isWhole ? line : end) - start > INLINE_BYTES_MAX) throw new RespError('too big inline request');
    if (!isWhole) return INCOMPLETE;
    const words = inlineWords(Buffer.from(bytes.subarray(start, line)).toString('latin1'));
    if (words === undefined) throw new RespError('unbalanced quotes in request');
    const request = this.#request;
    request.bytes = Buffer.from(words.join(''), 'latin1');
    request.view = viewOf(request.bytes);
    let at = 0;
    for (const { length } of words) {
      request.add(at, length);
      at += length;
    }
    return line + 1;
  }
}

/** The offset after the CRLF that ends the number at `start`, or `INCOMPLETE`. */
function endOfNumber(bytes: Uint8Array, start: number, end: number): number {
  const last = Math.min(end, start + DIGITS_MAX + 2);
  for (let at = start; at < last; at++) {
    if (bytes[at] !== CR) continue;
    return at + 1 < end ? at + 2 : INCOMPLETE;
  }
  if (last < end) throw new RespError('invalid multibulk length');
  return INCOMPLETE;
}

function parseNumberBeforeCrlf(bytes: Uint8Array, start: number, end: number): number {
  const isNegative = bytes[start] === MINUS;
  let number = 0;
  for (let at = isNegative ? start + 1 : start; at < end - 2; at++) {
    const digit = bytes[at] - ZERO;
    if (digit < 0 || digit > 9) return Number.NaN;
    number = 10 * number + digit;
  }
  return isNegative ? -number : number;
}

function printableCharacter(byte: number): string {
  return byte > SPACE && byte < 127 ? String.fromCharCode(byte) : '?';
}
