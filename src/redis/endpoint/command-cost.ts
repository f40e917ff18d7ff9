import { isAtomicDatabase, keyHash, OutgoingBuffer } from '@memdb/protocol';
import type { Store } from '../../storage/store.js';
import type { Command } from '../commands/core/command.js';
import { findCommand } from '../commands/table.js';
import type { ConnectionState } from './connection-state.js';
import type { RespRequest } from './resp-reader.js';

/** The work and memory of a word beside its bytes. Each key of a command may become an operation. */
const WORD_COST = 256;
/** Shorter replies are not worth a look at the command. */
const SHORT_REPLY_BYTES = 2048;
/** Of more keys only the first ones are looked up. */
const LOOKED_UP_KEYS_MAX = 256;
const STORED_KEY = new OutgoingBuffer();

/** Estimates in bytes what the commands of one connection cost its node, with their replies. Hot path. */
export class CommandCost {
  readonly #store: Store;
  /** What the connection's replies have had lately. */
  #replyBytes = 0;
  #answered = 0;
  #sentBytes = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  /** `answered` replies have been made since the connection began, of `bytes` in all. */
  onReplies(answered: number, bytes: number): void {
    if (answered === this.#answered) return;
    this.#replyBytes = Math.max(
      Math.floor((bytes - this.#sentBytes) / (answered - this.#answered)),
      this.#replyBytes >>> 1,
    );
    this.#answered = answered;
    this.#sentBytes = bytes;
  }

  of(request: RespRequest, state: ConnectionState): number {
    const { count, starts, lengths } = request;
    const own = starts[count - 1] + lengths[count - 1] - starts[0] + WORD_COST * count;
    const mayFindLong = this.#store.longestRecordBytes > SHORT_REPLY_BYTES && !isAtomicDatabase(state.database);
    if (!mayFindLong && this.#replyBytes <= SHORT_REPLY_BYTES) return own;
    const command = findCommand(request.word(0));
    if (command?.usesKeys !== true) return own;
    const isPlainRead = mayFindLong && !command.isWrite && command.plain !== undefined;
    return own + ((isPlainRead ? this.#storedBytes(request, command, state.prefix) : 0) || this.#replyBytes);
  }

  /** The size of this node's copies of the command's strings. */
  #storedBytes(
    { bytes, view, count, starts, lengths }: RespRequest,
    { hasOneKey }: Command,
    prefix: Uint8Array,
  ): number {
    const store = this.#store;
    const { hashSeed } = store;
    const keys = Math.min(count - 1, hasOneKey ? 1 : LOOKED_UP_KEYS_MAX);
    const key = STORED_KEY;
    let sum = 0;
    for (let at = 1; at <= keys; at++) {
      key.clearAndShrink();
      key.append(prefix);
      key.appendRange(bytes, view, starts[at], lengths[at]);
      if (store.lookup(keyHash(key.bytes, key.view, 0, key.end, hashSeed), key.view, 0, key.end))
        sum += store.found.valueLength;
    }
    return hasOneKey || sum === 0 ? sum : Math.floor((sum * (count - 1)) / keys);
  }
}
