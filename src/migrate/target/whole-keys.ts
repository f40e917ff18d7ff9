import { byteText } from '@memdb/protocol';
import type { CollectionPart, Element } from '../collection-part.js';
import {
  bytesOfEntry,
  type EntryOrRejection,
  follows,
  type KeyEntry,
  type Part,
  type SpacePart,
  type StoreEntry,
} from '../entry.js';
import type { KeyAddress } from '../key-address.js';
import { type Extra, idOfExtra } from '../space-extras.js';
import { CollectionError } from './key-commands.js';
import { readInOrder } from './read-in-order.js';
import { keyReads, type ReadKey } from './read-key.js';
import type { ReadOptions } from './read-options.js';

/** Keys with all their elements in one entry, to compare them or to count their elements. */

/** A key of the cluster: its entry, undefined if it is absent, or why it cannot be read. */
export type StoredKey = StoreEntry | undefined | CollectionError;

/** The keys of a source that are looked up in the cluster together. */
const BATCH_KEYS = 1024;
const BATCH_BYTES: number = 8 * 1024 * 1024;

export function keyEntryOf(line: EntryOrRejection): StoreEntry | undefined {
  return 'entry' in line && line.entry.kind !== 'library' && line.entry.kind !== 'counter' ? line.entry : undefined;
}

/** A whole space has each of its keys and extras once. */
function joined(parts: readonly Part[]): Part {
  const [first] = parts;
  if (first.kind === 'collection') return joinedElements(parts as CollectionPart[]);
  const entries = new Map<string, KeyEntry>();
  let inner: CollectionPart[] = [];
  for (const entry of parts.flatMap((part) => (part.kind === 'space' ? part.entries : []))) {
    if (entry.kind === 'collection' && inner.push(entry) > 0 && entry.hasMore) continue;
    entries.set(byteText(entry.key), entry.kind === 'key' ? entry : joinedElements(inner));
    inner = [];
  }
  const extras = new Map<string, Extra>();
  for (const part of parts as SpacePart[]) for (const extra of part.extras) extras.getOrInsert(idOfExtra(extra), extra);
  return { ...(parts.at(-1) as SpacePart), entries: [...entries.values()], extras: [...extras.values()], number: 1 };
}

function joinedElements(parts: readonly CollectionPart[]): CollectionPart {
  if (parts.length === 1) return parts[0];
  const { expiresAtMs, isRelative } = parts[0];
  const elements: Element[] = parts.flatMap((part) => part.elements);
  const { isRelative: _, ...last } = parts[parts.length - 1];
  return { ...last, expiresAtMs, ...(isRelative && { isRelative }), elements, number: 1 };
}

/** Joins the parts of each collection and space of a source. */
export async function* withWholeKeys(
  lines: AsyncIterable<EntryOrRejection>,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  let parts: Part[] = [];
  let place = '';
  // The reader of a file says why a space lacks its end.
  const unfinished = (): EntryOrRejection[] =>
    parts[0].kind === 'space' ? [] : [{ place, address: parts[0], reason: `its part ${parts.length + 1} is missing` }];
  for await (const line of lines) {
    const entry = keyEntryOf(line);
    if (parts.length > 0 && (entry === undefined || entry.kind === 'key' || !follows(entry, parts[parts.length - 1]))) {
      yield* unfinished();
      parts = [];
    }
    if (parts.length === 0) place = line.place;
    if (entry === undefined || entry.kind === 'key') yield line;
    else if (entry.number !== parts.length + 1)
      yield { place, address: entry, reason: `its part ${entry.number} does not follow part ${entry.number - 1}` };
    else if (parts.push(entry) > 0 && !entry.hasMore) {
      yield { place, entry: joined(parts) };
      parts = [];
    }
  }
  if (parts.length > 0) yield* unfinished();
}

/** Begins to read keys of the cluster, and yields them in order. */
export function openKeys(
  options: ReadOptions,
  addresses: AsyncIterable<KeyAddress> | Iterable<KeyAddress>,
): AsyncGenerator<readonly [KeyAddress, ReadKey | CollectionError], void, undefined> {
  return openReads(keyReads(options, addresses));
}

/** Like `openKeys`, with the function that reads each key. */
export function openReads(
  keys: AsyncIterable<readonly [KeyAddress, () => Promise<ReadKey>]>,
): AsyncGenerator<readonly [KeyAddress, ReadKey | CollectionError], void, undefined> {
  async function* reads(): AsyncGenerator<() => Promise<readonly [KeyAddress, ReadKey | CollectionError]>> {
    for await (const [address, read] of keys) yield async () => [address, await read().catch(returnIfOfKey)];
  }
  return readInOrder(reads(), ([, found]) => (found instanceof CollectionError ? undefined : found));
}

export async function* readWholeKeys(
  options: ReadOptions,
  addresses: AsyncIterable<KeyAddress> | Iterable<KeyAddress>,
): AsyncGenerator<readonly [KeyAddress, StoredKey], void, undefined> {
  for await (const [address, found] of openKeys(options, addresses)) {
    if (found instanceof CollectionError || found?.kind !== 'opened') yield [address, found];
    else yield [address, await readRest(found.parts).catch(returnIfOfKey)];
  }
}

async function readRest(rest: AsyncIterable<Part>): Promise<Part | undefined> {
  const parts: Part[] = [];
  for await (const part of rest) parts.push(part);
  return parts.length === 0 ? undefined : joined(parts);
}

function returnIfOfKey(error: unknown): CollectionError {
  if (error instanceof CollectionError) return error;
  throw error;
}

/** Yields each line of a source with whole keys, and beside a key what the cluster has there. */
export async function* besideStored(
  options: ReadOptions,
  lines: AsyncIterable<EntryOrRejection>,
): AsyncGenerator<readonly [EntryOrRejection, StoredKey], void, undefined> {
  let batch: (readonly [EntryOrRejection, StoreEntry])[] = [];
  let bytes = 0;
  async function* lookUp(): AsyncGenerator<readonly [EntryOrRejection, StoredKey], void, undefined> {
    let at = 0;
    for await (const [, stored] of readWholeKeys(
      options,
      batch.map(([, entry]) => entry),
    ))
      yield [batch[at++][0], stored];
    batch = [];
    bytes = 0;
  }
  for await (const line of withWholeKeys(lines)) {
    const entry = keyEntryOf(line);
    if (entry === undefined) yield [line, undefined];
    else {
      bytes += bytesOfEntry(entry);
      if (batch.push([line, entry]) === BATCH_KEYS || bytes >= BATCH_BYTES) yield* lookUp();
    }
  }
  yield* lookUp();
}
