import {
  type ChangeReply,
  type CommandsReply,
  type CommandWords,
  KEY_BYTES_HARD_MAX,
  type KeyChange,
  type Message,
  PARTITIONS_MAX,
  type ScanPlace,
  type ScanReply,
} from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import { DATABASE_PREFIX_BYTES, isAtomicDatabase } from '../../model/database-prefix.js';
import { type Database, type KeyPage, publishAfterCommit } from './database.js';
import { databaseOfKey, ROOT_KEY } from './database-prefix.js';
import type { KeyStep } from './key-view.js';
import { EncodedReply, ErrorAfterWrite, plainReply, RedisError, type Reply } from './reply.js';

const NO_BYTES = new Uint8Array(0);
const [ERROR_MARK] = Buffer.from('-');
/** The number of scan positions per partition. A SCAN cursor is `partition * POSITIONS_PER_PARTITION + position`. */
const POSITIONS_PER_PARTITION: number = 2 ** 32;

/**
 * Base class of the node's and the client's `Database`. Implements scans, and the key prefixes of numbered databases.
 */
export abstract class ClusterDatabase implements Database {
  abstract get(key: Uint8Array, mayBeStale?: boolean): Promise<KeyContent>;
  abstract has(key: Uint8Array, mayBeStale?: boolean): Promise<boolean>;
  abstract set(key: Uint8Array, value: Uint8Array, expiresAtMs: number, isAbsolute?: boolean): Promise<void>;
  abstract delete(key: Uint8Array): Promise<void>;
  abstract change(key: Uint8Array, change: KeyChange): Promise<ChangeReply>;
  abstract step<Result>(key: Uint8Array, step: KeyStep<Result>): Promise<Result>;
  abstract publish(message: Message): number | Promise<number>;
  abstract pause(ms?: number): Promise<void>;

  /** The prefix of the selected database; empty for database 0. Undefined selects the keys of all databases. */
  protected abstract get prefix(): Uint8Array | undefined;
  /** Fetches one page of keys from the cluster, as they are stored: with their database prefixes. */
  protected abstract storedPage(place: ScanPlace, prefix: Uint8Array): Promise<ScanReply>;
  protected abstract sendCommands(
    key: Uint8Array,
    commands: readonly CommandWords[],
    isWrite: boolean,
  ): Promise<CommandsReply>;

  async execute(key: Uint8Array, commands: readonly CommandWords[], isWrite: boolean): Promise<readonly Reply[]> {
    const { prefix = NO_BYTES } = this;
    const isAtomic = prefix.length !== 0 && isAtomicDatabase(prefix[DATABASE_PREFIX_BYTES - 1]);
    const { applied, replies, messages } = await this.sendCommands(isAtomic ? ROOT_KEY : key, commands, isWrite);
    if (messages.length !== 0) await publishAfterCommit(this, messages);
    const encoded = replies.map((reply) => new EncodedReply(reply));
    const hasFailedAfterWrite = applied && replies.length === 1 && replies[0][0] === ERROR_MARK;
    return hasFailedAfterWrite ? [new ErrorAfterWrite((plainReply(encoded[0]) as RedisError).message)] : encoded;
  }

  async scan(cursor: number, prefix: Uint8Array): Promise<KeyPage> {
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

  async *pages(prefix: Uint8Array): AsyncGenerator<readonly Uint8Array[]> {
    let next: ScanPlace | undefined = { partition: 0, position: 0, after: NO_BYTES };
    while (next !== undefined) {
      const page: ScanReply = await this.#fetchKeyPage(next, prefix);
      yield this.#stripDatabasePrefix(page.keys);
      next = page.next;
    }
  }

  /** Adds the database prefix to a key. */
  protected withDatabasePrefix(key: Uint8Array): Uint8Array {
    const { prefix = NO_BYTES } = this;
    if (prefix.length === 0) return key;
    const stored = new Uint8Array(prefix.length + key.length);
    stored.set(prefix);
    stored.set(key, prefix.length);
    return stored;
  }

  async #fetchKeyPage(place: ScanPlace, prefix: Uint8Array): Promise<ScanReply> {
    const stored = this.withDatabasePrefix(prefix);
    return stored.length > KEY_BYTES_HARD_MAX ? { keys: [], next: undefined } : this.storedPage(place, stored);
  }

  /** Strips the database prefix. Database 0 has none, so its scan must filter out the keys of other databases. */
  #stripDatabasePrefix(stored: readonly Uint8Array[]): readonly Uint8Array[] {
    const { prefix } = this;
    if (prefix === undefined) return stored;
    if (prefix.length === 0) return stored.filter((key) => databaseOfKey(key).database === 0);
    return stored.map((key) => key.subarray(prefix.length));
  }
}

function cursorOf({ partition, position }: ScanPlace): number {
  return partition * POSITIONS_PER_PARTITION + position;
}
