import { byteText, CollectionType, collectionTypeName, textBytes, viewOf } from '@memdb/protocol';
import { decodeRoot } from '../collections/collection.js';
import { type Entry, STRING_TYPE } from '../collections/entry.js';
import { open } from '../collections/open.js';
import { PageReader, type PageSource } from '../collections/page-reader.js';
import type { Space } from '../collections/spaces/space.js';
import type { WorkingSet } from '../collections/working-set.js';
import { timesOfRoot } from '../model/field-times.js';
import { CHILD_COUNT_BYTES, contentsOffset, PAGE_NAME_BYTES, readSummary } from '../model/page.js';
import { elementsOfTree } from '../redis/commands/collections/plain-values.js';
import { streamStateOf } from '../redis/commands/streams/groups/stream-state.js';
import { type CollectionHead, type CollectionPart, isPartType, partsOf } from './collection-part.js';
import type { KeyEntry, SpacePart } from './entry.js';
import type { KeyAddress } from './key-address.js';
import { indexesOf, jobsAndReceiptsOf } from './root-extras.js';
import { isEmptyPart, partsOfSpace } from './space-part.js';

/** Whether `source` has every page that a root reaches. */
export function hasAllPages(root: Uint8Array, source: PageSource): boolean {
  const isWhole = (body: string | undefined): boolean => {
    if (body === undefined) return false;
    const end = CHILD_COUNT_BYTES + (body.charCodeAt(0) + 256 * body.charCodeAt(1)) * PAGE_NAME_BYTES;
    for (let at = CHILD_COUNT_BYTES; at < end; at += PAGE_NAME_BYTES) {
      if (!isWhole(source.read(body.slice(at, at + PAGE_NAME_BYTES)))) return false;
    }
    return true;
  };
  return isWhole(byteText(root));
}

/** The keys of a root. Their pages are read as they are needed, which throws if one is absent. */
export function openRoot(root: Uint8Array, source: PageSource): WorkingSet {
  const { collection } = decodeRoot(byteText(root));
  if (collection === undefined) throw new Error('a root has no collection');
  return open(collection, new PageReader(source));
}

/** The parts of a key's collection. */
export function partsOfCollection(
  head: Omit<CollectionHead, 'type'>,
  { type: number, tree }: Entry,
): Iterable<CollectionPart> {
  const type = collectionTypeName(number) ?? '';
  if (!isPartType(type) || tree === undefined) throw new Error(`a key has a collection of the unknown type ${number}`);
  return partsOf({ ...head, type, ...(type === 'stream' && streamStateOf(tree)) }, elementsOfTree(type, tree));
}

/** A key of an atomic database or a space, with its collection in parts. */
export function entriesOfKey(address: KeyAddress, entry: Entry): Iterable<KeyEntry> {
  const head = { ...address, expiresAtMs: entry.expiresAtMs || undefined };
  return entry.type === STRING_TYPE
    ? [{ kind: 'key', ...head, value: textBytes(entry.text) }]
    : partsOfCollection(head, entry);
}

/** The size of the space that a root has; undefined if it has none. */
export function spaceBytesOf(root: Uint8Array): number | undefined {
  const view = viewOf(root);
  const { type, bytes } = readSummary(view, contentsOffset(view, 0));
  return type === CollectionType.space ? bytes : undefined;
}

/** The expiry of a root's key, or undefined. Its record has the time at which the last field or inner key ends, if that is earlier. */
export function ownExpiryOf(root: Uint8Array, recordMs: number | undefined): number | undefined {
  return (timesOfRoot(viewOf(root), 0)?.keyMs ?? recordMs) || undefined;
}

/** Whether a key or a receipt in the space of a root expires by then. */
export function hasDueKeys(root: Uint8Array, nowMs: number): boolean {
  const times = timesOfRoot(viewOf(root), 0);
  return times !== undefined && times.firstMs <= nowMs;
}

/** A root with the key and the expiry of its record. */
export interface RootRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly expiresAtMs: number | undefined;
}

export interface SpaceReading {
  readonly nowMs: number;
  /** Whether a space that has only an expiry gets a part. */
  readonly keepsEmpty: boolean;
  /** Leaves out jobs and receipts. */
  readonly skipsJobs?: boolean;
}

/** The parts of a space, without the keys that have expired. */
export function partsOfSpaceRoot(
  { key, value, expiresAtMs }: RootRecord,
  pages: PageSource,
  { nowMs, keepsEmpty, skipsJobs }: SpaceReading,
): Iterable<SpacePart> {
  const head = { key: key.slice(), expiresAtMs: ownExpiryOf(value, expiresAtMs) };
  const root = value.slice();
  const open = (): Space => Object.assign(openRoot(root, pages) as Space, { nowMs });
  const space = open();
  const jobs = skipsJobs || space.jobs === undefined ? [] : jobsAndReceiptsOf(open, nowMs);
  return partsOfSpace(head, keysOfSpace(space, open), jobs, indexesOf(space)).filter(
    (part) => keepsEmpty || !isEmptyPart(part),
  );
}

/** An open space keeps what it has read, so it is opened anew after so many keys. */
const KEYS_PER_OPENING = 1000;

function* keysOfSpace(opened: Space, openSpace: () => Space): Generator<KeyEntry, void> {
  const names: string[] = [];
  let space = opened;
  space.eachName('', (name) => names.push(name));
  for (const [at, name] of names.entries()) {
    if (at > 0 && at % KEYS_PER_OPENING === 0) space = openSpace();
    const entry = space.get(name);
    if (entry !== undefined) yield* entriesOfKey({ key: textBytes(name) }, entry);
  }
}
