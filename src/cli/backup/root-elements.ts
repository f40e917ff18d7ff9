import { byteText, collectionTypeName } from '@memdb/protocol';
import { decodeRoot } from '../../collections/collection.js';
import type { Entry } from '../../collections/entry.js';
import { Hash } from '../../collections/hash.js';
import type { Keys } from '../../collections/keys.js';
import { open } from '../../collections/open.js';
import { PageReader, type PageSource } from '../../collections/page-reader.js';
import type { Tree } from '../../collections/tree.js';
import { CHILD_COUNT_BYTES, PAGE_NAME_BYTES } from '../../model/page.js';
import { memberOfKey } from '../../redis/commands/collections/members.js';
import { scoreText } from '../../redis/commands/collections/scores.js';
import { SortedSet } from '../../redis/commands/collections/sorted-set.js';
import { Stream } from '../../redis/commands/collections/stream.js';
import { idText } from '../../redis/commands/collections/stream-ids.js';
import { streamStateOf } from '../../redis/commands/groups/stream-state.js';
import {
  type CollectionHead,
  type CollectionPart,
  type Element,
  isPartType,
  type PartType,
  partsOf,
} from '../exchange/collection-part.js';

/** How many elements are read with one walk down the tree. */
const ELEMENTS_PER_WALK = 64;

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
export function openRoot(root: Uint8Array, source: PageSource): Keys {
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
  if (type !== 'stream') return partsOf({ ...head, type }, elementsOfTree(type, tree));
  const stream = new Stream(tree);
  return partsOf({ ...head, type, ...streamStateOf(tree) }, entriesOfStream(stream));
}

function* entriesOfStream(stream: Stream): Generator<Element, void> {
  for (let from = 0; from < stream.count; from += ELEMENTS_PER_WALK) {
    const found: Element[] = [];
    const to = Math.min(stream.count, from + ELEMENTS_PER_WALK);
    stream.each(from, to, (id, fields) => found.push([idText(id), ...fields]));
    yield* found;
  }
}

function* elementsOfTree(type: PartType, tree: Tree): Generator<Element, void> {
  const sorted = type === 'zset' ? new SortedSet(tree) : undefined;
  const hash = type === 'hash' ? new Hash(tree) : undefined;
  const { count } = sorted ?? hash ?? tree;
  for (let from = 0; from < count; from += ELEMENTS_PER_WALK) {
    const to = Math.min(count, from + ELEMENTS_PER_WALK);
    const found: Element[] = [];
    if (sorted !== undefined) sorted.each(from, to, (member, score) => found.push([member, scoreText(score)]));
    else if (hash !== undefined) tree.each(from, to, (key, value) => found.push(fieldOf(hash, key, value)));
    else tree.each(from, to, (key, value) => found.push([type === 'set' ? memberOfKey(key) : value]));
    yield* found;
  }
}

function fieldOf(hash: Hash, key: string, value: string): Element {
  const atMs = hash.expiryOf(key);
  return atMs === 0 ? [memberOfKey(key), value] : [memberOfKey(key), value, `${atMs}`];
}
