import { type Assignment, formerLoads, mayTakeSlot, reassignSlot } from './assignment.js';

/**
 * Gives each partition back to its former owners, as far as the placement rules allow. At the start, placeholders hold
 * all slots (see `Assignment`).
 *
 * Where the rules do not allow it (the partition now has fewer replicas, or its owners now share a failure domain), the
 * owners furthest above their quota lose the slot: they have to give up slots in any case.
 */
export function keepFormerOwners(assignment: Assignment): void {
  const { partitions, replicas, nodes, owners, quotas, former, formerReplicas } = assignment;
  const surplus = formerLoads(former, nodes).map((held, node) => held - quotas[node]);
  for (let partition = 0; partition < partitions; partition++) {
    const first = partition * replicas;
    const row = [...former.subarray(partition * formerReplicas, (partition + 1) * formerReplicas)];
    const present = row.filter((node) => node >= 0);
    // A stable sort: equal surplus keeps the order of preference.
    for (const node of [...present].sort((a, b) => surplus[a] - surplus[b])) {
      const slot = findUnfilledSlot(assignment, partition, node);
      if (slot < 0) surplus[node]--;
      else reassignSlot(assignment, slot, node);
    }
    const kept = new Set(owners.subarray(first, first + replicas));
    const ordered = present.filter((node) => kept.has(node));
    for (const owner of owners.slice(first, first + replicas)) if (owner >= nodes) ordered.push(owner);
    owners.set(ordered, first);
  }
}

/** Finds an unfilled replica slot of the partition for the node, preferably one reserved for its host; -1 if none. */
function findUnfilledSlot(assignment: Assignment, partition: number, node: number): number {
  const { owners, replicas, nodes, hostOf } = assignment;
  let found = -1;
  for (let slot = partition * replicas; slot < (partition + 1) * replicas; slot++) {
    if (owners[slot] < nodes || !mayTakeSlot(assignment, slot, node)) continue;
    if (hostOf[owners[slot]] === hostOf[node]) return slot;
    found = slot;
  }
  return found;
}
