import { decodeTopology, survivorsOf, viewOf, type WireNode, type WireTopology } from '@memdb/protocol';
import { holdsForMajority, votersAmong } from '../../model/majority.js';

/** Name of the metadata record in the log that holds the current topology. */
export const EPOCH_META = 'epoch';

/**
 * Decodes the topology of an epoch from its stored or transmitted form. Throws `ProtocolError` when it is malformed.
 */
export function decodeEpochTopology(encoded: Uint8Array): WireTopology {
  return decodeTopology(encoded, viewOf(encoded), 0, encoded.length);
}

/** The Paxos voters for the next epoch: the first full member of each server, unless it is fenced (docs/design/membership.md#epochs). */
export function votersOf(topology: WireTopology): number[] {
  return votersAmong(survivorsOf(topology)).map(({ number }) => number);
}

/**
 * Whether the members for which `holds` is true are enough for a node to take clients. They are if they have most replicas of every
 * partition. Most voters are enough too, unless the other members have those replicas. So any two such sets share a member.
 */
export function hasServingMajority(topology: WireTopology, holds: (member: number) => boolean): boolean {
  const members = survivorsOf(topology).map(({ number }) => number);
  if (!holdsForMajority(votersOf(topology), holds)) return hasEveryPartition(topology, members.filter(holds));
  return !hasEveryPartition(
    topology,
    members.filter((member) => !holds(member)),
  );
}

/** Whether these members are most replicas of every partition, before and after a pending move. */
function hasEveryPartition(topology: WireTopology, members: readonly number[]): boolean {
  if (members.length === 0) return false;
  const counted = new Set(members);
  return [topology, topology.pending ?? topology].every(({ owners, replicas }) => {
    for (let first = 0; first < owners.length; first += replicas) {
      let count = 0;
      for (let at = first; at < first + replicas; at++) if (counted.has(owners[at])) count++;
      if (2 * count <= replicas) return false;
    }
    return true;
  });
}

export function nodeOf(topology: WireTopology, number: number): WireNode | undefined {
  return topology.nodes.find((node) => node.number === number);
}

/**
 * The node numbers of a partition's replicas, in order of preference. `owners` has `replicas` entries per partition.
 */
export function preferenceListOf(owners: Uint16Array, replicas: number, partition: number): Uint16Array {
  return owners.subarray(partition * replicas, (partition + 1) * replicas);
}

/** The preference lists of a table. It keeps them, since making one costs more than looking up a key. */
export class PreferenceLists {
  readonly #table: ReplicaTable;
  readonly #lists: (Uint16Array | undefined)[];

  constructor(owners: Uint16Array, replicas: number) {
    this.#table = { owners, replicas };
    this.#lists = new Array(owners.length / replicas).fill(undefined);
  }

  /** Hot path. */
  of(partition: number): Uint16Array {
    this.#lists[partition] ??= preferenceListOf(this.#table.owners, this.#table.replicas, partition);
    return this.#lists[partition];
  }
}

export type ReplicaTable = Pick<WireTopology, 'replicas' | 'owners'>;

/** The preference list of each partition. */
export function preferenceListsOf({ owners, replicas }: ReplicaTable): number[][] {
  return Array.from({ length: owners.length / replicas }, (_, at) => [...preferenceListOf(owners, replicas, at)]);
}

/** Copies the topology with a new value of one setting; undefined unsets it. */
export function withSettingValue(topology: WireTopology, name: string, value: string | undefined): WireTopology {
  const others = topology.settings.filter((setting) => setting.name !== name);
  const settings = value === undefined ? others : [...others, { name, value }];
  return { ...topology, settings: settings.sort((a, b) => (a.name < b.name ? -1 : 1)) };
}

/** Whether two preference lists name the same nodes, in whatever order. */
export function hasSameReplicas(one: Uint16Array, other: Uint16Array): boolean {
  return one.length === other.length && one.every((node) => other.includes(node));
}

/** Whether every partition keeps the same replicas, in whatever order. */
export function keepsAllReplicaSets(topology: WireTopology, next: ReplicaTable): boolean {
  for (let partition = 0; partition < topology.partitions; partition++) {
    const now = preferenceListOf(topology.owners, topology.replicas, partition);
    if (!hasSameReplicas(preferenceListOf(next.owners, next.replicas, partition), now)) return false;
  }
  return true;
}

export function joiningNodesOf({ nodes }: WireTopology): number[] {
  return nodes.filter(({ standing }) => standing === 'joining').map(({ number }) => number);
}

/**
 * Whether the pending reconfiguration moves nothing yet, while the nodes connect to the joining ones
 * (docs/design/membership.md#connecting-first), or prepare its next step. Any other that moves nothing is committed at once.
 */
export function isConnecting(topology: WireTopology): boolean {
  return topology.pending !== undefined && keepsAllReplicaSets(topology, topology.pending);
}

/** Whether a node is a replica of a partition, now or after the pending reconfiguration. */
export function isReplicaOf({ owners, replicas, pending }: WireTopology, node: number, partition: number): boolean {
  if (preferenceListOf(owners, replicas, partition).includes(node)) return true;
  return pending !== undefined && preferenceListOf(pending.owners, pending.replicas, partition).includes(node);
}
