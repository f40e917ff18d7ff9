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

/** What a member is marked with. */
const [ASKED, COUNTS, SUPPLIES_VALUES, IS_NEW] = [1, 2, 4, 8];

/** Chooses the nodes that list for a page: a **cover**, which has a quorum of every replica set. Hot path. */
export class Cover {
  readonly #options: CoverOptions;
  /** By member: the share of the partitions that it holds or fetches. */
  #shares: Map<number, number> = new Map();
  /** By member, during one call: its marks. So a set's mask costs the same however many nodes were asked. */
  #marks: Uint8Array = new Uint8Array(0);
  /** Whether the asks of a step were last extended to all replicas. */
  readonly #extended: WeakMap<readonly Ask[], boolean> = new WeakMap();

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
    this.#marks = new Uint8Array(Math.max(0, ...this.#shares.keys()) + 1);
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
    const marks = this.#marks.fill(0);
    for (const ask of asks) if (counts(ask)) marks[ask.member] = COUNTS;
    for (const set of this.#options.sets.sets) if (!hasMajority(set, this.#maskOf(set, COUNTS))) return set;
    return undefined;
  }

  /**
   * Appends asks for the nearest nodes that are missing. With `wantsAll`, those are all replicas that answer at once. Only one
   * replica of each set is asked for the values. While no node fails, only a step's first call goes through the sets.
   */
  extend(asks: Ask[], nowMs: number, wantsValues: boolean, wantsAll: boolean): void {
    if (this.#extended.get(asks) === wantsAll && asks.every(isCountedOn)) return;
    this.#extended.set(asks, wantsAll);
    const { sets } = this.#options.sets;
    const marks = this.#marks.fill(0);
    for (const ask of asks)
      marks[ask.member] = isCountedOn(ask) ? ASKED | COUNTS | (ask.wantsValues ? SUPPLIES_VALUES : 0) : ASKED;
    const first = asks.length;
    for (const set of sets) {
      for (let at = this.#nextOf(set, wantsAll); at !== -1; at = this.#nextOf(set, wantsAll)) {
        asks.push({ member: set.members[at], state: 'waiting', wantsValues: false, atMs: nowMs, listing: undefined });
        marks[set.members[at]] = ASKED | COUNTS | IS_NEW;
      }
    }
    if (!wantsValues || asks.length === first) return;
    for (const set of sets) {
      if ((this.#maskOf(set, SUPPLIES_VALUES) & set.currentMask) !== 0) continue;
      const candidates = this.#maskOf(set, IS_NEW) & set.currentMask;
      if (candidates !== 0) marks[set.members[31 - Math.clz32(candidates & -candidates)]] |= SUPPLIES_VALUES;
    }
    for (let at = first; at < asks.length; at++)
      asks[at].wantsValues = (marks[asks[at].member] & SUPPLIES_VALUES) !== 0;
  }

  /** The members of a set that have a mark, as bits. */
  #maskOf({ members }: ReplicaSet, mark: number): number {
    let mask = 0;
    for (let at = 0; at < members.length; at++) if ((this.#marks[members[at]] & mark) !== 0) mask |= 1 << at;
    return mask;
  }

  /** The index in a set of the member to ask next; -1 for none. */
  #nextOf(set: ReplicaSet, wantsAll: boolean): number {
    const { self, links, health, reachable } = this.#options;
    const { members, currentMask, nextMask } = set;
    const counted = this.#maskOf(set, COUNTS);
    const needed =
      (bitCount(counted & currentMask) < set.majority ? currentMask : 0) |
      (bitCount(counted & nextMask) < set.nextMajority ? nextMask : 0);
    if (needed === 0 && !wantsAll) return -1;
    const asked = this.#maskOf(set, ASKED);
    let best = -1;
    let bestDistance: number = Number.POSITIVE_INFINITY;
    for (let step = 0; step < members.length; step++) {
      // Each node begins at another replica, so that all get an equal load.
      const at = (step + (set.selfIndex === -1 ? self : set.selfIndex)) % members.length;
      const link = links[members[at]];
      if ((asked & (1 << at)) !== 0 || link?.isUp !== true || !reachable(link.number)) continue;
      const isWell = health.isResponsive(link.number) && !health.isDiskStalled(link.number);
      const distance = link.distance + (isWell ? 0 : UNWELL_DISTANCE);
      const helps = needed === 0 ? isWell && !link.isLong : (needed & (1 << at)) !== 0;
      if (!helps || distance >= bestDistance) continue;
      best = at;
      bestDistance = distance;
    }
    return best;
  }
}
