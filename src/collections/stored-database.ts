import { CollectionType, viewOf } from '@memdb/protocol';
import { liveBytesOf } from '../model/eviction-policy.js';
import { latin1Of } from '../model/page.js';
import type { RootKey } from '../model/root-keys.js';
import type { Store } from '../storage/store.js';
import { type Collection, decodeRoot } from './collection.js';
import { factsOf } from './open.js';
import type { PageReader } from './page-reader.js';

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

/** The bytes of an atomic database's keys and values, and what counts against its limit. Undefined while this replica lacks pages. */
export function storedDatabaseSize(
  store: Store,
  pages: PageReader,
  { key, hash }: RootKey,
): { readonly bytes: number; readonly liveBytes: number } | undefined {
  const root = storedDatabaseRoot(store, key, hash);
  if (root === 'incomplete') return undefined;
  if (root === undefined) return { bytes: 0, liveBytes: 0 };
  const { bytes } = root.collection;
  return { bytes, liveBytes: liveBytesOf(bytes, factsOf(root.collection, pages).keys) };
}
