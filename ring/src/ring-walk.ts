import { type Assignment, mayTakeSlot, reassignSlot } from './assignment.js';
import { partitionStarts, type TokenRing } from './token-ring.js';

/** State of one pass over all partitions, in which each walks the token ring to find nodes for its replicas. */
interface RingWalkState {
  readonly assignment: Assignment;
  readonly ring: TokenRing;
  /** For each partition, the index of the first ring token at or after its start. */
  readonly starts: Uint32Array;
  /** Skip pointers with path compression: for each ring token, a later one such that all nodes in between are full. */
  readonly skip: Uint32Array;
  /** For each node, the last partition whose ring walk visited it, so that one walk considers a node only once. */
  readonly visitedBy: Int32Array;
  /** Number of nodes that still hold fewer replica slots than their quota. */
  belowQuota: number;
}

/**
 * Fills and moves slots by walking the ring: each partition looks, from its start clockwise, for nodes below their
 * quota, and gives them the slots of owners above theirs, placeholders' slots first. This is the preference list of
 * Dynamo (DeCandia et al. 2007, section 4.6) with the rule of consistent hashing with bounded loads (Mirrokni, Thorup,
 * Zadimoghaddam 2016): a full node is passed over.
 *
 * The first round looks only at as many nodes as a partition has replicas, the next at four times as many, the last
 * at all, so that partitions which come late in a round are not left with distant nodes. No step is undone, so a few
 * slots may be left over that no single step can place: augment.ts moves others out of their way.
 */
export function walkRing(assignment: Assignment, ring: TokenRing): void {
  const starts = partitionStarts(ring, assignment.partitions);
  for (const reach of [assignment.replicas, 4 * assignment.replicas, Number.POSITIVE_INFINITY]) {
    const walk: RingWalkState = {
      assignment,
      ring,
      starts,
      skip: Uint32Array.from(ring.nodes.keys()),
      visitedBy: new Int32Array(assignment.nodes).fill(-1),
      belowQuota: assignment.quotas.reduce((count, quota, node) => count + (assignment.load[node] < quota ? 1 : 0), 0),
    };
    for (let partition = 0; partition < assignment.partitions && walk.belowQuota > 0; partition++) {
      if (hasOwnerAboveQuota(assignment, partition)) walkFrom(walk, partition, reach);
    }
  }
}

/** Walks the ring clockwise from a partition's start, over at most `reach` nodes, giving slots to those below quota. */
function walkFrom(walk: RingWalkState, partition: number, reach: number): void {
  const { assignment, ring, visitedBy } = walk;
  const { load, quotas } = assignment;
  const tokens = ring.nodes.length;
  let token = walk.starts[partition];
  let met = 0;
  for (let passed = 0; passed < tokens && met < reach && walk.belowQuota > 0; passed++) {
    if (reach === Number.POSITIVE_INFINITY) {
      const wanted = firstBelowQuota(walk, token);
      passed += (wanted - token + tokens) % tokens;
      token = wanted;
    }
    const node = ring.nodes[token];
    token = token + 1 === tokens ? 0 : token + 1;
    if (visitedBy[node] === partition) continue;
    visitedBy[node] = partition;
    met++;
    if (load[node] >= quotas[node]) continue;
    const slot = chooseSlotForNode(assignment, partition, node);
    if (slot < 0) continue;
    reassignSlot(assignment, slot, node);
    if (load[node] === quotas[node]) walk.belowQuota--;
    if (!hasOwnerAboveQuota(assignment, partition)) return;
  }
}

/** The first token from here on whose node is below its quota; one must exist. Union-find with path halving. */
function firstBelowQuota(walk: RingWalkState, from: number): number {
  const { skip, ring } = walk;
  const { load, quotas } = walk.assignment;
  let token = from;
  while (true) {
    if (skip[token] === token) {
      const node = ring.nodes[token];
      if (load[node] < quotas[node]) return token;
      skip[token] = token + 1 === skip.length ? 0 : token + 1;
    }
    skip[token] = skip[skip[token]];
    token = skip[token];
  }
}

function hasOwnerAboveQuota(assignment: Assignment, partition: number): boolean {
  const { owners, replicas, load, quotas } = assignment;
  for (let slot = partition * replicas; slot < (partition + 1) * replicas; slot++) {
    if (load[owners[slot]] > quotas[owners[slot]]) return true;
  }
  return false;
}

/** The slot of this partition that `node` should take: a placeholder's, else that of the owner most above quota. */
function chooseSlotForNode(assignment: Assignment, partition: number, node: number): number {
  const { owners, replicas, load, quotas, nodes } = assignment;
  let best = -1;
  let bestSurplus = 0;
  for (let slot = partition * replicas; slot < (partition + 1) * replicas; slot++) {
    const owner = owners[slot];
    const surplus = owner >= nodes ? Number.POSITIVE_INFINITY : load[owner] - quotas[owner];
    if (surplus > bestSurplus && mayTakeSlot(assignment, slot, node)) {
      best = slot;
      bestSurplus = surplus;
    }
  }
  return best;
}
