import { serverOf, type WireNode } from '@memdb/protocol';
import type { ReplicaTable } from './epoch-roles.js';

/** The name by which an operator marks a zone as afar (docs/reference/regions.md). */
const STANDBY_ZONE = /standby/i;

/** The partitions that have the same replicas. */
interface Group {
  readonly partitions: number[];
  /** The replicas that have a rank, in their order. */
  readonly ranked: WireNode[];
  /** The others, in their present order. */
  open: WireNode[];
}

/**
 * Gives partitions with the same replicas the same preference list, so that their calls share messages and syncs
 * (docs/design/placement.md#one-order). Each rank is spread as evenly as these groups allow.
 *
 * @param before the preference list that each partition has now; it breaks ties
 */
export function orderReplicas(
  rows: readonly (readonly number[])[],
  nodes: readonly WireNode[],
  before: readonly (readonly number[])[],
): ReplicaTable {
  const byNumber = new Map(nodes.map((node) => [node.number, node]));
  const groups = new Map<string, Group>();
  for (const [partition, row] of rows.entries()) {
    const sorted = row.toSorted((a, b) => a - b);
    const order = new Set([...before[partition].filter((node) => row.includes(node)), ...sorted]);
    const open = [...order].map((number) => byNumber.get(number) as WireNode);
    const group = groups.getOrInsert(sorted.join(), { partitions: [], ranked: [], open });
    group.partitions.push(partition);
  }
  const largestFirst = [...groups.values()].sort((a, b) => b.partitions.length - a.partitions.length);
  const replicas = rows[0].length;
  for (let rank = 0; rank < replicas; rank++) {
    for (const [group, node] of new Rank(largestFirst).holders) {
      group.ranked.push(node);
      group.open = group.open.filter((other) => other !== node);
    }
  }
  const owners = new Uint16Array(rows.length * replicas);
  for (const { partitions, ranked } of largestFirst) {
    const list = ranked.map(({ number }) => number);
    for (const partition of partitions) owners.set(list, partition * replicas);
  }
  return { replicas, owners };
}

/** Those among `some` of a partition's replicas that are in the zone with most of them, and in no standby zone while there is a choice. */
export function replicasAtHome(some: readonly WireNode[], all: readonly WireNode[]): WireNode[] {
  const worthOf = ({ zone }: WireNode): number =>
    STANDBY_ZONE.test(zone) ? 0 : all.filter((other) => other.zone === zone).length;
  const best = Math.max(...some.map(worthOf));
  return some.filter((node) => worthOf(node) === best);
}

/** Chooses which replica of each group gets the next rank. */
class Rank {
  readonly holders: Map<Group, WireNode> = new Map();
  readonly #candidates: ReadonlyMap<Group, readonly WireNode[]>;
  /** In how many partitions a node, a server or a zone has this rank. */
  readonly #counts: Map<WireNode | string, number> = new Map();

  constructor(groups: readonly Group[]) {
    this.#candidates = new Map(
      groups.map((group) => [group, replicasAtHome(group.open, [...group.ranked, ...group.open])]),
    );
    for (const [group, candidates] of this.#candidates)
      this.#give(group, candidates.toSorted((a, b) => this.#compare(a, b))[0]);
    const nodes = [...new Set([...this.#candidates.values()].flat())];
    while (nodes.some((node) => this.#relieve(node, this.#loadOf(node), new Set())));
  }

  #compare(one: WireNode, other: WireNode): number {
    const [ones, others] = [one, other].map((node) => placesOf(node).map((at) => this.#countOf(at) / node.weight));
    return ones[0] - others[0] || ones[1] - others[1] || ones[2] - others[2];
  }

  /** Brings the load of `node` below `bound` by a chain of hand-overs that leaves each of its nodes below that too. */
  #relieve(node: WireNode, bound: number, visited: Set<WireNode>): boolean {
    if (this.#loadOf(node) < bound) return true;
    visited.add(node);
    for (const [group, holder] of this.holders) {
      if (holder !== node || (this.#countOf(node) - group.partitions.length) / node.weight >= bound) continue;
      for (const heir of this.#candidates.get(group) ?? []) {
        if (visited.has(heir)) continue;
        this.#give(group, heir);
        if (this.#relieve(heir, bound, visited)) return true;
        this.#give(group, node);
      }
    }
    return false;
  }

  #give(group: Group, node: WireNode): void {
    const former = this.holders.get(group);
    if (former !== undefined) this.#add(former, -group.partitions.length);
    this.#add(node, group.partitions.length);
    this.holders.set(group, node);
  }

  #add(node: WireNode, partitions: number): void {
    for (const place of placesOf(node)) this.#counts.set(place, this.#countOf(place) + partitions);
  }

  #countOf(place: WireNode | string): number {
    return this.#counts.get(place) ?? 0;
  }

  #loadOf(node: WireNode): number {
    return this.#countOf(node) / node.weight;
  }
}

function placesOf(node: WireNode): (WireNode | string)[] {
  return [node, `server ${serverOf(node.uuid)}`, `zone ${node.zone}`];
}
