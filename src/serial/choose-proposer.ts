import type { Paths } from '../replicas/paths.js';

/** An operation that has been forwarded this often runs at the replica where it is. */
export const HOPS_MAX = 6;

/** What a node knows when it routes an operation. Members are numbers, and 0 is none. */
export interface Choice {
  self: number;
  /** The key's replicas, in the order on which all nodes agree. */
  replicas: ArrayLike<number>;
  paths: Paths;
  /** The node with the key's highest ballot, as far as this one knows. */
  holder: number;
  /** The node from which the operation has just come. */
  sender: number;
  /** Where the key would be better off, if it may move now. */
  wanted: number;
  hops: number;
}

/**
 * The node that gets an operation next; 0 if no path leads to a replica that may propose (docs/design/proposers.md).
 *
 * **A key stays with its holder while that may propose, and otherwise goes to the first replica that may.** A holder lets go by
 * sending an operation away. This is advice: safety rests on ballots alone. Hot path.
 */
export function chooseProposer({ self, replicas, paths, holder, sender, wanted, hops }: Choice): number {
  const { firstHops } = paths;
  if (hops >= HOPS_MAX) return 0;
  let next = firstHops[wanted] ?? firstHops[holder === 0 || holder === sender ? self : holder];
  for (let at = 0; next === undefined && at < replicas.length; at++) next = firstHops[replicas[at]];
  return next ?? 0;
}
