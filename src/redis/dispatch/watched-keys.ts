import { type KeyChange, MemDbError } from '@memdb/protocol';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import type { Arguments, Words } from '../commands/core/arguments.js';
import { type Database, executeOne } from '../commands/core/command-context.js';
import { ROOT_KEY } from '../commands/core/database-prefix.js';
import { decodedReply } from '../commands/core/reply.js';
import { UNCHANGED } from '../proposer/sent-commands.js';
import { transactionError, type Watch } from './transaction.js';

/** A write that only makes its key serial. Its condition never holds: no node has number 0. */
const NO_CHANGE: KeyChange = {
  condition: { kind: 'stamp', stamp: { counter: 1, node: 0 } },
  effect: { kind: 'keep' },
  expiry: { kind: 'keep' },
  tells: 'nothing',
};

/** The memory of a watched key beside its name. */
const KEY_OVERHEAD_BYTES = 128;

/** The keys that a connection watches, each with its version at its first WATCH. */
export class WatchedKeys implements Watch {
  readonly database: number;
  readonly key: string;
  hasFailed = false;
  bytes = 0;
  readonly #versions: Map<string, number> = new Map();
  /** Resolves with the start of the guard, once all versions have been read. */
  #read: Promise<Words> | undefined;

  constructor(database: number, first: string) {
    this.database = database;
    this.key = isAtomicDatabase(database) ? ROOT_KEY : first;
  }

  get guard(): Promise<Words | undefined> {
    return (this.#read as Promise<Words>).then(
      (start) => [...start, ...[...this.#versions].flatMap(([name, version]) => [name, `${version}`])],
      () => undefined,
    );
  }

  /** Throws RedisError for a second key outside an atomic database. Rejects if the versions cannot be read. */
  add(database: Database, keys: Arguments): Promise<unknown> {
    if (isAtomicDatabase(this.database))
      this.#read = Promise.all([this.#readVersions(database, keys), this.#read]).then(() => [UNCHANGED]);
    else if (keys.some((key) => key !== this.key)) throw transactionError();
    this.#read ??= guardOfKey(database, this.key);
    return this.#read.catch((error: unknown) => {
      this.hasFailed = true;
      throw error;
    });
  }

  async #readVersions(database: Database, keys: Arguments): Promise<void> {
    const versions = decodedReply(
      await executeOne(database, ROOT_KEY, ['memdb.versions', ...keys], false),
    ) as readonly number[];
    for (const [at, key] of keys.entries()) {
      if (this.#versions.has(key)) continue;
      this.#versions.set(key, versions[at]);
      this.bytes += key.length + KEY_OVERHEAD_BYTES;
    }
  }
}

/**
 * An absent key is first made serial, so that only a write changes its stamp. Otherwise its stamp would be the purge
 * watermark, which differs between replicas and rises without any write to the key.
 */
async function guardOfKey(database: Database, key: string): Promise<Words> {
  let content = await database.get(key);
  if (content.value === undefined) {
    try {
      await database.change(key, NO_CHANGE);
    } catch (error) {
      // A client that may only read the key does without. At worst its EXEC aborts although nothing was written.
      if (!(error instanceof MemDbError && error.code === 'not-permitted')) throw error;
    }
    content = await database.get(key);
  }
  const { stamp, value } = content;
  return [UNCHANGED, `${stamp.counter}`, `${stamp.node}`, `${Number(value !== undefined)}`];
}
