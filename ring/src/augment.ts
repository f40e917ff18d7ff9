import {
  type Assignment,
  mayLeaveHost,
  mayTakeSlot,
  ownedBefore,
  reassignSlot,
  type SlotMove,
  slotsByOwner,
} from './assignment.js';
import { membersOf } from './groups.js';

/**
 * Brings every node to exactly its quota by chains of moves: a node above its quota gives a slot to another, which
 * gives one of its own to a third, and so on until a node below its quota. Each chain is a cheapest augmenting path
 * of the flow partition → zone → host → node (Ford and Fulkerson; a step costs 1 when it gives up an existing replica,
 * else 0), so the loop ends, and ends with every quota met, whenever a table with these loads exists.
 *
 * quotas.ts only sets quotas for which such a table exists.
 */
export function meetQuotasByAugmentingPaths(assignment: Assignment): void {
  while (assignment.load.some((held, owner) => held > assignment.quotas[owner])) {
    const path = cheapestPath(assignment);
    if (path === undefined) throw new Error('no table has these loads: the quotas contradict the failure domains');
    for (const step of path) reassignSlot(assignment, step.slot, step.node);
  }
}

/**
 * 0-1 breadth-first search (one list per cost), starting from all nodes above their quota at once.
 *
 * The vertices are nodes and *opened slots*: slots whose owner would be removed. The nodes that may take an opened slot
 * depend only on where the new owner enters the flow network: at the partition, at the old owner's zone, or at its
 * host. Each of these is entered at most once. That makes the chain a simple path of the flow network, so its steps are
 * valid together although each was checked separately.
 */
function cheapestPath(assignment: Assignment): SlotMove[] | undefined {
  const { owners, replicas, nodes, load, quotas, hostOf, zoneOf, domains } = assignment;
  const slotsOf = slotsByOwner(assignment);
  const reachedBy = new Int32Array(load.length).fill(unreachedMarker);
  const entered = new Set<number>();
  const nodesOfHost = membersOf(domains.hostOf, domains.hosts);
  const nodesOfZone = membersOf(domains.zoneOf, domains.zones);
  const everyNode = Array.from({ length: nodes }, (_, node) => node);

  /** The search frontier: vertices reached at the current path cost. A node is stored as its index, a slot as ~slot. */
  let level: number[] = [];
  for (let owner = 0; owner < load.length; owner++) {
    if (load[owner] <= quotas[owner]) continue;
    reachedBy[owner] = startNodeMarker;
    level.push(owner);
  }
  while (level.length > 0) {
    const nextLevel: number[] = [];
    // The list grows during the loop, so vertices at no extra cost are visited in this round.
    for (const vertex of level) {
      if (vertex < 0) {
        offerSlot(~vertex);
        continue;
      }
      if (load[vertex] < quotas[vertex]) return pathTo(vertex);
      for (const slot of slotsOf[vertex]) {
        const losesReplica = ownedBefore(assignment, Math.floor(slot / replicas), vertex);
        (losesReplica ? nextLevel : level).push(~slot);
      }
    }
    level = nextLevel;
  }
  return undefined;

  function offerSlot(slot: number): void {
    const host = hostOf[owners[slot]];
    const zone = zoneOf[owners[slot]];
    const base = Math.floor(slot / replicas) * (1 + domains.zones + domains.hosts);
    if (mayLeaveHost(assignment, slot)) {
      if (markVertexEntered(base)) offerSlotToNodes(slot, everyNode);
      if (zone < domains.zones && markVertexEntered(base + 1 + zone)) offerSlotToNodes(slot, nodesOfZone[zone]);
    }
    if (host < domains.hosts && markVertexEntered(base + 1 + domains.zones + host))
      offerSlotToNodes(slot, nodesOfHost[host]);
  }

  function markVertexEntered(vertex: number): boolean {
    if (entered.has(vertex)) return false;
    entered.add(vertex);
    return true;
  }

  function offerSlotToNodes(slot: number, candidates: readonly number[]): void {
    for (const node of candidates) {
      if (reachedBy[node] !== unreachedMarker || !mayTakeSlot(assignment, slot, node)) continue;
      reachedBy[node] = slot;
      level.push(node);
    }
  }

  function pathTo(end: number): SlotMove[] {
    const steps: SlotMove[] = [];
    for (let node = end; reachedBy[node] !== startNodeMarker; node = owners[reachedBy[node]]) {
      steps.push({ slot: reachedBy[node], node });
    }
    return steps;
  }
}

/** Sentinels in the path search's predecessor array: -1 for a node not reached yet, -2 for a start node. */
const unreachedMarker = -1;
const startNodeMarker = -2;
