import { checkTable, type Placement } from './topology.js';

/** The cost of going from one placement to another, in replica slots. */
export interface Movement {
  /** Slots whose owner did not hold the partition before. Each requires copying one partition. */
  readonly moved: number;
  /** Lower bound on the replicas to move: the sum, over all nodes that gain replica slots, of their net gain. */
  readonly necessary: number;
}

/**
 * Counts the partition transfers needed to go from one table to another. Reordering a preference list costs none.
 *
 * @param beforeIds the ids of the nodes in the order in which they were given to `place` for `before`
 * @param afterIds likewise for `after`
 * @throws RangeError when the tables have different numbers of partitions, or more nodes than names.
 */
export function movement(
  before: Placement,
  beforeIds: readonly string[],
  after: Placement,
  afterIds: readonly string[],
): Movement {
  checkTable(before, beforeIds);
  checkTable(after, afterIds);
  const { partitions } = after;
  if (before.partitions !== partitions) {
    throw new RangeError(`tables of ${before.partitions} and ${partitions} partitions cannot be compared`);
  }
  const gained = new Map<string, number>();
  let moved = 0;
  for (let partition = 0; partition < partitions; partition++) {
    const owned = ownersOf(before, beforeIds, partition);
    for (const id of owned) gained.set(id, (gained.get(id) ?? 0) - 1);
    for (const id of ownersOf(after, afterIds, partition)) {
      gained.set(id, (gained.get(id) ?? 0) + 1);
      if (!owned.includes(id)) moved++;
    }
  }
  let necessary = 0;
  for (const slots of gained.values()) necessary += Math.max(0, slots);
  return { moved, necessary };
}

function ownersOf(table: Placement, ids: readonly string[], partition: number): string[] {
  const row = table.owners.subarray(partition * table.replicas, (partition + 1) * table.replicas);
  return Array.from(row, (node) => ids[node]);
}
