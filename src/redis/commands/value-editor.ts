import { ownCopy } from '@memdb/protocol';
import { RedisError, type Reply } from './reply.js';
import { STRING_BYTES_MAX, STRING_TOO_LONG } from './strings.js';

/** A copy is over-allocated by this factor, for later appends. */
const BUFFER_GROWTH_FACTOR = 1.25;
/** A reply up to this size is copied, so that the value can still be edited in place. */
const COPIED_REPLY_BYTES_MAX = 4096;

/** Writes into a value. It copies the value once, and then changes that copy in place while nothing else refers to it. */
export class ValueEditor {
  /** Total bytes that were copied so far to make values writable. */
  copiedBytes = 0;
  #own: Uint8Array | undefined;

  /** Returns `value` with `part` at the offset `at`. A gap before that is filled with zero bytes. Throws RedisError. */
  write(value: Uint8Array, at: number, part: Uint8Array): Uint8Array {
    const length = Math.max(value.length, at + part.length);
    if (length > STRING_BYTES_MAX) throw new RedisError(STRING_TOO_LONG);
    let own = this.#own;
    if (own?.buffer !== value.buffer || own.length < length) {
      own = new Uint8Array(Math.ceil(length * BUFFER_GROWTH_FACTOR));
      own.set(value);
      this.#own = own;
      this.copiedBytes += length;
    }
    own.set(part, at);
    return own.subarray(0, length);
  }

  /**
   * Returns a reply that later in-place writes cannot change: a short one is copied, and for a long one the next write
   * copies the value.
   */
  protectReplyFromEdits(reply: Reply): Reply {
    if (!(reply instanceof Uint8Array) || reply.buffer !== this.#own?.buffer) return reply;
    if (reply.length <= COPIED_REPLY_BYTES_MAX) return ownCopy(reply, 0, reply.length);
    this.markShared();
    return reply;
  }

  /** Marks the value as shared, so that the next write copies it. */
  markShared(): void {
    this.#own = undefined;
  }
}
