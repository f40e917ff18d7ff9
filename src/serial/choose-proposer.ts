import type { Paths } from '../replicas/paths.js';

/** An operation that has been forwarded this often runs at the replica where it is. */
export const HOPS_MAX = 6;

/** Why a key changes its proposer (docs/design/proposers.md#moves). */
export type MoveReason = 'unfit' | 'slow' | 'given-up' | 'zone' | 'first-replica';

/** What a node knows of itself, whatever the key. */
export interface Standing {
  /** Whether it was frozen for so long that what its peers ask of it is out of date. */
  readonly hasJustWoken: boolean;
  /** Whether it has had no bad link or disk lately. */
  readonly isSteady: boolean;
  /** Whether a fault or a freeze is too recent for it to get a busy database. */
  readonly isHeldDown: boolean;
  readonly hasLastingFault: boolean;
  readonly isLeaving: boolean;
}

/** What a node knows when it asks who proposes. Members are numbers, and 0 is none. */
export interface KeyFacts {
  /**
   * Why it asks. An `operation` must run somewhere. The other two are bids that no client waits for: a `rebid` that a peer
   * wants, and a `claim` of a busy database that this node serves without its ballot.
   */
  occasion: 'operation' | 'rebid' | 'claim';
  self: number;
  standing: Standing;
  /** The key's replicas, in the order on which all nodes agree. */
  replicas: Uint16Array;
  paths: Paths;
  hops: number;
  /** The node with the key's highest ballot, as far as this one knows. */
  holder: number;
  /** Whether the holder may only be pausing, and another replica would need longer to open the key. */
  isHolderAwaited: boolean;
  /** The holder from which this node has begun to take the key. */
  displaced: number;
  /** The replica to which this node is handing the key over. */
  heir: number;
  /** Whether the holder has given the key up by forwarding this operation. */
  isGivenUp: boolean;
  /** False if a move would waste a long command, or follow another at once. */
  mayMove: boolean;
  /** The replica in a distant zone that alone writes the key, or has found it idle. */
  zoneWriter: number;
  /** Whether this node is the first replica, and would otherwise forward the key's operations for ever. */
  isWantedHere: boolean;
  /** Whether a key without a holder should begin at the first replica, which is near and takes new keys. */
  isGathered: boolean;
  /** What a move to this node would do to the spread; undefined unless the key is a busy database. */
  spread: 'kept' | 'upset' | undefined;
  /** Whether the disk of a replica is full. Only a claim asks. */
  hasFullDisk: boolean;
}

export interface Choice {
  /** 0 if no path leads to a replica that may propose, or if this node must not make the rebid or the claim. */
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
  const { occasion, self, standing, holder } = facts;
  // A peer that asked before a long freeze of this node has given up on it since, and bid itself.
  const isAsked = (occasion === 'rebid' || facts.isGivenUp) && !standing.hasJustWoken;
  if (occasion === 'rebid') return isAsked ? { proposer: self, reason: 'given-up', holder } : nobody(holder);
  const choice = chooseForOperation(facts, facts.heir || (isAsked ? self : 0));
  if (occasion === 'operation') return choice;
  // The reads that this node serves need no ballot, but would wait behind a bid that full disks refuse.
  if (choice.proposer !== self || standing.isLeaving || facts.hasFullDisk) return nobody(holder);
  // The holder may be alive behind this node's bad link, and would bid back. A frozen holder briefly looks like that too.
  return standing.hasLastingFault ? nobody(holder) : { proposer: self, reason: 'unfit', holder };
}

function chooseForOperation(facts: Readonly<KeyFacts>, heir: number): Choice {
  const { self, standing, replicas, paths, hops, displaced, zoneWriter, spread } = facts;
  const { firstHops, quicker } = paths;
  // A successor does not yield to the holder that it displaces, since that one yields too.
  const holder = displaced !== 0 && displaced === facts.holder ? self : facts.holder;
  if (hops >= HOPS_MAX) return nobody(holder);
  if (firstHops[heir]) return { proposer: heir, reason: 'given-up', holder };
  if (!firstHops[holder] && facts.isHolderAwaited) return { proposer: facts.holder, reason: undefined, holder };
  if (!firstHops[holder || self])
    return { proposer: replicas.find((one) => firstHops[one] !== undefined) ?? 0, reason: 'unfit', holder };
  if (holder !== 0 && facts.mayMove) {
    // Nodes may disagree for a moment. So that only one bids, neither the holder nor a relay sends an operation elsewhere.
    const quick =
      holder !== self && quicker[holder] ? replicas.find((one) => quicker[holder]?.includes(one) === true) : 0;
    if (quick && (hops === 0 || quick === self)) return { proposer: quick, reason: 'slow', holder };
    if (firstHops[zoneWriter] && !quicker[zoneWriter] && (zoneWriter !== self || standing.isSteady))
      return { proposer: zoneWriter, reason: 'zone', holder };
    const attracts = facts.isWantedHere && firstHops[self] && !quicker[self] && standing.isSteady;
    if (attracts && (spread === undefined || (spread === 'kept' && !standing.isHeldDown)))
      return { proposer: self, reason: 'first-replica', holder };
  }
  const first = replicas[0];
  const opener = facts.isGathered && firstHops[first] === first && !quicker[first] ? first : self;
  return { proposer: holder || opener, reason: undefined, holder };
}

function nobody(holder: number): Choice {
  return { proposer: 0, reason: undefined, holder };
}
