import { partitionOfHash } from '@memdb/protocol';
import type { Node } from '../../../../src/node/node.js';
import type { Store } from '../../../../src/storage/store.js';
import type { BrokenPromises } from './broken-promise.js';

/**
 * Checks two rules of a node's store at the moment when they apply. Clients would notice a breach only after a rare
 * series of further faults, which 80 seeds did not bring about.
 */
export function watchStore(name: string, { store }: Node, broken: BrokenPromises): void {
  if (store === undefined) return;
  if (store.durability !== 'none') watchSnapshots(name, store, broken);
  watchGenerations(name, store, broken);
}

/** A snapshot for a backup holds no record that a power cut could still take from the node. */
function watchSnapshots(name: string, store: Store, broken: BrokenPromises): void {
  const take = store.snapshot.bind(store);
  store.snapshot = () => {
    const snapshot = take();
    for (const { segment, bytes } of snapshot?.segments ?? []) {
      if (bytes <= segment.durableOffset) continue;
      broken.add(
        `a snapshot of ${name} holds ${bytes} bytes of a segment, of which ${segment.durableOffset} are synced`,
      );
    }
    return snapshot;
  };
}

/** A node that drops a partition does not continue its counter entries there (docs/design/counters.md). */
function watchGenerations(name: string, store: Store, broken: BrokenPromises): void {
  const { entries } = store;
  /** By partition, the highest generation that was in use at its last drop, and so far. */
  const used = new Map<number, number>();
  const ended = new Map<number, number>();
  const drop = store.dropPartition.bind(store);
  store.dropPartition = (partition, done) => {
    ended.set(partition, Math.max(entries.generationOf(partition), used.get(partition) ?? 0));
    drop(partition, done);
  };
  const append = entries.append.bind(entries);
  entries.append = (hash, bytes, nameStart, nameLength, list, index) => {
    const partition = partitionOfHash(hash, store.placement.partitions);
    const generation = list.generation(index);
    used.set(partition, Math.max(generation, used.get(partition) ?? 0));
    if (generation <= (ended.get(partition) ?? -1)) {
      broken.add(`${name} dropped partition ${partition}, and continues an entry of generation ${generation} there`);
    }
    return append(hash, bytes, nameStart, nameLength, list, index);
  };
}
