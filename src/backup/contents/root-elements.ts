import { byteText, collectionTypeName } from '@memdb/protocol';
import { decodeRoot } from '../../collections/collection.js';
import type { Entry } from '../../collections/entry.js';
import { open } from '../../collections/open.js';
import { PageReader, type PageSource } from '../../collections/page-reader.js';
import type { WorkingSet } from '../../collections/working-set.js';
import { type CollectionHead, type CollectionPart, isPartType, partsOf } from '../../migrate/collection-part.js';
import { CHILD_COUNT_BYTES, PAGE_NAME_BYTES } from '../../model/page.js';
import { elementsOfTree } from '../../redis/commands/collections/plain-values.js';
import { streamStateOf } from '../../redis/commands/streams/groups/stream-state.js';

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
