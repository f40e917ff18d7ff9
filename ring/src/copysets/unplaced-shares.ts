import { membersOf } from '../groups.js';
import type { Problem } from '../problem.js';

/** Nodes that hold some partitions among themselves. */
export interface Copyset {
  readonly members: readonly number[];
  /** Its number of partitions, before rounding. */
  readonly partitions: number;
  /** Each member's number of slots in those partitions, before rounding. */
  readonly slots: readonly number[];
}

/** Numbers of slots that differ by less than this are equal. */
export const tolerance = 1e-5;

/** A node, a host or a zone. */
interface Domain {
  readonly nodes: readonly number[];
  /** The fewest and the most replicas of a partition that it holds. */
  readonly least: number;
  readonly most: number;
  /** Its slots that are in no copyset yet. */
  slots: number;
}

/**
 * The part of the fair shares that is in no copyset yet.
 *
 * Invariant: every domain has from `least` to `most` slots for each remaining partition. So a table exists for the rest,
 * whichever copysets are taken out (see quotas.ts).
 */
export class UnplacedShares {
  readonly #replicas: number;
  /** The nodes, then the hosts, then the zones. */
  readonly #domains: readonly Domain[];
  readonly #domainsOfNode: readonly Domain[][];
  #partitions: number;
  /** The nodes that have slots left. */
  nodes: readonly number[];

  constructor({ partitions, replicas, shares, domains }: Problem) {
    const domain = (nodes: readonly number[], least: number, most: number): Domain => {
      return { nodes, least, most, slots: nodes.reduce((sum, node) => sum + shares[node] * partitions, 0) };
    };
    const { hostOf, zoneOf, hostReplicasMin, hostReplicasMax, zoneCap } = domains;
    this.nodes = [...shares.keys()];
    const nodes = this.nodes.map((node) => domain([node], 0, 1));
    const hosts = membersOf(hostOf, domains.hosts).map((members, host) =>
      domain(members, hostReplicasMin[host], hostReplicasMax[host]),
    );
    const zones = membersOf(zoneOf, domains.zones).map((members) => domain(members, 0, zoneCap));
    this.#domains = [...nodes, ...hosts, ...zones];
    this.#domainsOfNode = nodes.map((own, node) => [own, hosts[hostOf[node]], zones[zoneOf[node]]]);
    this.#partitions = partitions;
    this.#replicas = replicas;
  }

  slotsOf(node: number): number {
    return this.#domains[node].slots;
  }

  /** All that is left, as one copyset. */
  get rest(): Copyset {
    return { members: this.nodes, partitions: this.#partitions, slots: this.nodes.map((node) => this.slotsOf(node)) };
  }

  /**
   * Finds a copyset of `size` nodes that uses up the slots of `first`, and as many of each other member. Undefined if it
   * or the rest would break a rule. `choose` picks each further member from those that the rules allow.
   */
  find(
    first: number,
    size: number,
    choose: (allowed: readonly number[], members: readonly number[]) => number,
  ): Copyset | undefined {
    const each = this.slotsOf(first);
    const partitions = (each * size) / this.#replicas;
    const others = this.#partitions - partitions;
    const members: number[] = [];
    const taken = new Map<Domain, number>();
    const hasRoom = (domain: Domain): boolean =>
      (taken.get(domain) ?? 0) + each - tolerance <=
      Math.min(domain.most * partitions, domain.slots - domain.least * others);
    const needsMore = (domain: Domain): boolean => {
      const needed = Math.max(domain.least * partitions, domain.slots - domain.most * others) - tolerance;
      return needed > 0 && needed > (taken.get(domain) ?? 0);
    };
    const addOneOf = (nodes: readonly number[]): boolean => {
      const allowed = nodes.filter((node) => !members.includes(node) && this.#domainsOfNode[node].every(hasRoom));
      if (allowed.length === 0 || members.length === size) return false;
      const node = choose(allowed, members);
      members.push(node);
      for (const domain of this.#domainsOfNode[node]) taken.set(domain, (taken.get(domain) ?? 0) + each);
      return true;
    };
    if (!addOneOf([first])) return undefined;
    for (const domain of this.#domains) while (needsMore(domain)) if (!addOneOf(domain.nodes)) return undefined;
    while (members.length < size) if (!addOneOf(this.nodes)) return undefined;
    return { members, partitions, slots: members.map(() => each) };
  }

  take({ members, partitions, slots }: Copyset): void {
    this.#partitions -= partitions;
    for (const [at, node] of members.entries())
      for (const domain of this.#domainsOfNode[node]) domain.slots -= slots[at];
    this.nodes = this.nodes.filter((node) => this.slotsOf(node) > tolerance);
  }
}
