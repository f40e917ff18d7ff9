import { type Assignment, formerLoads } from './assignment.js';
import type { Placement } from './topology.js';

type Table = Pick<Assignment, 'partitions' | 'replicas' | 'nodes' | 'load' | 'owners'>;

/**
 * Makes a table of each partition's owners, in which every node is first, second, and so on equally often. As far as
 * that allows, the owners in `before` keep their order, and come before new ones.
 */
export function orderOwners(rows: readonly (readonly number[])[], before: readonly (readonly number[])[]): Placement {
  const owners = Int32Array.from(
    rows.flatMap((row, partition) => [...new Set([...before[partition].filter((node) => row.includes(node)), ...row])]),
  );
  const nodes = 1 + owners.reduce((highest, node) => Math.max(highest, node));
  const size = { partitions: rows.length, replicas: rows[0].length };
  balancePreference({ ...size, nodes, owners, load: formerLoads(owners, nodes) });
  return { ...size, owners: Uint16Array.from(owners) };
}

/**
 * Orders each preference list so that every node is first, second, and so on equally often among the slots it holds.
 * The first owner coordinates, and the second takes over when the first is down.
 *
 * Works rank by rank: a node with `open` slots in the remaining ranks should get `open / ranks left` of this one,
 * rounded down or up. Giving each owner of a partition an equal part of the rank is a fractional solution, so an
 * integral one exists, and chains of exchanges within partitions reach it. Exchanges copy no data. The existing order
 * is kept where possible.
 */
export function balancePreference(assignment: Table): void {
  const { replicas, nodes, load } = assignment;
  const open = load.slice(0, nodes);
  for (let rank = 0; rank < replicas - 1; rank++) {
    const ranksLeft = replicas - rank;
    const least = open.map((slots) => Math.floor(slots / ranksLeft));
    const most = open.map((slots) => Math.ceil(slots / ranksLeft));
    const held = countNodesAtRank(assignment, rank);
    balanceRankGreedily(assignment, rank, held, least);
    balanceRankGreedily(assignment, rank, held, most);
    while (rebalanceRank(assignment, rank, held, least, most));
    for (const [node, slots] of held.entries()) open[node] -= slots;
  }
}

function countNodesAtRank(assignment: Table, rank: number): Int32Array {
  const held = new Int32Array(assignment.nodes);
  for (let partition = 0; partition < assignment.partitions; partition++) {
    held[assignment.owners[partition * assignment.replicas + rank]]++;
  }
  return held;
}

/**
 * Greedy first pass at balancing one rank (position in the preference lists). In each partition, a node that has the
 * rank more often than `wanted` swaps places with the later replica that is furthest below its own `wanted` count.
 * This leaves only a handful of swap chains to search for, instead of one per slot.
 */
function balanceRankGreedily(assignment: Table, rank: number, held: Int32Array, wanted: Int32Array): void {
  const { owners, partitions, replicas } = assignment;
  for (let partition = 0; partition < partitions; partition++) {
    const first = partition * replicas + rank;
    if (held[owners[first]] <= wanted[owners[first]]) continue;
    let best = first;
    let bestExcess = 0;
    for (let slot = first + 1; slot < (partition + 1) * replicas; slot++) {
      const excess = held[owners[slot]] - wanted[owners[slot]];
      if (excess < bestExcess) {
        best = slot;
        bestExcess = excess;
      }
    }
    if (best !== first) swapInPreferenceList(assignment, held, first, best);
  }
}

/** Swaps two nodes in a partition's preference list, and updates `held`, each node's count of the earlier position. */
function swapInPreferenceList(assignment: Table, held: Int32Array, first: number, slot: number): void {
  const { owners } = assignment;
  held[owners[first]]--;
  held[owners[slot]]++;
  [owners[first], owners[slot]] = [owners[slot], owners[first]];
}

/**
 * One step in balancing how often each node has `rank` (a position in the preference lists). A shortest chain of swaps
 * passes the rank from a node that has it more than `most` times to one that has it less. If no node exceeds `most`,
 * the same is done with `least`.
 *
 * @returns false when every node is within bounds
 */
function rebalanceRank(
  assignment: Table,
  rank: number,
  held: Int32Array,
  least: Int32Array,
  most: Int32Array,
): boolean {
  const tooOften = held.some((slots, node) => slots > most[node]);
  if (!tooOften && held.every((slots, node) => slots >= least[node])) return false;
  const bound = tooOften ? most : least;
  const gives = (node: number): boolean => held[node] > bound[node];
  const takes = (node: number): boolean => held[node] < bound[node];
  const chain = findSwapChain(assignment, rank, gives, takes);
  if (chain === undefined) throw new Error('the owners of the partitions cannot be ordered evenly');
  for (const { partition, slot } of chain) {
    swapInPreferenceList(assignment, held, partition * assignment.replicas + rank, slot);
  }
  return true;
}

interface PreferenceSwap {
  readonly partition: number;
  /** The replica slot whose node moves up to the preference-list position that is being balanced. */
  readonly slot: number;
}

function findSwapChain(
  assignment: Table,
  rank: number,
  gives: (node: number) => boolean,
  takes: (node: number) => boolean,
): PreferenceSwap[] | undefined {
  const { owners, partitions, replicas, nodes } = assignment;
  const partitionsOf: number[][] = Array.from({ length: nodes }, () => []);
  for (let partition = 0; partition < partitions; partition++) {
    partitionsOf[owners[partition * replicas + rank]].push(partition);
  }
  const reachedBy = new Array<PreferenceSwap | undefined>(nodes);
  const queue: number[] = [];
  for (let node = 0; node < nodes; node++) if (gives(node)) queue.push(node);
  const sources = new Set(queue);
  for (const node of queue) {
    for (const partition of partitionsOf[node]) {
      for (let slot = partition * replicas + rank + 1; slot < (partition + 1) * replicas; slot++) {
        const other = owners[slot];
        if (sources.has(other) || reachedBy[other] !== undefined) continue;
        reachedBy[other] = { partition, slot };
        if (takes(other)) return traceSwapChainTo(other);
        queue.push(other);
      }
    }
  }
  return undefined;

  function traceSwapChainTo(end: number): PreferenceSwap[] {
    const chain: PreferenceSwap[] = [];
    let step = reachedBy[end];
    while (step !== undefined) {
      chain.push(step);
      step = reachedBy[owners[step.partition * replicas + rank]];
    }
    return chain;
  }
}
