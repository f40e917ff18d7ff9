import type { Problem } from '../problem.js';
import { best } from './best.js';
import { type Copyset, tolerance } from './unplaced-shares.js';

/** For one partition: how many of its replicas each copyset holds already. Copysets with none are left out. */
type Overlaps = ReadonlyMap<number, number>;

/**
 * Gives each copyset its number of partitions, preferably those that its members hold already.
 *
 * @param before each partition's previous owners that are still there
 * @param order all partitions; of those that a copyset holds equally well, it gets the first
 * @returns the partitions of each copyset
 */
export function dealPartitions(
  problem: Problem,
  copysets: readonly Copyset[],
  before: readonly (readonly number[])[],
  order: readonly number[],
): number[][] {
  const { nodes, replicas } = problem;
  const copysetsOf = nodes.map((): number[] => []);
  for (const [copyset, { members }] of copysets.entries()) for (const node of members) copysetsOf[node].push(copyset);
  const overlaps = before.map((row): Overlaps => {
    const counts = new Map<number, number>();
    for (const copyset of row.flatMap((node) => copysetsOf[node]).sort((a, b) => a - b))
      counts.set(copyset, Math.min(replicas, (counts.get(copyset) ?? 0) + 1));
    return counts;
  });
  const quotas = roundedQuotas(problem, copysets, overlaps);
  const dealt = copysets.map((): number[] => []);
  const hasRoom = (copyset: number): boolean => dealt[copyset].length < quotas[copyset];
  let open = order;
  for (let overlap = replicas; overlap > 0; overlap--) {
    open = open.filter((partition) => {
      const found = [...overlaps[partition]].find(([copyset, count]) => count === overlap && hasRoom(copyset));
      if (found !== undefined) dealt[found[0]].push(partition);
      return found === undefined;
    });
  }
  let next = 0;
  for (const copyset of copysets.keys()) while (hasRoom(copyset)) dealt[copyset].push(open[next++]);
  while (exchangePartitions(dealt, overlaps));
  return dealt;
}

/** Rounds each copyset's partitions down or up, so that nodes in several copysets stay near their shares too. */
function roundedQuotas(problem: Problem, copysets: readonly Copyset[], overlaps: readonly Overlaps[]): number[] {
  const { partitions, replicas, shares } = problem;
  const held = copysets.map(() => 0);
  for (const counts of overlaps) for (const [copyset, count] of counts) if (count === replicas) held[copyset]++;
  const lacking = shares.map((share) => share * partitions);
  const quotas = copysets.map(() => 0);
  let left = partitions;
  const give = (copyset: number, count: number): void => {
    const { members, slots, partitions: whole } = copysets[copyset];
    for (const [at, node] of members.entries()) lacking[node] -= (count * slots[at]) / whole;
    quotas[copyset] += count;
    left -= count;
  };
  for (const [copyset, { partitions: whole }] of copysets.entries()) give(copyset, Math.floor(whole + tolerance));
  const lacks = (copyset: number): number[] => copysets[copyset].members.map((node) => lacking[node]);
  const fraction = (copyset: number): number => copysets[copyset].partitions - quotas[copyset];
  while (left > 0) {
    const neediest = best(
      [...copysets.keys()],
      (copyset) => Number(fraction(copyset) > tolerance),
      (copyset) => Math.min(1, Math.ceil(Math.min(...lacks(copyset)) - tolerance)),
      (copyset) => Math.floor(Math.max(...lacks(copyset)) + tolerance),
      (copyset) => Number(held[copyset] > quotas[copyset]),
      fraction,
    );
    give(neediest, 1);
  }
  return quotas;
}

/** Lets copysets exchange two partitions wherever that saves copies. Returns whether any did. */
function exchangePartitions(dealt: readonly number[][], overlaps: readonly Overlaps[]): boolean {
  const saved = (partition: number, from: number, to: number): number =>
    (overlaps[partition].get(to) ?? 0) - (overlaps[partition].get(from) ?? 0);
  let hasExchanged = false;
  for (const [from, own] of dealt.entries()) {
    for (const [at, partition] of own.entries()) {
      for (const to of overlaps[partition].keys()) {
        const gain = saved(partition, from, to);
        const other = gain > 0 ? dealt[to].findLastIndex((theirs) => gain + saved(theirs, to, from) > 0) : -1;
        if (other < 0) continue;
        [own[at], dealt[to][other]] = [dealt[to][other], partition];
        hasExchanged = true;
        break;
      }
    }
  }
  return hasExchanged;
}
