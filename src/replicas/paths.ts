import { THRESHOLDS } from '../cluster/health/thresholds.js';

/** What a node knows of the links and disks of the cluster. */
export interface Network {
  /** Whether `from` can dial `to`, and gets its answers. */
  reaches(from: number, to: number): boolean;
  isDiskStalled(member: number): boolean;
  /** Infinite if one of the two is dead. `isWary`: stalls that have just ended count too. */
  roundTripMs(one: number, other: number, isWary: boolean): number;
}

/** How one node gets to the replicas of one replica set. */
export interface Paths {
  /** The replicas that reach a majority. */
  readonly fit: readonly number[];
  /** The replicas that are fit, or can pass an operation on to one that is. */
  readonly useful: readonly number[];
  /** By member number: the first hop towards each replica that may propose. That of the node itself is itself. */
  readonly firstHops: readonly (number | undefined)[];
  /** By member number: the replicas that may propose, and at which an operation would be much quicker. */
  readonly quicker: readonly (readonly number[] | undefined)[];
}

/**
 * Finds the paths from `self` (docs/design/proposers.md#who-may-propose). A fit replica may propose unless it can get to a fit one
 * that cannot get to it: that one would have to bid against it. `isMajority` judges the replicas for which `counts` holds.
 */
export function findPaths(
  self: number,
  replicas: readonly number[],
  isMajority: (counts: (member: number) => boolean) => boolean,
  network: Network,
): Paths {
  const fit = replicas.filter(
    (one) =>
      !network.isDiskStalled(one) &&
      isMajority((other) => network.reaches(one, other) && !network.isDiskStalled(other)),
  );
  const hops = new Map(replicas.map((one) => [one, firstHopsFrom(one, replicas, network)]));
  const getsTo = (from: number, to: number): boolean => hops.get(from)?.has(to) === true;
  const own = hops.get(self) ?? firstHopsFrom(self, replicas, network);
  const firstHops: (number | undefined)[] = [];
  for (const one of fit)
    if (fit.every((other) => !getsTo(one, other) || getsTo(other, one))) firstHops[one] = own.get(one);
  // An operation travels from any living replica to the proposer, and then waits for its nearest majority.
  const operationMsAt = (proposer: number, isWary: boolean): number => {
    const msTo = (other: number): number => network.roundTripMs(proposer, other, isWary);
    const all = replicas.map(msTo).filter((ms) => ms !== Number.POSITIVE_INFINITY);
    const majorityMs = Math.min(...all.filter((ms) => isMajority((other) => msTo(other) <= ms)));
    return majorityMs + all.reduce((sum, ms) => sum + ms, 0) / all.length;
  };
  const quicker: number[][] = [];
  for (const holder of fit) {
    const limitMs = THRESHOLDS.quickerShare * operationMsAt(holder, false);
    const others = limitMs > 0 ? fit.filter((one) => firstHops[one] && operationMsAt(one, true) < limitMs) : [];
    if (others.length !== 0) quicker[holder] = others;
  }
  return { fit, firstHops, quicker, useful: replicas.filter((one) => fit.some((other) => getsTo(one, other))) };
}

/** The first hop of a shortest path to each of `members` that `origin` can get to through them. */
export function firstHopsFrom(
  origin: number,
  members: readonly number[],
  network: Pick<Network, 'reaches'>,
): Map<number, number> {
  const hops = new Map([[origin, origin]]);
  for (const [from, hop] of hops)
    for (const to of members) if (!hops.has(to) && network.reaches(from, to)) hops.set(to, from === origin ? to : hop);
  return hops;
}
