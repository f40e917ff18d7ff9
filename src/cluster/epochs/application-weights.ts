import {
  databaseKeyPrefix,
  keyHash,
  partitionOfHash,
  Removal,
  serversOf,
  viewOf,
  type WireNode,
  type WireTopology,
} from '@memdb/protocol';

export type Layout = Pick<WireTopology, 'hashSeed' | 'partitions' | 'applications'>;

export function partitionOfDatabase(layout: Layout, database: number): number {
  return partitionOfKey(layout, databaseKeyPrefix(database));
}

export function partitionOfKey({ hashSeed, partitions }: Layout, key: Uint8Array): number {
  return partitionOfHash(keyHash(key, viewOf(key), 0, key.length, hashSeed), partitions);
}

/** By partition: the limits of the applications whose database 0 lies in it (docs/design/placement.md#applications). */
export function weightsOf(layout: Layout): Float64Array {
  const weights = new Float64Array(layout.partitions);
  for (const { first, limitBytes, removal } of layout.applications?.all ?? [])
    if (removal === Removal.none) weights[partitionOfDatabase(layout, first)] += limitBytes;
  return weights;
}

/** By node number: the weights of its partitions. */
export function loadsOf(rows: readonly (readonly number[])[], weights: Float64Array): number[] {
  const loads: number[] = [];
  for (const [partition, row] of rows.entries())
    for (const node of row) loads[node] = (loads[node] ?? 0) + weights[partition];
  return loads;
}

/** By node number: its part of the weight of its server. */
export function capacitiesOf(nodes: readonly WireNode[]): number[] {
  const capacities: number[] = [];
  for (const server of serversOf(nodes.filter(({ standing }) => standing !== 'departing')))
    for (const { number, weight } of server) capacities[number] = weight / server.length;
  return capacities;
}
