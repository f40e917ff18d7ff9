import { ABOVE_ALL_NAMES, byteText, Namespace, textBytes, viewOf } from '@memdb/protocol';
import { nameHash, RecordKind } from '../../../../src/model/record.js';
import type { Store } from '../../../../src/storage/store.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { BrokenPromises } from './broken-promise.js';

/** A complete tree of database 0 has only names with a record, and each of `keys` in its scope whose value never expires. */
export function checkNameTrees(cluster: SimCluster, keys: readonly string[], broken: BrokenPromises): void {
  for (const node of cluster.members) {
    const { store, topology } = cluster.node(node);
    if (store === undefined || topology === undefined) continue;
    const trees = store.orderedNames.all.flatMap(({ database, scopes }) => (database === 0 ? scopes.trees : []));
    for (const tree of trees.filter(({ isComplete }) => isComplete)) {
      const listed = new Set<string>();
      tree.walk(
        '',
        ABOVE_ALL_NAMES,
        false,
        (bytes, length) => listed.add(byteText(bytes.subarray(0, length))).size > 0,
      );
      for (const name of listed)
        if (!lookUp(store, name, topology.hashSeed)) broken.add(`a tree of ${node} has it without a record`, name);
      for (const name of keys.map((key) => byteText(Buffer.from(key)))) {
        if (!name.startsWith(tree.scope) || listed.has(name) || !lookUp(store, name, topology.hashSeed)) continue;
        const { kind, expiresAtMs } = store.found;
        if (kind === RecordKind.value && expiresAtMs === 0) broken.add(`a tree of ${node} lacks it`, name);
      }
    }
  }
}

function lookUp(store: Store, name: string, hashSeed: number): boolean {
  const key = textBytes(name);
  return store.lookup(nameHash(Namespace.key, key, hashSeed), viewOf(key), 0, key.length);
}
