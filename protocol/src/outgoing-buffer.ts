import { copyBytes } from './bytes.js';
import { FRAME_HEADER_BYTES, type FrameHeader, writeFrameHeader } from './frame.js';
import { spareBuffers } from './spare-buffers.js';

/** Initial size of an output buffer. It fits a handshake, and ten thousand idle connections take only 10 MB. */
export const OUTGOING_START_BYTES = 1024;
/** Output buffers up to this size never shrink. It fits the replies to a full pipeline, 64 × 1 KiB. */
const NEVER_SHRUNK_BUFFER_BYTES_MAX = 65_536;
/** An output buffer above this size is returned to the shared buffer pool right after it is flushed. */
const BUFFER_KEPT_AFTER_FLUSH_BYTES_MAX = 1_048_576;
/** A grown buffer is released after this many consecutive flushes that used less than a quarter of it. */
const SMALL_FLUSHES_BEFORE_SHRINK = 16;
/** Strings up to this length are encoded by a JavaScript loop, which is faster than a native call (about 50 ns). */
const SHORT_TEXT_LENGTH_MAX = 14;
/** For strings above this length the exact UTF-8 size is computed; shorter ones reserve three bytes per character. */
const EXACT_UTF8_SIZING_THRESHOLD = 1024;

/** What `flushTo` needs of a connection; see the transport port's `Connection.write`. */
export interface ByteSink {
  write(bytes: Uint8Array, start: number, end: number, onLeft?: () => void): boolean;
}

/**
 * Collects outgoing frames, so that they leave in one write. `reserve` and the append methods may replace `bytes` and
 * `view`, so read those afterwards. `writeStamp(out.view, out.reserve(12), …)` is a bug, because it reads `view` first.
 *
 * @example
 * const at = out.reserve(FRAME_HEADER_BYTES);
 * writeFrameHeader(out.view, at, 0, Opcode.ping, 0, 1, 0, counter, epoch);
 * flushTo(out, connection);
 */
export class OutgoingBuffer {
  bytes: Uint8Array;
  view: DataView;
  /** Bytes written so far. Lowering it discards the last ones. */
  end = 0;
  #bufferForText: Buffer | undefined;
  #smallFlushesInARow = 0;

  constructor() {
    this.bytes = new Uint8Array(OUTGOING_START_BYTES);
    this.view = new DataView(this.bytes.buffer);
  }

  /** Adds `length` uninitialised bytes, which the caller must all write; returns their offset. Hot path. */
  reserve(length: number): number {
    const at = this.end;
    const end = at + length;
    if (end > this.bytes.length) this.grow(end);
    this.end = end;
    return at;
  }

  /** Appends a copy of `source`. */
  append(source: Uint8Array): void {
    const at = this.reserve(source.length);
    this.bytes.set(source, at);
  }

  /** Appends `source[start, start + length)`; `sourceView` covers the same memory. Hot path. */
  appendRange(source: Uint8Array, sourceView: DataView, start: number, length: number): void {
    const at = this.reserve(length);
    copyBytes(this.bytes, this.view, at, source, sourceView, start, length);
  }

  /** Appends `text` as UTF-8 (a lone surrogate becomes U+FFFD) and returns how many bytes that took. Hot path. */
  appendText(text: string): number {
    const length = text.length;
    const at = this.end;
    if (length <= SHORT_TEXT_LENGTH_MAX) {
      this.reserve(length);
      const bytes = this.bytes;
      let index = 0;
      for (; index < length; index++) {
        const code = text.charCodeAt(index);
        if (code > 127) break;
        bytes[at + index] = code;
      }
      if (index === length) return length;
      this.end = at;
    }
    const maxBytes = length > EXACT_UTF8_SIZING_THRESHOLD ? Buffer.byteLength(text) : length * 3;
    this.reserve(maxBytes);
    this.#bufferForText ??= Buffer.from(this.bytes.buffer);
    const written = this.#bufferForText.write(text, at, maxBytes, 'utf8');
    this.end = at + written;
    return written;
  }

  /** Discards the content and keeps the buffer. */
  clear(): void {
    this.end = 0;
  }

  /** Switches to a fresh buffer, for when the connection still refers to the current one. */
  replace(): void {
    const bytes = spareBuffers.take(
      Math.min(this.bytes.length, NEVER_SHRUNK_BUFFER_BYTES_MAX),
      NEVER_SHRUNK_BUFFER_BYTES_MAX,
    );
    this.switchTo(bytes, new DataView(bytes.buffer));
  }

  protected switchTo(bytes: Uint8Array, view: DataView): void {
    this.bytes = bytes;
    this.view = view;
    this.#bufferForText = undefined;
    this.#smallFlushesInARow = 0;
    this.end = 0;
  }

  /** Discards the content, and releases a large buffer that is no longer needed. */
  clearAndShrink(): void {
    const capacity = this.bytes.length;
    if (capacity > NEVER_SHRUNK_BUFFER_BYTES_MAX) {
      if (this.end > capacity / 4 && capacity <= BUFFER_KEPT_AFTER_FLUSH_BYTES_MAX) this.#smallFlushesInARow = 0;
      else if (
        capacity > BUFFER_KEPT_AFTER_FLUSH_BYTES_MAX ||
        ++this.#smallFlushesInARow > SMALL_FLUSHES_BEFORE_SHRINK
      ) {
        const { bytes } = this;
        this.replace();
        spareBuffers.give(bytes);
      }
    }
    this.end = 0;
  }

  protected grow(needed: number): void {
    let capacity = Math.max(this.bytes.length * 2, OUTGOING_START_BYTES);
    while (capacity < needed) capacity *= 2;
    const bytes = spareBuffers.take(capacity, Number.POSITIVE_INFINITY);
    bytes.set(this.bytes.subarray(0, this.end));
    spareBuffers.give(this.bytes);
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer);
    this.#bufferForText = undefined;
  }
}

/**
 * Writes all of `out` to the connection and empties it. Returns false if the connection still refers to the bytes, in
 * which case `out` switches to a fresh buffer.
 */
export function flushTo(out: OutgoingBuffer, connection: ByteSink): boolean {
  if (out.end === 0) return true;
  const { bytes, end } = out;
  const taken =
    end < NEVER_SHRUNK_BUFFER_BYTES_MAX ? connection.write(bytes, 0, end) : writeLargeBuffer(bytes, end, connection);
  if (taken) out.clearAndShrink();
  else out.replace();
  return taken;
}

/** Writes a large buffer. If the connection retains it, it goes to `spareBuffers` once its bytes are sent. */
function writeLargeBuffer(bytes: Uint8Array, end: number, connection: ByteSink): boolean {
  let isKept = false;
  isKept = !connection.write(bytes, 0, end, () => {
    if (isKept) spareBuffers.give(bytes);
  });
  return !isKept;
}

/** Keys and values are bytes; a string is sent as UTF-8. */
export type WireBytes = Uint8Array | string;

/** Appends `source` (a string as UTF-8) and returns how many bytes that took. Hot path. */
export function appendWireBytes(out: OutgoingBuffer, source: WireBytes): number {
  if (typeof source === 'string') return out.appendText(source);
  out.append(source);
  return source.length;
}

/** Appends a whole frame. Its body is already encoded, or is a function that appends it. */
export function writeFrame(
  out: OutgoingBuffer,
  header: FrameHeader,
  body?: Uint8Array | ((out: OutgoingBuffer) => void),
): void {
  const at = out.reserve(FRAME_HEADER_BYTES);
  if (typeof body === 'function') body(out);
  else if (body !== undefined) out.append(body);
  finishFrame(out, at, header);
}

/** Writes the header of the frame that begins at `at` and ends at `out.end`. Hot path. */
export function finishFrame(out: OutgoingBuffer, at: number, header: FrameHeader): void {
  const { opcode, flags, correlation, deadlineMs, counter, epoch } = header;
  const bodyBytes = out.end - at - FRAME_HEADER_BYTES;
  writeFrameHeader(out.view, at, bodyBytes, opcode, flags, correlation, deadlineMs, counter, epoch);
}

/** Returns what `append` writes, in an array of its own. */
export function encodeWith<Message>(
  append: (out: OutgoingBuffer, message: Message) => void,
  message: Message,
): Uint8Array {
  const out = new OutgoingBuffer();
  append(out, message);
  return out.bytes.slice(0, out.end);
}
