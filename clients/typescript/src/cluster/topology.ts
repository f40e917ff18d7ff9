import { formatOf, formatUuid, type WireTopology } from '@memdb/protocol';

/** One node of the cluster. `number` names it in errors and in `db.admin`; `id` is its UUID. */
export interface NodeDescription {
  readonly number: number;
  readonly id: string;
  /** The address at which the node accepts connections, as "host:port". */
  readonly address: string;
  readonly zone: string;
  readonly host: string;
}

/** The nodes of the cluster and the replicas of each partition, as the client last learned them. */
export interface TopologyDescription {
  readonly epoch: number;
  readonly clusterId: string;
  /** The version of the format that the nodes use. Collections need 3. */
  readonly format: number;
  readonly partitions: number;
  /** The number of replicas of each partition. */
  readonly replicas: number;
  readonly nodes: readonly NodeDescription[];
  /**
   * For each partition, its preference list: the node numbers of its replicas, in the order in which they are tried.
   */
  readonly owners: readonly (readonly number[])[];
  /** While partitions move, the preference lists that they move to. */
  readonly pendingOwners?: readonly (readonly number[])[];
}

export function describeTopology(topology: WireTopology): TopologyDescription {
  const { partitions, replicas, pending } = topology;
  const listsOf = (table: Pick<WireTopology, 'owners' | 'replicas'>): number[][] =>
    Array.from({ length: partitions }, (_, at) => [
      ...table.owners.subarray(at * table.replicas, (at + 1) * table.replicas),
    ]);
  return {
    owners: listsOf(topology),
    ...(pending && { pendingOwners: listsOf(pending) }),
    epoch: topology.epoch,
    clusterId: formatUuid(topology.clusterId),
    format: formatOf(topology),
    partitions,
    replicas,
    nodes: topology.nodes.map(({ number, uuid, address, zone, host }) => ({ number, id: uuid, address, zone, host })),
  };
}
