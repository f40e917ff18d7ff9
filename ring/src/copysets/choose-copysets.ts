import { formerLoads } from '../assignment.js';
import type { Problem } from '../problem.js';
import { hashName } from '../token-ring.js';
import { best } from './best.js';
import { type Copyset, tolerance, UnplacedShares } from './unplaced-shares.js';

const NOISE_PER_ATTEMPT: number = 1 / 8;

/**
 * Divides the nodes' fair shares among copysets. It takes out one copyset after the other, each as small as the rules
 * allow, and begins with the nodes that share most of their data already. A member with a larger share than the others
 * keeps the difference for further copysets. What cannot be divided is the last copyset.
 *
 * @param before each partition's previous owners that are still there
 * @param attempt from 1 on, shuffles the order of the nodes, and each further one more so
 */
export function chooseCopysets(problem: Problem, before: readonly (readonly number[])[], attempt: number): Copyset[] {
  const { nodes, replicas, former } = problem;
  const unplaced = new UnplacedShares(problem);
  const held = formerLoads(former, nodes.length);
  /** For each node, the number of partitions that it shares with each peer. */
  const shared = nodes.map(() => new Map<number, number>());
  const share = (members: readonly number[], count: (known: number) => number): void => {
    for (const node of members)
      for (const peer of members) if (peer !== node) shared[node].set(peer, count(shared[node].get(peer) ?? 0));
  };
  for (const row of before) share(row, (known) => known + 1);

  const noise = nodes.map(({ id }) => (attempt * NOISE_PER_ATTEMPT * hashName(id, attempt)) / 2 ** 32);
  /** How much of a copyset around this node is in place. One peer with all of its data outweighs two with most of it. */
  const cohesionOf = (node: number): number => {
    const slots = unplaced.slotsOf(node);
    const parts: number[] = [];
    for (const [peer, count] of shared[node])
      if (unplaced.slotsOf(peer) > slots - tolerance)
        parts.push(Math.min(1, (count + 1) / Math.min(slots, held[node] || slots)));
    const closest = parts.sort((a, b) => b - a).slice(0, replicas - 1);
    return closest.reduce((sum, part) => sum + part * part * part, noise[node]);
  };
  const cohesion = unplaced.nodes.map(cohesionOf);
  const closestTo = (allowed: readonly number[], members: readonly number[]): number =>
    best(
      allowed,
      (node) => members.reduce((sum, member) => sum + (shared[member].get(node) ?? 0), 0),
      (node) => -cohesion[node],
      (node) => -unplaced.slotsOf(node),
    );

  const copysets: Copyset[] = [];
  const used = new Set<number>();
  /** Takes out copysets of this size, until each node has been tried. */
  const takeAll = (size: number): boolean => {
    const count = copysets.length;
    const failed = new Set<number>();
    for (;;) {
      const open = unplaced.nodes.filter((node) => !failed.has(node));
      if (open.length === 0 || unplaced.nodes.length < size) return copysets.length > count;
      const first = best(
        open,
        // Copysets of whole shares come first, since they remain when the shares become equal again.
        (node) => Number(!used.has(node)),
        (node) => cohesion[node],
        (node) => unplaced.slotsOf(node),
      );
      const copyset = unplaced.find(first, size, closestTo);
      failed.add(first);
      if (copyset === undefined) continue;
      copysets.push(copyset);
      unplaced.take(copyset);
      for (const member of copyset.members) {
        used.add(member);
        failed.delete(member);
        for (const node of [member, ...shared[member].keys()]) cohesion[node] = cohesionOf(node);
      }
      share(copyset.members, (known) => Math.max(known, 1));
    }
  };
  for (let size = replicas; size < 2 * replicas;) size = takeAll(size) ? replicas : size + 1;
  return unplaced.nodes.length < replicas ? copysets : [...copysets, unplaced.rest];
}
