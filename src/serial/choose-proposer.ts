import type { Paths } from '../replicas/paths.js';

/** An operation that has been forwarded this often runs at the replica where it is. */
export const HOPS_MAX = 6;

/** Why a key changes its proposer (docs/design/proposers.md#moves). */
export type MoveReason = 'unfit' | 'slow' | 'given-up' | 'zone' | 'first-replica';

/** What a node knows when it routes an operation. Members are numbers, and 0 is none. */
export interface KeyFacts {
  self: number;
  /** The key's replicas, in the order on which all nodes agree. */
  replicas: Uint16Array;
  paths: Paths;
  hops: number;
  /** The node with the key's highest ballot, as far as this one knows. */
  holder: number;
  /** The replica to which the holder has given the key. */
  transferTarget: number;
  /** False if a move would waste a long command, or follow another at once. */
  mayMove: boolean;
  /** The replica in a distant zone that alone writes the key, or has found it idle. */
  zoneWriter: number;
  /** Whether this node is the first replica, and would otherwise forward the key's operations for ever. */
  isWantedHere: boolean;
}

export interface Choice {
  /** 0 if no path leads to a replica that may propose. */
  readonly proposer: number;
  /** Undefined if the key stays where it is. */
  readonly reason: MoveReason | undefined;
  readonly holder: number;
}

/**
 * Says who proposes for a key, and why. **A key stays with its holder while that may propose, and otherwise goes to the first
 * replica that may.** This is advice: safety rests on ballots alone. It has no side effects. Hot path.
 */
export function chooseProposer(facts: Readonly<KeyFacts>): Choice {
  const { self, replicas, paths, hops, holder, transferTarget, zoneWriter } = facts;
  const { firstHops, quicker } = paths;
  if (hops >= HOPS_MAX) return { proposer: 0, reason: undefined, holder };
  if (firstHops[transferTarget]) return { proposer: transferTarget, reason: 'given-up', holder };
  if (!firstHops[holder || self])
    return { proposer: replicas.find((one) => firstHops[one] !== undefined) ?? 0, reason: 'unfit', holder };
  if (holder !== 0 && facts.mayMove) {
    // Nodes may disagree for a moment. So that only one bids, neither the holder nor a relay sends an operation elsewhere.
    const quick =
      holder !== self && quicker[holder] ? replicas.find((one) => quicker[holder]?.includes(one) === true) : 0;
    if (quick && (hops === 0 || quick === self)) return { proposer: quick, reason: 'slow', holder };
    if (firstHops[zoneWriter] && !quicker[zoneWriter]) return { proposer: zoneWriter, reason: 'zone', holder };
    if (facts.isWantedHere && firstHops[self] && !quicker[self])
      return { proposer: self, reason: 'first-replica', holder };
  }
  return { proposer: holder || self, reason: undefined, holder };
}
