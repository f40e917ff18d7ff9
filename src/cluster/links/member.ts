/** At the same incarnation, a later state in this list overrides an earlier one. */
export const MEMBER_STATES = ['alive', 'suspect', 'dead', 'left'] as const;
/**
 * A member's state in gossip. `suspect`: it missed direct and indirect probes, and may still refute that. `dead`: it
 * did not refute in time. `left`: it announced its shutdown.
 */
export type MemberState = (typeof MEMBER_STATES)[number];

/** A gossiped statement of a member's state (alive, suspect, dead, left), by itself or by a node that suspects it. */
export interface LivenessClaim {
  /** SWIM incarnation number. Only the member itself raises it, to refute a rumor that it is suspect or dead. */
  readonly incarnation: number;
  readonly state: MemberState;
  /** UUID of the node that declared the member suspect or dead; empty if the member reported its own state. */
  readonly by: string;
  /** Start of the state, in Unix milliseconds by the clock of the node that made the claim. Shown to operators. */
  readonly sinceMs: number;
}

/** A member's description of itself. Gossip only carries it. */
export interface Profile {
  /** Version of this profile. The member raises it with every change, and the higher version wins in a merge. */
  readonly version: number;
  /** "host:port" that nodes and clients dial. */
  readonly address: string;
  /** "host:port" of the member's HTTP listener, empty for none. */
  readonly http: string;
  readonly zone: string;
  /** Name of the machine that the member runs on. */
  readonly host: string;
  /** The member's share of the data, relative to the weights of the other members. */
  readonly weight: number;
  /** The MemDB release that the member runs. */
  readonly release: string;
  /** The highest epoch that the member has stored durably; 0 before it knows one. */
  readonly epoch: number;
  /** Client requests per second that the member answered recently. */
  readonly load: number;
  /** The member's `LocalHealth` score, 0 (healthy) to 8. A slow member gets more time to refute a suspicion. */
  readonly health: number;
  /**
   * LSN up to which the member's log is synced. If it restarts with a shorter log, its data directory is a stale copy
   * that has lost acknowledged records (docs/design/membership.md#copied-directories).
   */
  readonly logEnd: number;
}

/** Identifies one run of a node: the lifetime of one process, from start to exit. */
export interface ProcessLifetimeId {
  /** How many times the node has been started with its data directory. */
  readonly generation: number;
  /** 16 random hexadecimal digits chosen at process start. Distinguishes two processes with the same restart count. */
  readonly bootNonce: string;
}

/** An entry in gossip's member list: a node's identity and restart count, its liveness state and its details. */
export interface Member extends ProcessLifetimeId {
  readonly uuid: string;
  readonly claim: LivenessClaim;
  readonly profile: Profile;
}

/** Orders two processes of one node by restart count, then by boot nonce. Positive when `a` is the later one. */
export function compareRuns(a: ProcessLifetimeId, b: ProcessLifetimeId): number {
  return a.generation - b.generation || compareStrings(a.bootNonce, b.bootNonce);
}

/**
 * Orders two gossiped claims about the state of one process; positive when `a` overrides `b`. The higher incarnation
 * wins, then the graver state. Ties go to the earlier claim, so that merging does not depend on arrival order.
 */
export function compareClaims(a: LivenessClaim, b: LivenessClaim): number {
  return (
    a.incarnation - b.incarnation ||
    precedenceOfState(a.state) - precedenceOfState(b.state) ||
    b.sinceMs - a.sinceMs ||
    compareStrings(b.by, a.by)
  );
}

/**
 * Merges two entries for one node. Commutative, associative and idempotent, so all nodes converge in whatever order
 * entries arrive. Returns `held` itself when `heard` adds nothing.
 */
export function mergeMembers(held: Member, heard: Member): Member {
  const later = compareRuns(held, heard);
  // A later run supersedes everything known about an earlier one, including its death.
  if (later !== 0) return later > 0 ? held : heard;
  const claim = compareClaims(held.claim, heard.claim) >= 0 ? held.claim : heard.claim;
  const profile = held.profile.version >= heard.profile.version ? held.profile : heard.profile;
  return claim === held.claim && profile === held.profile ? held : { ...held, claim, profile };
}

/** Whether the member is alive or suspect. Such members are probed, and counted when timeouts are computed. */
export function isAliveOrSuspect({ claim }: Member): boolean {
  return claim.state === 'alive' || claim.state === 'suspect';
}

function precedenceOfState(state: MemberState): number {
  return MEMBER_STATES.indexOf(state);
}

function compareStrings(a: string, b: string): number {
  if (a === b) return 0;
  return a > b ? 1 : -1;
}
