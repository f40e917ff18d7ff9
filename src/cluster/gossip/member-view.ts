import type { Member, MemberState } from '../links/member.js';

/**
 * An entry of `members` in the answer to `status`, shown by `memdb nodes` and the manager's GET /nodes. Times are by
 * the clock of the node that made the claim. No decision about data depends on these fields.
 */
export interface MemberView {
  readonly uuid: string;
  /** Number in the topology; 0 for a node that only gossip knows, because it is about to join or has left. */
  readonly number: number;
  /**
   * The gossip state. `suspect`: missed a probe and may still refute; `dead`: did not refute in time; `left`: announced
   * its shutdown; `unknown`: no information since this node started.
   */
  readonly state: MemberState | 'unknown';
  /** When the member entered its current gossip state, in Unix milliseconds; 0 if unknown. */
  readonly sinceMs: number;
  /** A sentence for operators that explains the member's gossip state (alive, suspect, dead or left). */
  readonly why: string;
  /** Whether this node has a usable, responsive link to the member. */
  readonly reachable: boolean;
  /** "host:port" that nodes and clients dial. */
  readonly address: string;
  /** "host:port" of the member's HTTP listener; empty for none. */
  readonly http: string;
  readonly zone: string;
  readonly host: string;
  readonly weight: number;
  /** The MemDB release that the member runs; empty when not known. */
  readonly version: string;
  /** How many times the member has been started with its data directory; 0 when not known. */
  readonly generation: number;
  /** The highest epoch that the member has reported. */
  readonly epoch: number;
  /** Client requests per second that the member answered recently. */
  readonly load: number;
  /** The member's own estimate of how slow it is (`LocalHealth`), from 0 (healthy) to 8. */
  readonly health: number;
  /** LSN up to which the member has reported its log as synced. */
  readonly logEnd: number;
}

/** Builds a member's entry for the `status` reply. `nameOf` names the node that suspected it, for the explanation. */
export function buildMemberView(
  member: Member,
  number: number,
  reachable: boolean,
  nameOf: (uuid: string) => string,
): MemberView {
  const { uuid, generation, claim, profile } = member;
  const { address, http, zone, host, weight, release, epoch, load, health, logEnd } = profile;
  return {
    uuid,
    number,
    state: claim.state,
    sinceMs: claim.sinceMs,
    why: explainMemberState(member, nameOf),
    reachable,
    address,
    http,
    zone,
    host,
    weight,
    version: release,
    generation,
    epoch,
    load,
    health,
    logEnd,
  };
}

function explainMemberState({ claim }: Member, nameOf: (uuid: string) => string): string {
  switch (claim.state) {
    case 'alive':
      return claim.incarnation === 0 ? 'it answers' : 'it answers, and said so when it was suspected';
    case 'suspect':
      return `it did not answer ${nameOf(claim.by)}, directly or through others, and may still say that it lives`;
    case 'dead':
      return `it did not answer ${nameOf(claim.by)} in time`;
    case 'left':
      return 'it was stopped in order';
  }
}
