import { CollectionType, viewOf } from '@memdb/protocol';
import { latin1Of } from '../model/page.js';
import type { Store } from '../storage/store.js';
import { type Collection, decodeRoot } from './collection.js';

export interface StoredDatabaseRoot {
  readonly collection: Collection;
  readonly version: number;
}

/**
 * This replica's state of the atomic database under `key`, which may be behind that of other replicas. Undefined if the
 * key holds no database, and `incomplete` while some of its pages are missing here.
 */
export function storedDatabaseRoot(
  store: Store,
  key: Uint8Array,
  hash: number,
): StoredDatabaseRoot | 'incomplete' | undefined {
  const { found } = store;
  if (!store.lookup(hash, viewOf(key), 0, key.length) || !found.serial || !found.head.isCollection) return undefined;
  found.verify();
  const root = found.bytes.subarray(found.valueStart, found.valueStart + found.valueLength);
  if (!store.pages.hasAllPagesOfRoot(root)) return 'incomplete';
  const { collection } = decodeRoot(latin1Of(root, 0, root.length));
  return collection?.type === CollectionType.database ? { collection, version: found.counter } : undefined;
}
