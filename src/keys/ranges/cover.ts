import { bitCount, hasMajority } from '../../cluster/epochs/quorum.js';
import type { ReplicaSet, ReplicaSets } from '../../cluster/epochs/replica-sets.js';
import type { Health } from '../../cluster/health/health.js';
import type { PeerLink } from '../../cluster/links/peer-link.js';
import type { Listing } from './listing.js';

/** A member that is not `isResponsive`, or whose disk hangs, counts as so much farther. */
const UNWELL_DISTANCE = 1e6;
/** A node lists its share of the rows, and this many standard deviations more. */
const SLACK_DEVIATIONS = 3;

/** What has become of the request to one node. `again`: it may answer the next one. */
export type AskState = 'waiting' | 'late' | 'listed' | 'building' | 'again' | 'no-room' | 'lost';

export interface Ask {
  readonly member: number;
  state: AskState;
  wantsValues: boolean;
  readonly atMs: number;
  listing: Listing | undefined;
}

export interface CoverOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly health: Health;
  readonly links: readonly (PeerLink | undefined)[];
  readonly reachable: (member: number) => boolean;
}

export const isListed = ({ state }: Ask): boolean => state === 'listed';
const isCountedOn = ({ state }: Ask): boolean => state === 'listed' || state === 'waiting';
const isAny = (): boolean => true;
const suppliesValues = (ask: Ask): boolean => ask.wantsValues && isCountedOn(ask);

/** Chooses the nodes that list for a page: a **cover**, which has a quorum of every replica set. Hot path. */
export class Cover {
  readonly #options: CoverOptions;
  /** By member: the share of the partitions that it holds or fetches. */
  #shares: Map<number, number> = new Map();

  constructor(options: CoverOptions) {
    this.#options = options;
    this.onEpoch();
  }

  onEpoch(): void {
    const { sets } = this.#options;
    this.#shares = new Map();
    for (let partition = 0; partition < sets.partitions; partition++)
      for (const member of sets.ofPartition(partition).members)
        this.#shares.set(member, this.shareOf(member) + 1 / sets.partitions);
  }

  shareOf(member: number): number {
    return this.#shares.get(member) ?? 0;
  }

  /** How many live names a member must list so that the horizon seldom comes before so many rows. */
  limitOf(member: number, rows: number): number {
    const share = this.shareOf(member);
    const slack = SLACK_DEVIATIONS * Math.sqrt(share * (1 - share) * rows);
    return Math.min(rows, Math.ceil(share * rows + slack) + 1);
  }

  /** The first set that has no quorum among the asks that count. */
  setWithoutQuorum(asks: readonly Ask[], counts: (ask: Ask) => boolean): ReplicaSet | undefined {
    for (const set of this.#options.sets.sets) if (!hasMajority(set, maskOf(set, asks, counts))) return set;
    return undefined;
  }

  /**
   * Appends asks for the nearest nodes that are missing. With `wantsAll`, those are all replicas that answer at once. Only one
   * replica of each set is asked for the values.
   */
  extend(asks: Ask[], nowMs: number, wantsValues: boolean, wantsAll: boolean): void {
    const { sets } = this.#options.sets;
    const first = asks.length;
    for (const set of sets) {
      for (let at = this.#nextOf(set, asks, wantsAll); at !== -1; at = this.#nextOf(set, asks, wantsAll))
        asks.push({ member: set.members[at], state: 'waiting', wantsValues: false, atMs: nowMs, listing: undefined });
    }
    if (!wantsValues || asks.length === first) return;
    for (const set of sets) {
      if ((maskOf(set, asks, suppliesValues) & set.currentMask) !== 0) continue;
      const supplier = asks.find((ask, at) => at >= first && (maskOf(set, [ask], isAny) & set.currentMask) !== 0);
      if (supplier !== undefined) supplier.wantsValues = true;
    }
  }

  /** The index in a set of the member to ask next; -1 for none. */
  #nextOf(set: ReplicaSet, asks: readonly Ask[], wantsAll: boolean): number {
    const { self, links, health, reachable } = this.#options;
    const { members, currentMask, nextMask } = set;
    const counted = maskOf(set, asks, isCountedOn);
    const needed =
      (bitCount(counted & currentMask) < set.majority ? currentMask : 0) |
      (bitCount(counted & nextMask) < set.nextMajority ? nextMask : 0);
    if (needed === 0 && !wantsAll) return -1;
    const asked = maskOf(set, asks, isAny);
    let best = -1;
    let bestDistance: number = Number.POSITIVE_INFINITY;
    for (let step = 0; step < members.length; step++) {
      // Each node begins at another replica, so that all get an equal load.
      const at = (step + (set.selfIndex === -1 ? self : set.selfIndex)) % members.length;
      const link = links[members[at]];
      if ((asked & (1 << at)) !== 0 || link?.isUp !== true || !reachable(link.number)) continue;
      const isWell = health.isResponsive(link.number) && !health.isDiskHung(link.number);
      const distance = link.distance + (isWell ? 0 : UNWELL_DISTANCE);
      const helps = needed === 0 ? isWell && !link.isLong : (needed & (1 << at)) !== 0;
      if (!helps || distance >= bestDistance) continue;
      best = at;
      bestDistance = distance;
    }
    return best;
  }
}

/** The members of a set whose asks count, as bits. */
function maskOf({ members }: ReplicaSet, asks: readonly Ask[], counts: (ask: Ask) => boolean): number {
  let mask = 0;
  for (const ask of asks) {
    const at = members.indexOf(ask.member);
    if (at !== -1 && counts(ask)) mask |= 1 << at;
  }
  return mask;
}
