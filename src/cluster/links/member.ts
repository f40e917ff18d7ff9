/** At the same incarnation, a later state in this list overrides an earlier one. */
export const MEMBER_STATES = ['alive', 'suspect', 'dead', 'left'] as const;
/**
 * `suspect`: it missed direct and indirect probes, and may still refute that. `dead`: it did not refute in time.
 * `left`: it announced its shutdown.
 */
export type MemberState = (typeof MEMBER_STATES)[number];

/** A statement about a member's state, by the member itself or by an accuser. */
export interface Claim {
  /** Only the member itself raises it, to refute an accusation. */
  readonly incarnation: number;
  readonly state: MemberState;
  /** UUID of the accuser; empty in a member's claim about itself. */
  readonly by: string;
  /** Start of the state, in Unix milliseconds by the clock of the node that made the claim. Shown to operators. */
  readonly sinceMs: number;
}

/** A member's description of itself. Gossip only carries it. */
export interface Profile {
  /** Raised by the member with every change, so that one version never has two contents. */
  readonly version: number;
  /** "host:port" that nodes and clients dial. */
  readonly address: string;
  /** "host:port" of its http listener, empty for none. */
  readonly http: string;
  readonly zone: string;
  /** The machine it runs on. */
  readonly host: string;
  /** Share of the data relative to others. */
  readonly weight: number;
  /** The release it runs. */
  readonly release: string;
  /** The highest epoch that it knows durably; 0 before it knows one. */
  readonly epoch: number;
  /** Client requests per second that it answered recently. */
  readonly load: number;
  /** Its `LocalHealth` score, 0 to 8. A node that reports itself as slow gets more time to refute. */
  readonly health: number;
  /**
   * LSN up to which its log is synced. If the node restarts with a shorter log, its directory is a copy and has lost
   * acknowledged records (docs/design/membership.md#copied-directories).
   */
  readonly logEnd: number;
}

/** Identifies one run of a node. */
export interface RunId {
  /** Restart count of its data directory. */
  readonly generation: number;
  /** Random for each run, 16 hexadecimal digits. Distinguishes two runs with the same restart count. */
  readonly bootNonce: string;
}

/** Gossip's entry for one run of a node. */
export interface Member extends RunId {
  readonly uuid: string;
  readonly claim: Claim;
  readonly profile: Profile;
}

/** Positive when `a` is the later run of a node. */
export function compareRuns(a: RunId, b: RunId): number {
  return a.generation - b.generation || compareTexts(a.bootNonce, b.bootNonce);
}

/**
 * Positive when claim `a` overrides `b`, for the same run. The incarnation decides, then the state. The remaining
 * keys only make the order total, so that merging does not depend on arrival order: the earlier claim stays.
 */
export function compareClaims(a: Claim, b: Claim): number {
  return (
    a.incarnation - b.incarnation ||
    rankOf(a.state) - rankOf(b.state) ||
    b.sinceMs - a.sinceMs ||
    compareTexts(b.by, a.by)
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

function rankOf(state: MemberState): number {
  return MEMBER_STATES.indexOf(state);
}

function compareTexts(a: string, b: string): number {
  if (a === b) return 0;
  return a > b ? 1 : -1;
}
