import { CollectionType } from '@memdb/protocol';
import { type Collection, decodeRoot } from '../../../../src/collections/collection.js';
import { PageReader } from '../../../../src/collections/page-reader.js';
import { sortableNumber } from '../../../../src/collections/sortable-number.js';
import { Space } from '../../../../src/collections/spaces/space.js';
import { Tree } from '../../../../src/collections/tree.js';
import type { Store } from '../../../../src/storage/store.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { BrokenPromises } from './broken-promise.js';
import { rootsOf } from './check-pages.js';
import { hashedKey } from './hashed-key.js';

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

/** For a cluster at rest. Checks the tree of each space, and that none is open. Returns the keys that hold one on some node. */
export function checkSpaces(cluster: SimCluster, broken: Broken): Set<string> {
  const keys = new Set<string>();
  for (const [name, store] of storesOf(cluster)) {
    for (const [key, root] of rootsOf(store)) {
      const { collection } = decodeRoot(root);
      if (collection?.type !== CollectionType.space) continue;
      keys.add(key);
      for (const flaw of flawsOf(collection, new PageReader(store.pages))) broken.add(`at ${name}, ${flaw}`, key);
    }
    const open = cluster.node(name).replication?.serial.coordinator.options.commands.collections.journals ?? [];
    if (open.some((journal) => journal.keys instanceof Space)) broken.add(`${name} keeps a space open at rest`);
  }
  return keys;
}

function flawsOf(collection: Collection, pages: PageReader): string[] {
  const space = new Space(pages, collection);
  const tree = new Tree(pages, collection.top);
  const [listed, wanted, times]: [string[], string[], number[]] = [[], [], []];
  let bytes = 0;
  tree.eachKey(0, tree.count, (key) => {
    if (key.startsWith('e')) return listed.push(key);
    const name = key.slice(1);
    const entry = space.keys.find(name);
    bytes += name.length + (entry.paged?.length ?? entry.bytes);
    return entry.dueMs === 0 || (times.push(entry.dueMs) && wanted.push(`e${sortableNumber(entry.dueMs)}${name}`));
  });
  const [firstMs, rootMs] = [Math.min(...times), collection.fieldTimes?.firstMs ?? Number.POSITIVE_INFINITY];
  return [
    `${listed}` !== `${wanted.sort()}` &&
      `a space lists ${listed.length} expiries, and its keys have ${wanted.length} or others`,
    firstMs !== rootMs && `the first key of a space expires at ${firstMs}, and its root says ${rootMs}`,
    bytes !== collection.space?.bytes && `a space has ${bytes} bytes, and its root says ${collection.space?.bytes}`,
  ].filter((flaw) => flaw !== false);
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
