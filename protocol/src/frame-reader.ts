import { ProtocolError } from './errors.js';
import { FRAME_HEADER_BYTES, FRAME_LENGTH_OVERHEAD, PROTOCOL_VERSION } from './frame.js';
import { spareBuffers } from './spare-buffers.js';

/** Lamport counters stay below 2^53, so their high word stays below 2^21. */
const LAMPORT_COUNTER_HIGH_WORD_LIMIT = 2 ** 21;
/** The reader keeps its buffer for partial frames up to this size, and releases a larger one after its frame. */
const RETAINED_BUFFER_BYTES_MAX = 4096;
const INITIAL_BUFFER_BYTES = 256;

const EMPTY_BYTES = new Uint8Array(0);
const EMPTY_VIEW = new DataView(EMPTY_BYTES.buffer);

export interface FrameReaderOptions {
  /** Longest accepted frame, including the length field. */
  readonly maxFrameBytes: number;
  /**
   * Called with each complete frame, `bytes[start, end)`, which is valid during this call only. `view` covers the same
   * memory. The handler may call `stop` or `setMaxFrameBytes`.
   */
  readonly onFrame: (bytes: Uint8Array, view: DataView, start: number, end: number) => void;
  /**
   * Called for a frame longer than `maxFrameBytes`; its header at `start` is valid during this call only. The body is
   * skipped as it arrives, so that the sender can get an error and the connection survives. Without this handler, or
   * above `skipFrameBytesMax`, such a frame is a ProtocolError.
   */
  readonly onFrameTooLarge?: ((view: DataView, start: number, frameBytes: number) => void) | undefined;
  /**
   * Look-ahead hook: sees the received bytes before their frames go to `onFrame`, so that several requests can be
   * prepared as a batch. Returns the offset up to which it has looked (at least `start`), and is called again from
   * there.
   */
  readonly onAhead?: ((bytes: Uint8Array, view: DataView, start: number, end: number) => number) | undefined;
  /** Longest oversized frame, in bytes, that is skipped instead of failing the connection. Default: none is skipped. */
  readonly skipFrameBytesMax?: number | undefined;
}

/**
 * Splits a byte stream into frames. Complete frames are delivered in place, without copying. A partial frame at the end
 * of a chunk is kept, and later moved into the headroom that the transport leaves before the next chunk. If it does not
 * fit there, or needs more chunks, it is collected in a buffer that grows only as bytes arrive: a peer that announces
 * 8 MiB and sends 1 KiB holds 2 KiB. Large buffers are reused (`SpareBuffers`).
 * Hot path: `bench -- speed` and `bench -- client` watch it.
 */
export class FrameReader {
  readonly #onFrame: FrameReaderOptions['onFrame'];
  readonly #onFrameTooLarge: FrameReaderOptions['onFrameTooLarge'];
  readonly #onAhead: FrameReaderOptions['onAhead'];
  readonly #skipFrameBytesMax: number;
  #maxFrameBytes: number;
  #stopped = false;
  /** The beginning of a frame whose rest has not arrived: the first `#partialBytes` bytes of `#partial`. */
  #partial: Uint8Array = EMPTY_BYTES;
  #partialView: DataView = EMPTY_VIEW;
  #partialBytes = 0;
  /** Remaining bytes of the oversized frame that is being skipped. */
  #skipBytes = 0;
  #incompleteFrameBytesTotal = 0;

  constructor(options: FrameReaderOptions) {
    this.#onFrame = options.onFrame;
    this.#onFrameTooLarge = options.onFrameTooLarge;
    this.#onAhead = options.onAhead;
    this.#skipFrameBytesMax = options.skipFrameBytesMax ?? 0;
    this.#maxFrameBytes = options.maxFrameBytes;
  }

  /** Changes the frame size limit from the next frame on, as when the handshake ends. May be called from `onFrame`. */
  setMaxFrameBytes(maxFrameBytes: number): void {
    this.#maxFrameBytes = maxFrameBytes;
  }

  /** Delivers no more frames and releases the buffer. Call it when the connection closes. */
  stop(): void {
    this.#stopped = true;
    this.#skipBytes = 0;
    this.#releasePartialBuffer();
  }

  /** Whether a frame is partly received. A peer that stalls in this state should be disconnected. */
  get midFrame(): boolean {
    return this.#partialBytes > 0 || this.#skipBytes > 0;
  }

  /** Total bytes received as parts of incomplete frames. It stops growing when a peer stalls within a frame. */
  get cutBytes(): number {
    return this.#incompleteFrameBytesTotal;
  }

  /** How much of a partial frame has arrived. */
  get partialBytes(): number {
    return this.#partialBytes;
  }

  /** The whole length of that frame; 0 until it is known. */
  get partialFrameBytes(): number {
    return this.#partialBytes < 4 ? 0 : this.#partialView.getUint32(0, true) + 4;
  }

  /** Bytes of memory held for a partial frame. */
  get heldBytes(): number {
    return this.#partial.length;
  }

  /**
   * Consumes `bytes[start, end)` and may overwrite `bytes[0, start)`. For a malformed frame it stops the reader and
   * throws ProtocolError (`frame-too-large`, `bad-request`, `unsupported-version`).
   */
  push(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (this.#stopped) return;
    let at = start;
    if (this.#skipBytes > 0) at = this.#skipOversizedBytes(at, end);
    if (this.#partialBytes > 0) at = this.#resumePartialFrame(bytes, at, end);
    let ahead = this.#onAhead === undefined ? end : at;
    while (end - at >= FRAME_HEADER_BYTES && !this.#stopped) {
      if (at >= ahead && this.#onAhead !== undefined) ahead = this.#onAhead(bytes, view, at, end);
      const length = view.getUint32(at, true) + 4;
      if (!this.#isValidHeader(view, at, length)) {
        if (this.#validateHeaderOrSkipOversized(view, at, FRAME_HEADER_BYTES)) {
          at = this.#skipOversizedBytes(at, end);
          continue;
        }
      }
      const next = at + length;
      if (next > end) break;
      this.#onFrame(bytes, view, at, next);
      at = next;
    }
    if (at < end && !this.#stopped) {
      this.#validateHeaderOrSkipOversized(view, at, end - at);
      this.#bufferPartialFrame(bytes, at, end, end - at < 4 ? 0 : view.getUint32(at, true) + 4);
    }
  }

  /** Fast check of a complete header; `#validateHeaderOrSkipOversized` handles the failures. */
  #isValidHeader(view: DataView, at: number, length: number): boolean {
    return (
      length >= FRAME_HEADER_BYTES &&
      length <= this.#maxFrameBytes &&
      view.getUint8(at + 4) === PROTOCOL_VERSION &&
      view.getUint32(at + 20, true) < LAMPORT_COUNTER_HIGH_WORD_LIMIT
    );
  }

  /**
   * Validates the received part of a frame header, and throws if it is invalid. Returns true if the header is complete
   * and announces an oversized frame, which the reader then skips.
   */
  #validateHeaderOrSkipOversized(view: DataView, at: number, available: number): boolean {
    if (available < 4) return false;
    const length = view.getUint32(at, true) + 4;
    if (length < FRAME_HEADER_BYTES) {
      this.#fail('bad-request', at, `frame length ${length - 4} is below the least, ${FRAME_LENGTH_OVERHEAD}`);
    }
    const tooLarge = length > this.#maxFrameBytes;
    if (tooLarge && (this.#onFrameTooLarge === undefined || length > this.#skipFrameBytesMax)) {
      this.#fail('frame-too-large', at, `frame of ${length} bytes, at most ${this.#maxFrameBytes} are accepted`);
    }
    if (available >= 5 && view.getUint8(at + 4) !== PROTOCOL_VERSION) {
      const version = view.getUint8(at + 4);
      this.#fail('unsupported-version', at + 4, `frame of protocol version ${version}, this is ${PROTOCOL_VERSION}`);
    }
    if (available < FRAME_HEADER_BYTES) return false;
    if (view.getUint32(at + 20, true) >= LAMPORT_COUNTER_HIGH_WORD_LIMIT) {
      this.#fail('bad-request', at + 16, 'Lamport counter of 2^53 or more');
    }
    if (!tooLarge) return false;
    this.#skipBytes = length;
    this.#onFrameTooLarge?.(view, at, length);
    return true;
  }

  #fail(code: ProtocolError['code'], at: number, message: string): never {
    this.stop();
    throw new ProtocolError(code, at, message);
  }

  #skipOversizedBytes(at: number, end: number): number {
    const skipped = Math.min(this.#skipBytes, end - at);
    this.#skipBytes -= skipped;
    this.#incompleteFrameBytesTotal += skipped;
    return at + skipped;
  }

  /** Keeps the partial frame `bytes[at, end)`. `frameBytes` is its full length, or 0 if that is not known yet. */
  #bufferPartialFrame(bytes: Uint8Array, at: number, end: number, frameBytes: number): void {
    const count = end - at;
    if (this.#partial.length < count) this.#growPartialBuffer(Math.max(count, INITIAL_BUFFER_BYTES), frameBytes);
    this.#partial.set(bytes.subarray(at, end), 0);
    this.#partialBytes = count;
    this.#incompleteFrameBytesTotal += count;
  }

  /**
   * Joins the buffered partial frame with a new chunk. Returns the offset in the chunk at which parsing continues,
   * which is before `at` if the partial frame was copied in front of the chunk.
   */
  #resumePartialFrame(bytes: Uint8Array, at: number, end: number): number {
    const held = this.#partialBytes;
    const length = held >= 4 ? this.#partialView.getUint32(0, true) + 4 : 0;
    if (held <= at && length <= held + (end - at)) {
      bytes.set(this.#partial.subarray(0, held), at - held);
      this.#partialBytes = 0;
      if (this.#partial.length > RETAINED_BUFFER_BYTES_MAX) {
        spareBuffers.give(this.#partial);
        this.#releasePartialBuffer();
      }
      return at - held;
    }
    return this.#continuePartialFrame(bytes, at, end);
  }

  /**
   * Appends `bytes[at, end)` to the buffered partial frame and delivers it once complete. Returns the offset of the
   * first byte that was not consumed.
   */
  #continuePartialFrame(bytes: Uint8Array, at: number, end: number): number {
    let from = at;
    if (this.#partialBytes < FRAME_HEADER_BYTES) {
      from = this.#fillPartialFrame(bytes, from, end, FRAME_HEADER_BYTES);
      if (this.#validateHeaderOrSkipOversized(this.#partialView, 0, this.#partialBytes)) {
        this.#skipBytes -= this.#partialBytes;
        this.#partialBytes = 0;
        return this.#skipOversizedBytes(from, end);
      }
      if (this.#partialBytes < FRAME_HEADER_BYTES) return from;
    }
    const length = this.#partialView.getUint32(0, true) + 4;
    from = this.#fillPartialFrame(bytes, from, end, length);
    if (this.#partialBytes < length) return from;
    const frame = this.#partial;
    const frameView = this.#partialView;
    this.#partialBytes = 0;
    if (frame.length > RETAINED_BUFFER_BYTES_MAX) this.#releasePartialBuffer();
    this.#onFrame(frame, frameView, 0, length);
    if (frame.length > RETAINED_BUFFER_BYTES_MAX) spareBuffers.give(frame);
    return from;
  }

  /** Appends received bytes to the buffered partial frame until it has `target` bytes or the input ends. */
  #fillPartialFrame(bytes: Uint8Array, from: number, end: number, target: number): number {
    const count = Math.min(target - this.#partialBytes, end - from);
    const needed = this.#partialBytes + count;
    if (needed > this.#partial.length) {
      // Doubling keeps fresh memory below twice what arrived; no more than the whole frame is ever needed.
      this.#growPartialBuffer(Math.max(needed, Math.min(target, this.#partialBytes * 2)), target);
    }
    this.#partial.set(bytes.subarray(from, from + count), this.#partialBytes);
    this.#partialBytes = needed;
    this.#incompleteFrameBytesTotal += count;
    return from + count;
  }

  #growPartialBuffer(capacity: number, frameBytes: number): void {
    const partial = spareBuffers.take(capacity, 2 * frameBytes);
    partial.set(this.#partial.subarray(0, this.#partialBytes));
    spareBuffers.give(this.#partial);
    this.#partial = partial;
    this.#partialView = new DataView(partial.buffer);
  }

  #releasePartialBuffer(): void {
    this.#partial = EMPTY_BYTES;
    this.#partialView = EMPTY_VIEW;
    this.#partialBytes = 0;
  }
}
