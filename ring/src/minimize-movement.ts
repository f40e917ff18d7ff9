import { type Assignment, mayTakeSlot, ownedBefore, reassignSlot, type SlotMove, slotsByOwner } from './assignment.js';

/**
 * Minimises data movement. The earlier steps place one slot at a time and never undo that, so a slot may cost a
 * transfer that an exchange among several nodes would have saved.
 *
 * Such an exchange is a cycle in which each node gives a slot to the next, and more transfers are saved than added.
 * When there is none, no table with these loads moves less (Klein's theorem on minimum-cost flows).
 */
export function minimizeMovement(assignment: Assignment): void {
  for (let cycle = negativeCycle(assignment); cycle.length > 0; cycle = negativeCycle(assignment)) {
    for (const { slot, node } of cycle) reassignSlot(assignment, slot, node);
  }
}

/**
 * Bellman-Ford search for a negative cycle, from all nodes at once: a step costs 1 when it takes a slot from a former
 * owner, and saves 1 when it gives one back to a former owner.
 *
 * Steps are checked separately, yet all steps of a cycle are valid together: two steps that need the same capacity on a
 * host or in a zone could each lead to either node, and then the cheaper one leads to both.
 */
function negativeCycle(assignment: Assignment): SlotMove[] {
  const { owners, replicas, nodes, former, formerReplicas } = assignment;
  const slotsOf = slotsByOwner(assignment);
  /** The cost of the cheapest path found to each node; the empty path costs 0. */
  const costs = new Int32Array(nodes);
  const reachedBy = new Int32Array(nodes).fill(-1);
  // The set grows during iteration, and a node that was removed may be added again.
  const open = new Set(slotsOf.keys());
  for (const node of open) {
    open.delete(node);
    for (const slot of slotsOf[node]) {
      const partition = Math.floor(slot / replicas);
      const cost = costs[node] + (ownedBefore(assignment, partition, node) ? 1 : 0);
      if (cost > 0) continue;
      for (let index = partition * formerReplicas; index < (partition + 1) * formerReplicas; index++) {
        if (former[index] >= 0 && relaxEdge(former[index], slot, cost - 1)) return cycleThrough(node);
      }
      for (let other = 0; cost < 0 && other < nodes; other++) {
        if (relaxEdge(other, slot, cost)) return cycleThrough(node);
      }
    }
  }
  return [];

  /** Bellman-Ford relaxation: records the path to `node` if it is cheaper. Returns whether the path closes a cycle. */
  function relaxEdge(node: number, slot: number, cost: number): boolean {
    if (cost >= costs[node] || !mayTakeSlot(assignment, slot, node)) return false;
    costs[node] = cost;
    reachedBy[node] = slot;
    open.add(node);
    let before = owners[slot];
    while (before !== node && reachedBy[before] >= 0) before = owners[reachedBy[before]];
    return before === node;
  }

  function cycleThrough(start: number): SlotMove[] {
    const steps: SlotMove[] = [];
    let node = start;
    do {
      steps.push({ slot: reachedBy[node], node });
      node = owners[reachedBy[node]];
    } while (node !== start);
    return steps;
  }
}
