import { OK, RedisError, type Reply } from '../commands/reply.js';
import { replyValueBytes } from '../commands/reply-size.js';

/** The bit that marks a correlation id as belonging to one key of an MGET or MSET, rather than to a whole command. */
const PER_KEY_REPLY_BIT: number = 2 ** 30;

interface PendingMultiKeyReply {
  /** The sequence number of the MGET or MSET on its connection, which decides the order of replies. */
  readonly number: number;
  readonly first: number;
  readonly parts: Reply[];
  missing: number;
}

/** MGET and MSET run as one GET or SET for each key. This gathers their replies, which come in any order. */
export class GatheredReplies {
  readonly #byPart: Map<number, PendingMultiKeyReply> = new Map();
  readonly #onComplete: (number: number, reply: Reply) => void;
  #next = 0;
  /** Bytes of values that are buffered for incomplete replies. */
  bytes = 0;

  constructor(onComplete: (number: number, reply: Reply) => void) {
    this.#onComplete = onComplete;
  }

  static isPerKeyReply(correlation: number): boolean {
    return correlation >= PER_KEY_REPLY_BIT;
  }

  /**
   * Starts to collect `count` per-key replies for the command with sequence number `number`. Returns the first key's
   * correlation id; the other keys use the following ids.
   */
  begin(number: number, count: number): number {
    if (this.#next >= PER_KEY_REPLY_BIT) this.#next = 0;
    const first = PER_KEY_REPLY_BIT + this.#next;
    this.#next += count;
    const gathering = { number, first, parts: new Array<Reply>(count), missing: count };
    for (let part = 0; part < count; part++) this.#byPart.set(first + part, gathering);
    return first;
  }

  addKeyReply(correlation: number, reply: Reply): void {
    const gathering = this.#byPart.get(correlation);
    if (gathering === undefined) return;
    this.#byPart.delete(correlation);
    const { number, first, parts } = gathering;
    parts[correlation - first] = reply;
    this.bytes += replyValueBytes(reply);
    if (--gathering.missing !== 0) return;
    this.bytes -= replyValueBytes(parts);
    this.#onComplete(number, parts.find((part) => part instanceof RedisError) ?? (reply === OK ? OK : parts));
  }
}
