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
  /** When it entered that state, in Unix milliseconds; 0 if unknown. */
  readonly sinceMs: number;
  /** The reason for that state, as a sentence. */
  readonly why: string;
  /** Whether this node has a usable, responsive link to it. */
  readonly reachable: boolean;
  /** "host:port" that nodes and clients dial. */
  readonly address: string;
  /** "host:port" of its http listener; empty for none. */
  readonly http: string;
  readonly zone: string;
  readonly host: string;
  readonly weight: number;
  /** The release it runs; empty when not known. */
  readonly version: string;
  /** Restart count of its data directory; 0 when not known. */
  readonly generation: number;
  /** The highest epoch that it has reported. */
  readonly epoch: number;
  /** Client requests per second that it answered recently. */
  readonly load: number;
  /** Its `LocalHealth` score, from 0 (healthy) to 8. */
  readonly health: number;
  /** LSN up to which it has reported its log as synced. */
  readonly logEnd: number;
}

/** Builds the status entry of a member. `nameOf` gives the accuser's name for `why`. */
export function viewOfMember(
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
    why: whyOf(member, nameOf),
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

function whyOf({ claim }: Member, nameOf: (uuid: string) => string): string {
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
