import { KEYS_IN_FLIGHT_MAX } from '../commands/core/key-window.js';
import { OK, RedisError, type Reply } from '../commands/core/reply.js';
import { replyValueBytes } from '../commands/core/reply-size.js';

/** The bit that marks a correlation id as belonging to one key of an MGET or MSET, rather than to a whole command. */
const PER_KEY_REPLY_BIT: number = 2 ** 30;

interface PendingMultiKeyReply {
  /** The sequence number of the MGET or MSET on its connection, which decides the order of replies. */
  readonly number: number;
  readonly count: number;
  /** The values and errors so far, by the index of their key; undefined until there is one. */
  parts: Reply[] | undefined;
  missing: number;
}

/**
 * MGET and MSET run as one GET or SET for each key. This gathers their replies, which come in any order. A correlation
 * id holds the command's slot and the key's index. Hot path.
 */
export class GatheredReplies {
  readonly #slots: (PendingMultiKeyReply | undefined)[] = [];
  readonly #freeSlots: number[] = [];
  readonly #onComplete: (number: number, reply: Reply) => void;
  /** Bytes of values that are buffered for incomplete replies. */
  bytes = 0;

  constructor(onComplete: (number: number, reply: Reply) => void) {
    this.#onComplete = onComplete;
  }

  static isPerKeyReply(correlation: number): boolean {
    return correlation >= PER_KEY_REPLY_BIT;
  }

  /**
   * Starts to collect `count` per-key replies, at most `KEYS_IN_FLIGHT_MAX`, for the command with sequence number
   * `number`. Returns the first key's correlation id; the other keys use the following ids.
   */
  begin(number: number, count: number): number {
    const slot = this.#freeSlots.pop() ?? this.#slots.length;
    this.#slots[slot] = { number, count, parts: undefined, missing: count };
    return PER_KEY_REPLY_BIT + slot * KEYS_IN_FLIGHT_MAX;
  }

  addKeyReply(correlation: number, reply: Reply): void {
    const index = (correlation - PER_KEY_REPLY_BIT) % KEYS_IN_FLIGHT_MAX;
    const slot = (correlation - PER_KEY_REPLY_BIT - index) / KEYS_IN_FLIGHT_MAX;
    const gathering = this.#slots[slot];
    if (gathering === undefined) return;
    if (reply !== OK) {
      gathering.parts ??= new Array<Reply>(gathering.count).fill(null);
      gathering.parts[index] = reply;
      this.bytes += replyValueBytes(reply);
    }
    if (--gathering.missing !== 0) return;
    const { number, parts } = gathering;
    this.#slots[slot] = undefined;
    this.#freeSlots.push(slot);
    if (parts !== undefined) this.bytes -= replyValueBytes(parts);
    this.#onComplete(number, parts?.find((part) => part instanceof RedisError) ?? parts ?? OK);
  }
}
