import type { WireTopology } from '@memdb/protocol';
import { fencedMembersOf } from '@memdb/protocol';
import { hasSameReplicas, isReplicaOf, nodeOf, preferenceListOf } from '../epochs/epoch-roles.js';

/** Where this node, a future replica of a partition whose replica set is changing, must copy that partition from. */
export interface PartitionCopyPlan {
  readonly partition: number;
  /** The current replicas, except this node. */
  readonly sources: readonly number[];
  /**
   * Number of current replicas whose data this node must copy, so that it overlaps every write majority
   * (docs/design/membership.md#moving-partitions). For an even number half is enough. That matters with replication
   * factor 2, where removing a dead replica leaves only one source. After a promotion, all that survive may be fewer.
   */
  readonly needed: number;
  /** Whether this node already is a replica of the partition. It then counts as one of the `needed` sources. */
  readonly isReplica: boolean;
}

/** The partitions that a node gains in the pending reconfiguration, or keeps while their other replicas change. */
export function planPartitionCopies(topology: WireTopology, self: number): PartitionCopyPlan[] {
  const { pending, owners, replicas, partitions } = topology;
  if (pending === undefined) return [];
  const fenced = fencedMembersOf(topology);
  const plans: PartitionCopyPlan[] = [];
  for (let partition = 0; partition < partitions; partition++) {
    const now = preferenceListOf(owners, replicas, partition);
    const then = preferenceListOf(pending.owners, pending.replicas, partition);
    if (!then.includes(self) || hasSameReplicas(now, then)) continue;
    const surviving = [...now].filter((replica) => !fenced.includes(replica));
    plans.push({
      partition,
      sources: surviving.filter((replica) => replica !== self),
      needed: Math.min(surviving.length, Math.ceil(now.length / 2)),
      isReplica: now.includes(self),
    });
  }
  return plans;
}

/** Partitions that a node used to own and has to hand over, because it may hold a write that no other node has. */
export function partitionsToHandOver(topology: WireTopology, self: number): number[] {
  const mine = topology.former.filter(
    ({ partition, node }) => node === self && !isReplicaOf(topology, self, partition),
  );
  return mine.map(({ partition }) => partition);
}

/**
 * The partitions that a node must erase before it switches to `topology`. Any data in them was copied for an aborted
 * reconfiguration, and could resurrect deleted keys whose tombstones have since been purged. `filling` is the first
 * epoch of the reconfiguration for which the node is copying partitions; 0 for none.
 *
 * Partitions that the node still has to hand over are kept, because their tombstones are not purged. A removed node
 * never serves again, and keeps all its data for inspection.
 */
export function partitionsToEraseBeforeEpoch(topology: WireTopology, self: number, filling: number): number[] {
  const { pending, owners, replicas, partitions } = topology;
  if (nodeOf(topology, self) === undefined) return [];
  const isFilled = pending !== undefined && pending.begun === filling;
  const former = new Set(topology.former.flatMap(({ partition, node }) => (node === self ? [partition] : [])));
  const leftovers: number[] = [];
  for (let partition = 0; partition < partitions; partition++) {
    if (preferenceListOf(owners, replicas, partition).includes(self) || former.has(partition)) continue;
    const joins = pending !== undefined && preferenceListOf(pending.owners, pending.replicas, partition).includes(self);
    if (!joins || !isFilled) leftovers.push(partition);
  }
  return leftovers;
}
