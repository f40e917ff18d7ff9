import { Namespace, type WireStamp } from '@memdb/protocol';
import type { SimCluster } from '../world/sim-cluster.js';
import type { BrokenPromises } from './broken-promise.js';
import { hashedKey } from './hashed-key.js';

/** Every replica has the version that a call at consistency `all` has just written or read, or a later one. `epoch` is that of its start. */
export function checkHeldByAll(
  cluster: SimCluster,
  key: string,
  { counter }: WireStamp,
  epoch: number | undefined,
  broken: BrokenPromises,
): void {
  const { topology, durability, world } = cluster;
  if (topology === undefined || topology.epoch !== epoch || durability !== 'sync') return;
  const { hash, view, bytes } = hashedKey(key, topology);
  const nodes = cluster.members
    .filter((name) => world.isRunning(name))
    .map((name) => [name, cluster.node(name)] as const);
  // The coordinator has counted the replicas of its own epoch.
  if (nodes.some(([, { replication }]) => replication?.sets.epoch !== epoch)) return;
  for (const [name, { replication, store }] of nodes) {
    if (replication?.sets.ofHash(hash).coordinates !== true) continue;
    const held = store?.serial.peek(Namespace.key, hash, view, 0, bytes.length).stamp.counter ?? counter;
    if (held < counter) broken.add(`@${counter} was answered at consistency all, but ${name} has only @${held}`, key);
  }
}
