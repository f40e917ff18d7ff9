import { CollectionType } from '@memdb/protocol';
import { type Collection, decodeRoot } from '../../../../src/collections/collection.js';
import { PageReader } from '../../../../src/collections/page-reader.js';
import { Space } from '../../../../src/collections/spaces/space.js';
import type { Store } from '../../../../src/storage/store.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { BrokenPromises } from './broken-promise.js';
import { rootsOf } from './check-pages.js';
import { hashedKey } from './hashed-key.js';
import { flawsOfIndexes, flawsOfJobs, flawsOfKeys, flawsOfPages } from './space-flaws.js';

/** What nodes must hold of spaces (docs/design/spaces.md#invariants). */

type Broken = Pick<BrokenPromises, 'add'>;

function storesOf(cluster: SimCluster): [name: string, store: Store][] {
  return cluster.members.flatMap((name) => {
    const { store, replication } = cluster.node(name);
    return store && replication && cluster.world.isRunning(name) ? [[name, store]] : [];
  });
}

/** The nodes that have any record of a key. */
export function nodesWithRecordOf(cluster: SimCluster, key: string): string[] {
  return storesOf(cluster).flatMap(([name, store]) => {
    const { hash, view, bytes } = hashedKey(key, store.placement);
    return unlessEnded(() => store.lookup(hash, view, 0, bytes.length)) === true ? name : [];
  });
}

/** Whether a node keeps a moment of a space. That of a reader who has gone lasts `PIN_MS.idle`. */
export function hasPins(cluster: SimCluster): boolean {
  return storesOf(cluster).some(
    ([name]) => cluster.node(name).replication?.serial.coordinator.options.commands.pins.size,
  );
}

/** For a cluster at rest. Checks the trees of each space, and that none is open. Returns the keys that hold one on some node. */
export function checkSpaces(cluster: SimCluster, broken: Broken): Set<string> {
  const keys = new Set<string>();
  for (const [name, store] of storesOf(cluster)) {
    for (const [key, root, expiresAtMs] of rootsOf(store)) {
      const { collection } = decodeRoot(root);
      if (collection?.type !== CollectionType.space) continue;
      keys.add(key);
      for (const flaw of flawsOf(collection, new PageReader(store.pages), expiresAtMs !== 0))
        broken.add(`at ${name}, ${flaw}`, key);
    }
    const open = cluster.node(name).replication?.serial.coordinator.options.commands.collections.journals ?? [];
    if (open.some((journal) => journal.keys instanceof Space)) broken.add(`${name} keeps a space open at rest`);
  }
  return keys;
}

function* flawsOf(collection: Collection, pages: PageReader, expires: boolean): Generator<string> {
  const { keys, jobs } = new Space(pages, collection);
  const never = Number.POSITIVE_INFINITY;
  if (keys.count === 0 && jobs === undefined && !expires) yield 'a space is stored that has no key, job or expiry';
  yield* flawsOfKeys(keys, collection.fieldTimes?.firstMs ?? never, jobs?.dueMs ?? never);
  yield* flawsOfPages(pages, keys.tree.top);
  yield* flawsOfIndexes(keys);
  if (collection.jobs !== undefined) yield* flawsOfJobs(pages, collection.jobs);
}

/** A name never has the same version for two values. */
export class SeenVersions {
  readonly #values: Map<string, string> = new Map();

  /** Returns what is wrong, if anything. */
  see(name: string, version: number, value: string | undefined): string | undefined {
    if (value === undefined) return undefined;
    const earlier = this.#values.get(`${version} ${name}`) ?? value;
    this.#values.set(`${version} ${name}`, value);
    return earlier === value ? undefined : `the version ${version} has stood for ${earlier} and for ${value}`;
  }
}
