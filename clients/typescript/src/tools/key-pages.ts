import { Buffer } from 'node:buffer';
import {
  byteText,
  databaseAt,
  databaseKeyPrefix,
  isAtomicDatabase,
  keyHash,
  MemDbError,
  partitionOfHash,
  ScannedKind,
  type ScanPlace,
  scanPosition,
  textBytes,
  viewOf,
} from '@memdb/protocol';
import type { Client } from '../client.js';
import type { Space } from '../databases/space.js';
import type { OperationOptions, WriteOptions } from '../options.js';
import { holderOf, isAtomic, type KeyHolder, type KeyPlace, runOnKey, storedKeyOf } from './database-commands.js';
import { inParallel } from './in-parallel.js';
import { describeKeys } from './key-facts.js';
import { isHeldLock } from './locks.js';

/** The keys of a Redis database or a space that begin with a prefix. */
export interface KeyRange extends KeyHolder {
  readonly prefix: Uint8Array;
}

export interface KeyPage {
  /** In no particular order. A page may have none, and yet not be the last. */
  readonly names: readonly Uint8Array[];
  /** With `sizesSpaces`: how many of the names are held locks. */
  readonly locks?: number;
  /** Where the next page begins; undefined after the last. */
  readonly cursor: string | undefined;
  /** With `sizesSpaces`: the number of keys in each space among the names. */
  readonly spaceSizes?: readonly number[];
  /** With `sizesSpaces`: the jobs and the receipts of all those spaces. */
  readonly jobs?: number;
  readonly receipts?: number;
}

export interface PageOptions extends OperationOptions {
  /** The most keys that the page may have. */
  readonly limit?: number;
  readonly sizesSpaces?: boolean;
}

const ATOMIC_KEYS_PER_PAGE = 1000;
const DELETIONS_IN_FLIGHT = 256;
const NO_NAME = new Uint8Array(0);
/** `partition.position.key`. The key has at most 16 KiB, so that any node accepts the request. */
const SCAN_CURSOR = /^(\d{1,10})\.(\d{1,10})\.([\w-]{0,21846})$/;

/** Reads one page of keys; the first has the cursor undefined. Throws MemDbError for a cursor that no page has had. */
export function readKeyPage(
  client: Client,
  range: KeyRange,
  cursor: string | undefined,
  options: PageOptions = {},
): Promise<KeyPage> {
  if (range.space !== undefined) return readSpacePage(client.space(range.space), range.prefix, cursor, options);
  return (isAtomicDatabase(range.database) ? readAtomicPage : readStoredPage)(client, range, cursor, options);
}

/** Deletes a key, whatever its type. It fails with `wrong-type` for a held lock, and for a space. */
export async function deleteKey(client: Client, place: KeyPlace, options?: OperationOptions): Promise<void> {
  if (isAtomic(place)) await deleteKeys(client, place, [place.name], options);
  else await client.delete(storedKeyOf(place), options);
}

/** Deletes the keys of a page except held locks, as `deleteRange` does, so also spaces. Returns how many. After an error, some may be deleted. */
export async function deleteKeys(
  client: Client,
  where: KeyHolder | number,
  names: readonly Uint8Array[],
  options?: OperationOptions,
): Promise<number> {
  const holder = holderOf(where);
  const isDone = (work: Promise<unknown>): Promise<boolean> =>
    work.then(
      () => true,
      (error: MemDbError) => (error.code === 'wrong-type' ? false : Promise.reject(error)),
    );
  const mayHaveSpaces = holder.database === 0;
  const { consistency: _, ...ofDrop }: WriteOptions = options ?? {};
  let locks = 0;
  if (!isAtomic(holder))
    await inParallel(names, DELETIONS_IN_FLIGHT, async (name) => {
      if (await isDone(deleteKey(client, { ...holder, name }, options))) return;
      if (!(mayHaveSpaces && (await isDone(client.space(name).drop(ofDrop))))) locks++;
    });
  else if (names.length > 0) await runOnKey(client, { ...holder, name: NO_NAME }, [['del', ...names]], true, options);
  return names.length - locks;
}

async function readSpacePage(
  space: Space,
  prefix: Uint8Array,
  cursor: string | undefined,
  { limit = ATOMIC_KEYS_PER_PAGE, sizesSpaces: _, ...options }: PageOptions,
): Promise<KeyPage> {
  const range = space.rangeBytes({
    snapshot: false,
    ...options,
    prefix,
    cursor,
    values: false,
    limit: Math.min(limit, ATOMIC_KEYS_PER_PAGE),
  });
  const page = await range.nextPage();
  return { names: page?.rows.map(({ key }) => key) ?? [], cursor: range.cursor };
}

async function readStoredPage(
  client: Client,
  { database, prefix }: KeyRange,
  cursor: string | undefined,
  { limit = Number.POSITIVE_INFINITY, sizesSpaces = false, ...options }: PageOptions,
): Promise<KeyPage> {
  const place = cursor === undefined ? undefined : decodeScanCursor(cursor);
  const listing = { ...options, prefix: storedKeyOf({ database, name: prefix }) };
  // A page with values tells the strings from the rest, which spares a request for each of them.
  const typed = sizesSpaces && database === 0 ? await client.admin.valuePage(place, listing) : undefined;
  const page = typed ? { ...typed, keys: typed.keys.map(({ key }) => key) } : await client.keysPage(place, listing);
  const keys = page.keys.filter((key) => databaseAt(viewOf(key), 0, key.length) === database);
  const last = keys.length > limit ? keys[limit - 1] : undefined;
  const next = last === undefined ? page.next : await placeAfter(client, last, options);
  const { length } = databaseKeyPrefix(database);
  const listed = keys.slice(0, limit);
  const named = { names: listed.map((key) => key.subarray(length)), cursor: next && encodeScanCursor(next) };
  if (typed === undefined) return named;
  const strings = new Set(typed.keys.filter(({ kind }) => kind === ScannedKind.string).map(({ key }) => key));
  const facts = await describeKeys(client, 0, [...new Set(listed).difference(strings)], options);
  const isListed = new Set(listed);
  const locks =
    typed.keys.filter(({ key, value }) => strings.has(key) && isListed.has(key) && isHeldLock(key, value)).length +
    facts.filter(({ isLock }) => isLock).length;
  const spaces = facts.filter(({ type }) => type === 'space');
  const sumOf = (name: 'jobs' | 'receipts'): number => spaces.reduce((sum, space) => sum + (space[name] ?? 0), 0);
  const spaceSizes = spaces.map(({ elements = 0 }) => elements);
  return { ...named, locks, spaceSizes, jobs: sumOf('jobs'), receipts: sumOf('receipts') };
}

async function placeAfter(client: Client, key: Uint8Array, options: OperationOptions): Promise<ScanPlace> {
  const { hashSeed, partitions } = await client.admin.topology(undefined, options);
  const hash = keyHash(key, viewOf(key), 0, key.length, hashSeed);
  return { partition: partitionOfHash(hash, partitions), position: scanPosition(hash), after: key };
}

async function readAtomicPage(
  client: Client,
  { database, prefix }: KeyRange,
  cursor: string | undefined,
  { limit = Number.POSITIVE_INFINITY, sizesSpaces: _, ...options }: PageOptions,
): Promise<KeyPage> {
  if (cursor !== undefined && !/^\d{1,16}$/.test(cursor)) throw badCursorError();
  const pattern = textBytes(`${byteText(prefix).replace(/[\\*?[\]]/g, '\\$&')}*`);
  const read = async (count: number): Promise<KeyPage> => {
    const scan = ['scan', cursor ?? 0, 'match', pattern, 'count', count];
    const [reply] = await runOnKey(client, { database, name: NO_NAME }, [scan], false, options);
    const [next, names] = reply as [Uint8Array, Uint8Array[]];
    return { names, cursor: byteText(next) === '0' ? undefined : byteText(next) };
  };
  // A long page finds rare keys sooner, but cannot be cut: only the node knows the cursor after a key.
  const page = await read(ATOMIC_KEYS_PER_PAGE);
  return page.names.length > limit ? read(limit) : page;
}

export function encodeScanCursor({ partition, position, after }: ScanPlace): string {
  return `${partition}.${position}.${Buffer.from(after).toString('base64url')}`;
}

/** Throws MemDbError if the cursor is malformed. */
export function decodeScanCursor(cursor: string): ScanPlace {
  const [, partition, position, after = ''] = SCAN_CURSOR.exec(cursor) ?? [];
  if (partition === undefined) throw badCursorError();
  const key = new Uint8Array(Buffer.from(after, 'base64url'));
  return { partition: Number(partition), position: Number(position), after: key };
}

export function badCursorError(): MemDbError {
  return new MemDbError('bad-request', 'Invalid cursor; use the one that came with the previous page.');
}
