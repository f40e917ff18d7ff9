import { storedKeyOf } from '@memdb/client/tools';
import { type ScannedKey, ScannedKind } from '@memdb/protocol';
import { databaseOfBytes, isAtomicDatabase } from '../../model/database-prefix.js';
import { bytesOfEntry, type KeyEntry, type StoreEntry, type StringEntry } from '../entry.js';
import { addressIn, type KeyAddress } from '../key-address.js';
import { spaceBytesOf } from '../root-elements.js';
import { atomicDatabasesInUse } from './databases-in-use.js';
import { CollectionError } from './key-commands.js';
import { keyReads, type ReadKey } from './read-key.js';
import type { ReadOptions } from './read-options.js';
import { openSpace } from './read-space.js';
import { pagesOfDatabase } from './scan-database.js';
import { pagesOfValues } from './value-pages.js';
import { openReads } from './whole-keys.js';

/** Finds and reads the keys of an export. */

export type DatabaseCopy = () => Iterable<KeyEntry>;

export interface ExportedKeys extends ReadOptions {
  /** The cluster's numbers of the databases to export; undefined for all. */
  readonly databases: readonly number[] | undefined;
  readonly prefix: string;
  /** Copies an atomic database as it is at one moment; undefined if it cannot. */
  readonly copy: (database: number) => Promise<DatabaseCopy | undefined>;
}

/** Some keys, by what the listing has brought of them. */
interface Page {
  readonly strings: StringEntry[];
  readonly spaces: ScannedKey[];
  readonly unread: KeyAddress[];
}

/** So many entries of a copied database are yielded together, or so many bytes. */
const [ENTRIES_PER_BATCH, BYTES_PER_BATCH] = [256, 1024 * 1024];

/** The keys of the export. An atomic database is added to `copies` instead, if it can be. */
export async function* addressesToExport(
  options: ExportedKeys,
  copies: DatabaseCopy[],
): AsyncGenerator<KeyAddress, void, undefined> {
  for await (const { unread } of pagesToExport(options, copies, false)) yield* unread;
}

/** The keys with their values, in batches. The parts of a key follow each other. */
export async function* entriesToExport(
  options: ExportedKeys,
  onUnreadable: (address: KeyAddress, reason: string) => void,
): AsyncGenerator<readonly StoreEntry[], void, undefined> {
  const copies: DatabaseCopy[] = [];
  for await (const page of pagesToExport(options, copies, true)) {
    yield page.strings;
    for await (const [address, found] of readRest(options, page)) {
      try {
        if (found instanceof CollectionError) throw found;
        if (found?.kind === 'opened') for await (const part of found.parts) yield [part];
        else if (found !== undefined) yield [found];
      } catch (error) {
        if (!(error instanceof CollectionError)) throw error;
        onUnreadable(address, error.message);
      }
    }
  }
  for (const copy of copies) {
    let [batch, bytes]: [KeyEntry[], number] = [[], 0];
    for (const entry of copy()) {
      bytes += bytesOfEntry(entry);
      if (batch.push(entry) < ENTRIES_PER_BATCH && bytes < BYTES_PER_BATCH) continue;
      yield batch;
      [batch, bytes] = [[], 0];
    }
    yield batch;
  }
}

function readRest(options: ReadOptions, { spaces, unread }: Page): ReturnType<typeof openReads> {
  async function* reads(): AsyncGenerator<readonly [KeyAddress, () => Promise<ReadKey>]> {
    for (const root of spaces) yield [{ key: root.key }, () => openSpace(options, root)];
    yield* keyReads(options, unread);
  }
  return openReads(reads());
}

async function* pagesToExport(
  options: ExportedKeys,
  copies: DatabaseCopy[],
  wantsValues: boolean,
): AsyncGenerator<Page, void, undefined> {
  const { client, databases, prefix, timeoutMs, copy } = options;
  async function* pagesOfAtomic(database: number, start: string): AsyncGenerator<Page, void, undefined> {
    const copied = await copy(database);
    if (copied !== undefined) copies.push(copied);
    else
      for await (const names of pagesOfDatabase(client, database, start, timeoutMs))
        yield { strings: [], spaces: [], unread: names.map((name) => addressIn(database, name)) };
  }
  for (const chosen of databases ?? [undefined]) {
    if (chosen !== undefined && isAtomicDatabase(chosen)) {
      yield* pagesOfAtomic(chosen, prefix);
      continue;
    }
    const start = storedKeyOf({ database: chosen ?? 0, name: Buffer.from(prefix) });
    for await (const keys of pagesOfValues(options, start, wantsValues)) {
      const page: Page = { strings: [], spaces: [], unread: [] };
      for (const scanned of keys) {
        const { key, kind, value, expiresAtMs } = scanned;
        const database = databaseOfBytes(key, 0, key.length);
        if (database !== (chosen ?? database) || isAtomicDatabase(database)) continue;
        if (key.length === 0) page.unread.push({ key });
        else if (kind === ScannedKind.string)
          page.strings.push({ kind: 'key', key, value, expiresAtMs: expiresAtMs || undefined });
        else if (kind === ScannedKind.root && spaceBytesOf(value) !== undefined) page.spaces.push(scanned);
        else page.unread.push({ key });
      }
      yield page;
    }
    if (chosen === undefined && prefix === '')
      for (const database of await atomicDatabasesInUse(client, timeoutMs)) yield* pagesOfAtomic(database, '');
  }
}
