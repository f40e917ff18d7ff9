import type { Member, MemberState } from '../links/member.js';

/**
 * An entry of `members` in the answer to `status`, shown by `memdb nodes` and the manager's GET /nodes. Times are by
 * the clock of the node that made the claim. No decision about data depends on these fields.
 */
export interface MemberView {
  readonly uuid: string;
  /** Number in the topology; 0 for a node that only gossip knows, because it is about to join or has gone. */
  readonly number: number;
  /**
   * By gossip: `suspect` did not answer and may still refute, `dead` did not in time, `left` said that it stops.
   * `unknown`: nothing was heard of it since this node started.
   */
  readonly state: MemberState | 'unknown';
  /** Since when it is in that state, Unix milliseconds; 0 when that is not known. */
  readonly sinceMs: number;
  /** The reason for that state, as a sentence. */
  readonly why: string;
  /** Whether this node has a usable link to it that answers. */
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

/** `nameOf` gives the name by which `why` calls the accusing member. */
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
