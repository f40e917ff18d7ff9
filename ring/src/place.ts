import { type Assignment, emptyAssignment, formerLoads } from './assignment.js';
import { meetQuotasByAugmentingPaths } from './augment.js';
import { keepFormerOwners } from './keep.js';
import { minimizeMovement } from './minimize-movement.js';
import { balancePreference } from './preference-order.js';
import { type Problem, problemOf } from './problem.js';
import { slotQuotas } from './quotas.js';
import { walkRing } from './ring-walk.js';
import { tokenRing } from './token-ring.js';
import type { Placement, PlacementInput } from './topology.js';

/**
 * Computes the placement table. A pure function: the same on every machine and for every order of nodes.
 *
 * - Every node holds its fair share ({@link fairShares}) of the slots, rounded down or up, and comes first, second,
 *   … in the preference lists in proportion.
 * - No partition has two replicas in one zone where there are as many zones as replicas, nor on one host where there
 *   are as many hosts; where there are fewer, the replicas are spread over them as evenly as they can be.
 * - With `previous`, movement is minimal: a join copies the slots of the node that joined, a leave those of the node
 *   that left, and no table with the same loads copies less.
 *
 * Time grows with partitions × replicas and the number of tokens; 4,096 partitions on 1,000 nodes take well below
 * 200 ms.
 *
 * @throws RangeError when the input is not a topology: no nodes, doubled ids, weights that are not above 0, a number
 *   of partitions that is no power of two or not that of `previous`.
 * @example
 * const ids = ['a', 'b', 'c'];
 * const nodes = ids.map((id) => ({ id, weight: 1, zone: '', host: id }));
 * const before = place({ nodes, partitions: 256, replicas: 3 });
 * const grown = [...nodes, { id: 'd', weight: 1, zone: '', host: 'd' }];
 * const after = place({ nodes: grown, partitions: 256, replicas: 3, previous: { ids, placement: before } });
 * movement(before, ids, after, [...ids, 'd']); // { moved: 192, necessary: 192 }
 */
export function place(input: PlacementInput): Placement {
  const problem = problemOf(input);
  const { partitions, replicas, given } = problem;
  const assignment = assignSlots(problem);
  balancePreference(assignment);
  return { partitions, replicas, owners: Uint16Array.from(assignment.owners, (node) => given[node]) };
}

/** Gives each node its share of the slots, and moves as few as possible. The owners are in no balanced order yet. */
export function assignSlots({ nodes, partitions, replicas, domains, shares, former }: Problem): Assignment {
  const quotas = slotQuotas(shares, formerLoads(former, nodes.length), partitions, replicas, domains);
  const assignment = emptyAssignment(partitions, replicas, domains, quotas, former);
  keepFormerOwners(assignment);
  walkRing(assignment, tokenRing(nodes));
  meetQuotasByAugmentingPaths(assignment);
  minimizeMovement(assignment);
  return assignment;
}
