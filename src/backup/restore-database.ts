import { textBytes } from '@memdb/protocol';
import type { AtomicDatabase } from '../collections/atomic-database.js';
import { STRING_TYPE } from '../collections/entry.js';
import type { KeyEntry } from '../migrate/entry.js';
import { CollectionError, KeyCommands } from '../migrate/target/key-commands.js';
import { KeyWriter } from '../migrate/target/key-writer.js';
import type { WriteOptions } from '../migrate/target/write-options.js';
import { RESTORE_MARKER } from '../model/database-prefix.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import { partsOfCollection } from './root-elements.js';

/** Restores an atomic database as a whole (docs/backup-format.md#atomic-databases). */

/** How many names are read with one walk down the tree. */
const NAMES_PER_WALK = 1000;

/** An atomic database in a backup. */
export class DatabaseSnapshot {
  readonly number: number;
  /** Whether a restore was writing the database when the backup was taken. */
  readonly isUnfinished: boolean;
  /** The number of its keys that have not expired, and of those that have. */
  readonly keys: number;
  readonly expired: number;
  readonly #content: AtomicDatabase;

  constructor(number: number, content: AtomicDatabase, nowMs: number) {
    this.number = number;
    this.#content = content;
    content.nowMs = nowMs;
    this.isUnfinished = content.isRestoring;
    this.keys = content.size;
    this.expired = content.facts.keys - this.keys;
  }

  /** Its keys that have not expired, each collection in parts. */
  *entries(): Generator<KeyEntry, void> {
    let cursor = 0;
    do {
      const { names, next } = this.#content.scan(cursor, NAMES_PER_WALK);
      for (const name of names) {
        const entry = this.#content.get(name);
        if (entry === undefined) continue;
        const head = { key: textBytes(name), database: this.number, expiresAtMs: entry.expiresAtMs || undefined };
        if (entry.type === STRING_TYPE) yield { kind: 'key', ...head, value: textBytes(entry.text) };
        else yield* partsOfCollection(head, entry);
      }
      this.#content.trim(0, Number.POSITIVE_INFINITY);
      cursor = next;
    } while (cursor !== 0);
  }
}

/**
 * Replaces the database with the snapshot. From the first write to the last it has the marker, and so refuses all other
 * clients. Returns false if `keepsExisting` is set, and the database has keys and no marker.
 */
export async function restoreDatabase(
  snapshot: DatabaseSnapshot,
  options: WriteOptions,
  onProgress: (written: number) => void,
): Promise<boolean> {
  const { client, timeoutMs, keepsExisting } = options;
  const database = snapshot.number;
  const commands = new KeyCommands(client, timeoutMs, { database });
  try {
    if (keepsExisting && (await isInUse(commands))) return false;
    const [, , versions] = await commands.runInDatabase(
      [['flushdb'], ['set', RESTORE_MARKER, ''], ['memdb.versions', RESTORE_MARKER]],
      true,
    );
    const target = { database, markerVersion: Number((versions as number[])[0]) };
    const writer = new KeyWriter({ ...options, keepsExisting: false }, target.markerVersion);
    for (const entry of snapshot.entries()) {
      await writer.add(entry);
      onProgress(writer.written);
    }
    await writer.finish();
    await new KeyCommands(client, timeoutMs, target).runInDatabase([['del', RESTORE_MARKER]], true);
    return true;
  } catch (error) {
    if (!(error instanceof CollectionError || error instanceof CliError)) throw error;
    const code = error instanceof CliError ? error.code : 'collection-refused';
    throw new CliError(code, ExitCode.failed, `database ${database} is not restored: ${error.message}`, error);
  }
}

async function isInUse(commands: KeyCommands): Promise<boolean> {
  try {
    const [keys] = await commands.runInDatabase([['dbsize']], false);
    return keys !== 0;
  } catch (error) {
    if (error instanceof CollectionError && error.message.startsWith('LOADING')) return false;
    throw error;
  }
}
