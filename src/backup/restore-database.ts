import { textBytes } from '@memdb/protocol';
import type { AtomicDatabase } from '../collections/atomic-database.js';
import { type Entry, STRING_TYPE } from '../collections/entry.js';
import type { KeyEntry } from '../migrate/entry.js';
import { CollectionError, KeyCommands } from '../migrate/target/key-commands.js';
import { KeyWriter } from '../migrate/target/key-writer.js';
import type { WriteOptions } from '../migrate/target/write-options.js';
import { RESTORE_MARKER } from '../model/database-prefix.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import { notEmptyError } from './require-empty.js';
import type { ExistingKeysPolicy } from './restore-counters.js';
import type { RestorePart } from './restore-part.js';
import { partsOfCollection } from './root-elements.js';

/** Restores an atomic database (docs/backup-format.md#atomic-databases). */

/** How many names are read at a time. */
const NAMES_PER_SCAN = 1000;

/** Sets the marker only in an empty database. A failed command would not undo its step, so this needs a script. */
const MARK_IF_EMPTY = "if redis.call('dbsize') > 0 then return 0 end redis.call('set', KEYS[1], '') return 1";

/** The number of keys that have not expired, and of those that have. */
interface KeyCount {
  readonly keys: number;
  readonly expired: number;
}

/** The chosen keys of an atomic database in a backup. */
export class DatabaseSnapshot {
  /** Its number in the backup. */
  readonly number: number;
  readonly part: RestorePart;
  /** Whether a restore was writing the database when the backup was taken. */
  readonly isUnfinished: boolean;
  readonly #content: AtomicDatabase;
  #count: KeyCount | undefined;

  constructor(number: number, content: AtomicDatabase, part: RestorePart, nowMs: number) {
    this.number = number;
    this.part = part;
    this.#content = content;
    content.nowMs = nowMs;
    this.isUnfinished = content.isRestoring;
    // `size` leaves out only the first few of many keys that have expired.
    if (part.prefix === '' && content.size === content.facts.keys) this.#count = { keys: content.size, expired: 0 };
  }

  /** It reads all chosen keys, unless `entries` has. */
  count(): KeyCount {
    if (this.#count === undefined) for (const _ of this.#stored());
    return this.#count as KeyCount;
  }

  /** The chosen keys that have not expired, each collection in parts. */
  *entries(): Generator<KeyEntry, void> {
    const database = this.part.targetOf(this.number);
    for (const [name, entry] of this.#stored()) {
      const head = { key: textBytes(name), database, expiresAtMs: entry.expiresAtMs || undefined };
      if (entry.type === STRING_TYPE) yield { kind: 'key', ...head, value: textBytes(entry.text) };
      else yield* partsOfCollection(head, entry);
    }
  }

  *#stored(): Generator<readonly [name: string, entry: Entry], void> {
    const content = this.#content;
    let [cursor, keys, expired] = [0, 0, 0];
    do {
      const { names, next } = content.scan(cursor, NAMES_PER_SCAN);
      for (const name of names.filter((one) => this.part.hasName(one))) {
        const entry = content.get(name);
        if (entry === undefined) expired++;
        else {
          keys++;
          yield [name, entry];
        }
      }
      content.trim(0, Number.POSITIVE_INFINITY);
      cursor = next;
    } while (cursor !== 0);
    // A scan need not list the keys that have expired.
    this.#count = { keys, expired: this.part.prefix === '' ? content.facts.keys - keys : expired };
  }
}

/**
 * Writes the snapshot. Keys with a prefix, and a merge of one database, are added while its clients go on. Otherwise
 * the database has the marker from the first write to the last, and so refuses all other clients.
 *
 * Returns undefined if a merge of all databases leaves this one alone, because it has keys.
 */
export async function restoreDatabase(
  snapshot: DatabaseSnapshot,
  existing: ExistingKeysPolicy,
  options: WriteOptions,
  onProgress: (done: number) => void,
): Promise<Pick<KeyWriter, 'written' | 'kept'> | undefined> {
  const { client, timeoutMs } = options;
  const { part } = snapshot;
  const database = part.targetOf(snapshot.number);
  const commands = new KeyCommands(client, timeoutMs, { database });
  const write = async (writer: KeyWriter): Promise<KeyWriter> => {
    for (const entry of snapshot.entries()) {
      await writer.add(entry);
      onProgress(writer.written + writer.kept);
    }
    await writer.finish();
    return writer;
  };
  try {
    const mayFlush =
      part.prefix === '' && (existing === 'overwrite' || (existing === 'merge' && (await hasMarker(commands))));
    if (!mayFlush && (part.prefix !== '' || (existing === 'merge' && !part.isWhole)))
      return await write(new KeyWriter({ ...options, keepsExisting: existing !== 'overwrite' }));
    const markerVersion = await setMarker(commands, mayFlush);
    if (markerVersion === undefined && existing === 'merge') return undefined;
    if (markerVersion === undefined) throw notEmptyError(part, database);
    const writer = await write(new KeyWriter({ ...options, keepsExisting: false }, markerVersion));
    await new KeyCommands(client, timeoutMs, { database, markerVersion }).runInDatabase(
      [['del', RESTORE_MARKER]],
      true,
    );
    return writer;
  } catch (error) {
    if (!(error instanceof CollectionError || error instanceof CliError)) throw error;
    const code = error instanceof CliError ? error.code : 'collection-refused';
    throw new CliError(code, ExitCode.failed, `database ${database} is not restored: ${error.message}`, error);
  }
}

/** Returns the marker's version; undefined if the database has keys, and may not be flushed. */
async function setMarker(commands: KeyCommands, mayFlush: boolean): Promise<number | undefined> {
  const marking = mayFlush ? [['flushdb'], ['set', RESTORE_MARKER, '']] : [['eval', MARK_IF_EMPTY, 1, RESTORE_MARKER]];
  const replies = await commands.runInDatabase([...marking, ['memdb.versions', RESTORE_MARKER]], true);
  return replies[0] === 0 ? undefined : Number((replies.at(-1) as number[])[0]);
}

/** Whether a restore has left the database unfinished. */
async function hasMarker(commands: KeyCommands): Promise<boolean> {
  try {
    await commands.runInDatabase([['dbsize']], false);
    return false;
  } catch (error) {
    if (error instanceof CollectionError && error.message.startsWith('LOADING')) return true;
    throw error;
  }
}
