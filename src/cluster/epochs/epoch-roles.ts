import { serversOf, type WireNode, type WireTopology } from '@memdb/protocol';

/** Name of the meta record that holds the epoch in force. */
export const EPOCH_META = 'epoch';

/** The nodes that vote on the next epoch: the first committed member of each server (docs/design/owners.md#epochs). */
export function votersOf(topology: WireTopology): number[] {
  const members = topology.nodes.filter(({ standing }) => standing === 'member');
  return serversOf(members).map(([first]) => first.number);
}

export function nodeOf(topology: WireTopology, number: number): WireNode | undefined {
  return topology.nodes.find((node) => node.number === number);
}

/** A partition's preference list. */
export function rowOf(owners: Uint16Array, replicas: number, partition: number): Uint16Array {
  return owners.subarray(partition * replicas, (partition + 1) * replicas);
}
