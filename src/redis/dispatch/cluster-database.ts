import {
  byteText,
  type ChangeReply,
  type CommandsReply,
  FRAME_BYTES_FLOOR,
  KEY_BYTES_HARD_MAX,
  type KeyChange,
  type Message,
  PARTITIONS_MAX,
  type ScanPlace,
  type ScanReply,
  textBytes,
} from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import { DATABASE_PREFIX_BYTES, isAtomicDatabase } from '../../model/database-prefix.js';
import type { Words } from '../commands/core/arguments.js';
import type { BySha, Database, Executed, KeyPage } from '../commands/core/command-context.js';
import { databaseOfKey, ROOT_KEY } from '../commands/core/database-prefix.js';
import { EncodedReply, ErrorAfterWrite, plainReply, RedisError } from '../commands/core/reply.js';

const NO_BYTES = new Uint8Array(0);
const [ERROR_MARK] = Buffer.from('-');
/** The number of scan positions per partition. A SCAN cursor is `partition * POSITIONS_PER_PARTITION + position`. */
const POSITIONS_PER_PARTITION: number = 2 ** 32;

/**
 * Base class of the node's and the client's `Database`. Implements scans, and the key prefixes of numbered databases.
 */
export abstract class ClusterDatabase implements Database {
  /** Every node takes this much from a client, beside the longest key. */
  readonly commandBytesMax: number = FRAME_BYTES_FLOOR / 4;

  abstract get(key: string, mayBeStale?: boolean): Promise<KeyContent>;
  abstract has(key: string, mayBeStale?: boolean): Promise<boolean>;
  abstract fence(key: string): void;
  abstract set(key: string, value: Uint8Array, expiresAtMs: number, isAbsolute?: boolean): Promise<void>;
  abstract delete(key: string): Promise<void>;
  abstract change(key: string, change: KeyChange): Promise<ChangeReply>;
  abstract publish(message: Message): number | Promise<number>;
  abstract pause(ms?: number): Promise<void>;

  /** The prefix of the selected database; empty for database 0. Undefined selects the keys of all databases. */
  protected abstract get prefix(): Uint8Array | undefined;
  /** Fetches one page of keys from the cluster, as they are stored: with their database prefixes. */
  protected abstract storedPage(place: ScanPlace, prefix: Uint8Array): Promise<ScanReply>;
  protected abstract sendCommands(
    key: string,
    commands: readonly Words[],
    isWrite: boolean,
    bySha?: BySha,
  ): Promise<CommandsReply>;

  peek<Answer>(key: string, ask: (content: KeyContent) => Answer, mayBeStale?: boolean): Promise<Answer> {
    return this.get(key, mayBeStale).then(ask);
  }

  hasLongValue(_key: string): boolean {
    return false;
  }

  async execute(key: string, commands: readonly Words[], isWrite: boolean, bySha?: BySha): Promise<Executed> {
    const { prefix = NO_BYTES } = this;
    const isAtomic = prefix.length !== 0 && isAtomicDatabase(prefix[DATABASE_PREFIX_BYTES - 1]);
    const { applied, replies, messages } = await this.sendCommands(isAtomic ? ROOT_KEY : key, commands, isWrite, bySha);
    const encoded = replies.map((reply) => new EncodedReply(reply));
    const hasFailedAfterWrite = applied && replies.length === 1 && replies[0][0] === ERROR_MARK;
    return {
      replies: hasFailedAfterWrite ? [new ErrorAfterWrite((plainReply(encoded[0]) as RedisError).message)] : encoded,
      messages,
    };
  }

  async scan(cursor: number, prefix: string): Promise<KeyPage> {
    const first = {
      partition: Math.floor(cursor / POSITIONS_PER_PARTITION),
      position: cursor % POSITIONS_PER_PARTITION,
      after: NO_BYTES,
    };
    if (first.partition >= PARTITIONS_MAX) throw new RedisError('ERR invalid cursor');
    const stored: Uint8Array[] = [];
    let next: ScanPlace | undefined = first;
    // A cursor cannot hold a key, so read pages until the position advances.
    while (next !== undefined && cursorOf(next) === cursor) {
      const page: ScanReply = await this.#fetchKeyPage(next, prefix);
      stored.push(...page.keys);
      next = page.next;
    }
    // The next page repeats the keys at its start position: only this page's last key, unless hashes collide.
    if (next !== undefined && Buffer.compare(stored.at(-1) ?? NO_BYTES, next.after) === 0) stored.pop();
    return { keys: this.#stripDatabasePrefix(stored), next: next === undefined ? 0 : cursorOf(next) };
  }

  async *pages(prefix: string): AsyncGenerator<readonly string[]> {
    let next: ScanPlace | undefined = { partition: 0, position: 0, after: NO_BYTES };
    while (next !== undefined) {
      const page: ScanReply = await this.#fetchKeyPage(next, prefix);
      yield this.#stripDatabasePrefix(page.keys);
      next = page.next;
    }
  }

  /** Adds the database prefix to a key. */
  protected withDatabasePrefix(key: string): Uint8Array {
    const { prefix = NO_BYTES } = this;
    return textBytes(prefix.length === 0 ? key : byteText(prefix) + key);
  }

  async #fetchKeyPage(place: ScanPlace, prefix: string): Promise<ScanReply> {
    const stored = this.withDatabasePrefix(prefix);
    return stored.length > KEY_BYTES_HARD_MAX ? { keys: [], next: undefined } : this.storedPage(place, stored);
  }

  /** Strips the database prefix. Database 0 has none, so its scan must filter out the keys of other databases. */
  #stripDatabasePrefix(stored: readonly Uint8Array[]): readonly string[] {
    const { prefix } = this;
    const own = prefix?.length === 0 ? stored.filter((key) => databaseOfKey(key).database === 0) : stored;
    return own.map((key) => byteText(key.subarray(prefix?.length)));
  }
}

function cursorOf({ partition, position }: ScanPlace): number {
  return partition * POSITIONS_PER_PARTITION + position;
}
