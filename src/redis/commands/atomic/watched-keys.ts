import { byteText, type CommandWords, textBytes } from '@memdb/protocol';
import type { Arguments } from '../arguments.js';
import type { Database } from '../database.js';
import { ROOT_KEY } from '../database-prefix.js';
import { decodedReply } from '../reply.js';
import { UNCHANGED } from '../transaction.js';

const VERSIONS = textBytes('memdb.versions');

/** The keys that a connection watches in an atomic database, each with its version at its first WATCH. */
export class WatchedKeys {
  readonly #versions: Map<string, number> = new Map();

  /** Rejects if the versions cannot be read. */
  async add(database: Database, keys: Arguments): Promise<void> {
    const [reply] = await database.execute(ROOT_KEY, [[VERSIONS, ...keys]], false);
    for (const [at, version] of (decodedReply(reply) as readonly number[]).entries())
      if (!this.#versions.has(byteText(keys[at]))) this.#versions.set(byteText(keys[at]), version);
  }

  /** The first command of the transaction. The others run only if no key has changed. */
  get guard(): CommandWords {
    return [UNCHANGED, ...[...this.#versions].flatMap(([name, version]) => [textBytes(name), textBytes(`${version}`)])];
  }
}
