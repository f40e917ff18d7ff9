import { formerLoads } from '../assignment.js';
import { assignSlots, place } from '../place.js';
import { orderOwners } from '../preference-order.js';
import { type Problem, problemOf } from '../problem.js';
import type { Placement, PlacementInput } from '../topology.js';
import { chooseCopysets } from './choose-copysets.js';
import { dealPartitions } from './deal-partitions.js';
import type { Copyset } from './unplaced-shares.js';

/** Copysets are chosen greedily. Other choices are tried while a table copies more than this × a node's share, or what balance needs. */
const CHEAP_ENOUGH = 2.75;
const ATTEMPTS_MAX = 16;
/** Bounds the time for a large cluster. */
const NODES_IN_ALL_ATTEMPTS_MAX = 400;

export interface CopysetInput extends PlacementInput {
  /**
   * A label for each partition, such as the disks that hold it. A copyset that gives partitions away keeps equally many
   * of each label. The default is the partition's previous owners.
   */
  readonly labels?: readonly string[];
  /** Whether to try further copysets for a table that copies less, although the first one is cheap enough. */
  readonly isThorough?: boolean;
}

/**
 * Computes a placement table in which a node shares partitions with few others (Cidon et al. 2013). Equal nodes form
 * disjoint copysets of `replicas` nodes, and the remainder enlarges one or two of them. Unequal shares make copysets
 * overlap. Fewer than twice `replicas` nodes are one copyset, which {@link place} fills.
 *
 * Zones, hosts and weights have the same rules as in {@link place}, but a change of the nodes copies more.
 *
 * @throws RangeError as {@link place} does.
 */
export function placeInCopysets(input: CopysetInput): Placement {
  if (input.nodes.length < 2 * input.replicas) return place(input);
  const problem = problemOf(input);
  const former = rowsOf(problem.former, problem.partitions);
  const before = former.map((row) => row.filter((node) => node >= 0));
  const order = interleaved(input.labels ?? before.map((row) => row.toSorted((a, b) => a - b).join()));
  const attempt = (number: number) => {
    const copysets = chooseCopysets(problem, before, number);
    const rows = new Array<readonly number[]>(problem.partitions);
    for (const [index, partitions] of dealPartitions(problem, copysets, before, order).entries()) {
      const placed = placeWithin(
        problem,
        copysets[index],
        partitions.map((partition) => former[partition]),
      );
      for (const [at, partition] of partitions.entries()) rows[partition] = placed[at];
    }

    const copies = rows.reduce((sum, row, at) => sum + row.filter((node) => !before[at].includes(node)).length, 0);
    return { rows, copies };
  };
  const held = formerLoads(problem.former, problem.nodes.length);
  const necessary = problem.shares.reduce(
    (sum, share, node) => sum + Math.max(0, share * problem.partitions - held[node]),
    0,
  );
  const meanShare = (problem.partitions * problem.replicas) / problem.nodes.length;
  const attempts = Math.min(ATTEMPTS_MAX, NODES_IN_ALL_ATTEMPTS_MAX / problem.nodes.length);
  const enough = input.isThorough === true ? necessary : CHEAP_ENOUGH * Math.max(necessary, meanShare);
  let cheapest = attempt(0);
  for (let number = 1; number < attempts && cheapest.copies > enough; number++) {
    const other = attempt(number);
    if (other.copies < cheapest.copies) cheapest = other;
  }
  const table = orderOwners(cheapest.rows, before);
  return { ...table, owners: table.owners.map((node) => problem.given[node]) };
}

/** Chooses the owners of a copyset's partitions, whose previous owners are `former`. */
function placeWithin(problem: Problem, copyset: Copyset, former: readonly number[][]): (readonly number[])[] {
  const { members, slots } = copyset;
  const partitions = former.length;
  if (members.length === problem.replicas || partitions === 0) return former.map(() => members);
  const shares = new Float64Array(problem.nodes.length);
  for (const [at, node] of members.entries()) shares[node] = slots[at] / copyset.partitions;
  const kept = Int32Array.from(former.flat(), (node) => (members.includes(node) ? node : -1));
  return rowsOf(assignSlots({ ...problem, partitions, shares, former: kept }).owners, partitions);
}

/** All partitions: the first of each label, then the second of each, and so on. */
function interleaved(labels: readonly string[]): number[] {
  const counts = new Map<string, number>();
  const turns = labels.map((label) => {
    const turn = counts.get(label) ?? 0;
    counts.set(label, turn + 1);
    return turn;
  });
  return [...labels.keys()].sort((a, b) => turns[a] - turns[b]);
}

function rowsOf(owners: Int32Array, partitions: number): number[][] {
  const replicas = owners.length / partitions;
  return Array.from({ length: partitions }, (_, at) => [...owners.subarray(at * replicas, (at + 1) * replicas)]);
}
