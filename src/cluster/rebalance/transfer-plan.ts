import type { WireTopology } from '@memdb/protocol';
import { isSameSet, nodeOf, preferenceListOf } from '../epochs/epoch-roles.js';

/** A partition whose replicas are changing, as one of the next replicas sees it. */
export interface FillPlan {
  readonly partition: number;
  /** The current replicas, except this node. */
  readonly sources: readonly number[];
  /**
   * How many current replicas' data this node needs, so that every majority of them includes one
   * (docs/design/membership.md#moving-partitions). For an even number half is enough. That matters with replication
   * factor 2, where removing a dead replica leaves only one source.
   */
  readonly needed: number;
  /** Whether this node is a current replica. Its own data then counts towards `needed`. */
  readonly isReplica: boolean;
}

/** The partitions that a node gains in the pending reconfiguration, or keeps while their other replicas change. */
export function fillPlans(topology: WireTopology, self: number): FillPlan[] {
  const { pending, owners, replicas, partitions } = topology;
  if (pending === undefined) return [];
  const plans: FillPlan[] = [];
  for (let partition = 0; partition < partitions; partition++) {
    const now = preferenceListOf(owners, replicas, partition);
    const then = preferenceListOf(pending.owners, pending.replicas, partition);
    if (!then.includes(self) || isSameSet(now, then)) continue;
    plans.push({
      partition,
      sources: [...now].filter((replica) => replica !== self),
      needed: Math.ceil(now.length / 2),
      isReplica: now.includes(self),
    });
  }
  return plans;
}

/** Partitions that a node used to own and has to hand over, because it may hold a write that no other node has. */
export function formerPartitions(topology: WireTopology, self: number): number[] {
  const mine = topology.former.filter(
    ({ partition, node }) => node === self && !isReplicaOf(topology, self, partition),
  );
  return mine.map(({ partition }) => partition);
}

/**
 * The partitions that a node must have dropped before it enters `topology`. Any data in them is left from an aborted
 * reconfiguration and must not be served later, since deletions that hide it may have been purged. `filling` is the
 * epoch that began the reconfiguration for which the node is filling partitions; 0 for none.
 *
 * Partitions of which it is a listed former replica are kept, because they are not purged. A removed node never owns
 * anything again, and keeps all its data for inspection.
 */
export function leftoversBefore(topology: WireTopology, self: number, filling: number): number[] {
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

/** Whether a node is a replica of a partition, now or after the pending reconfiguration. */
export function isReplicaOf({ owners, replicas, pending }: WireTopology, node: number, partition: number): boolean {
  if (preferenceListOf(owners, replicas, partition).includes(node)) return true;
  return pending !== undefined && preferenceListOf(pending.owners, pending.replicas, partition).includes(node);
}
