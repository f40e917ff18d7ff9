import { RecordKind } from '../../../../src/model/record.js';
import type { Store } from '../../../../src/storage/store.js';
import { hashedKey } from '../checks/hashed-key.js';
import type { SimCluster } from './sim-cluster.js';
import type { SimWorld } from './sim-world.js';

/** Interval at which `runUntilQuiet` checks its predicate. */
const POLL_MS = 250;

export function storeOf(cluster: SimCluster, name: string): Store {
  const { store } = cluster.node(name);
  if (store === undefined) throw new Error(`${name} has no store`);
  return store;
}

/** The hash of a key in this cluster. */
export function hashOf(cluster: SimCluster, key: string): number {
  return hashedKey(key, storeOf(cluster, cluster.names[0]).placement).hash;
}

/** The partition of a key in this cluster. */
export function partitionOf(cluster: SimCluster, key: string): number {
  return hashedKey(key, storeOf(cluster, cluster.names[0]).placement).partition;
}

/** Keys `prefix-0`, `prefix-1` … in the same partition as `key`. */
export function keysBeside(cluster: SimCluster, key: string, prefix: string, count: number): string[] {
  const keys: string[] = [];
  for (let index = 0; keys.length < count; index++) {
    if (partitionOf(cluster, `${prefix}-${index}`) === partitionOf(cluster, key)) keys.push(`${prefix}-${index}`);
  }
  return keys;
}

/** Stores a version in one replica only, as if its coordinator were gone. No stream sends it to the others. */
export function storeOnOneReplica(
  cluster: SimCluster,
  name: string,
  key: string,
  value: string | undefined,
  counter: number,
  node = 99,
): void {
  const store = storeOf(cluster, name);
  const bytes = Buffer.from(key + (value ?? ''));
  const length = Buffer.byteLength(key);
  const { hash } = hashedKey(key, store.placement);
  const kind = value === undefined ? RecordKind.tombstone : RecordKind.value;
  store.append(kind, counter, node, hash, bytes, 0, length, bytes, length, bytes.length - length, 0);
  store.commit();
  // A node's clock is past every version that it holds.
  cluster.node(name).lamport?.observe(counter);
}

/** Whether the anti-entropy tables of all nodes are equal, ignoring tombstones that some node has purged. */
export function equalTables(cluster: SimCluster): boolean {
  const { partitions } = storeOf(cluster, cluster.names[0]).placement;
  for (let partition = 0; partition < partitions; partition++) {
    const allVersions = cluster.names.map((name) => storeOf(cluster, name).partitionVersions);
    const highest = allVersions
      .map((versions) => versions.watermarkOf(partition))
      .reduce((top, watermark) => (watermark.counter > top.counter ? watermark : top));
    if (new Set(allVersions.map((versions) => versions.digestTableOf(partition, highest).join())).size !== 1)
      return false;
  }
  return true;
}

/** Number of versions that nodes fetched because replicas differed. */
export function repaired(cluster: SimCluster): number {
  return metricSum(cluster, 'audit_repaired_total');
}

export function metricSum(cluster: SimCluster, metric: string): number {
  return cluster.names.reduce((sum, name) => sum + (cluster.ports(name).telemetry.metric(metric) ?? 0), 0);
}

/** Number of tombstones on all nodes together. */
export function tombstones(cluster: SimCluster): number {
  return cluster.names.reduce((sum, name) => sum + storeOf(cluster, name).stats().tombstones, 0);
}

/** Like `SimWorld.runUntil`, for a predicate that is too costly to check after each event. False on timeout. */
export function runUntilQuiet(world: SimWorld, predicate: () => boolean, forMs: number): boolean {
  const deadlineMs = world.nowMs + forMs;
  while (!predicate()) {
    if (world.nowMs >= deadlineMs) return false;
    world.run(world.nowMs + POLL_MS);
  }
  return true;
}
