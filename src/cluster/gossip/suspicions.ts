import type { Member } from '../links/member.js';
import { CONFIRMATIONS_FOR_SHORTEST_SUSPICION, suspicionTimeoutRangeMs } from '../links/timing.js';

interface Suspicion {
  readonly generation: number;
  readonly bootNonce: string;
  readonly incarnation: number;
  readonly startedMs: number;
  readonly minMs: number;
  readonly maxMs: number;
  /** How many more nodes must confirm the suspicion for its timeout to shrink to the minimum, `minMs`. */
  readonly confirmationsNeeded: number;
  readonly accusers: Set<string>;
  /** When traffic from the suspect last arrived. */
  heardMs: number;
}

/**
 * The open suspicions and their timeouts (Lifeguard, LHA-Suspicion). The timeout is long while there is only one
 * accuser, which may itself be the faulty node. It shrinks with each independent accuser.
 */
export class Suspicions {
  readonly #byMember: Map<string, Suspicion> = new Map();

  /**
   * Records that a node (`suspect.claim.by`) suspects the member `suspect` of being dead. Returns true if this is a new
   * suspicion or a new confirmation, which should be gossiped further.
   */
  recordSuspicion(suspect: Member, liveMembers: number, nowMs: number): boolean {
    const { uuid, generation, bootNonce, claim } = suspect;
    const known = this.#byMember.get(uuid);
    if (
      known === undefined ||
      known.generation !== generation ||
      known.bootNonce !== bootNonce ||
      known.incarnation !== claim.incarnation
    ) {
      const { min, max } = suspicionTimeoutRangeMs(liveMembers, suspect.profile.health);
      this.#byMember.set(uuid, {
        generation,
        bootNonce,
        incarnation: claim.incarnation,
        startedMs: nowMs,
        minMs: min,
        maxMs: max,
        // Neither the suspect nor the first accuser can confirm.
        confirmationsNeeded: Math.max(0, Math.min(CONFIRMATIONS_FOR_SHORTEST_SUSPICION, liveMembers - 2)),
        accusers: new Set([claim.by]),
        heardMs: Number.NEGATIVE_INFINITY,
      });
      return true;
    }
    if (known.accusers.has(claim.by) || known.accusers.size > known.confirmationsNeeded) return false;
    known.accusers.add(claim.by);
    return true;
  }

  /** Notes traffic from a suspected member, which postpones declaring it dead, up to the maximum suspicion timeout. */
  onTraffic(uuid: string, nowMs: number): void {
    const suspicion = this.#byMember.get(uuid);
    if (suspicion !== undefined) suspicion.heardMs = nowMs;
  }

  /** Ends a suspicion, because it was refuted or the member is gone. */
  end(uuid: string): void {
    this.#byMember.delete(uuid);
  }

  /** UUIDs of the members that did not refute their suspicion in time. */
  timedOutSuspects(nowMs: number): string[] {
    const timedOutSuspects: string[] = [];
    for (const [uuid, suspicion] of this.#byMember)
      if (nowMs >= suspicionDeadlineMs(suspicion)) timedOutSuspects.push(uuid);
    return timedOutSuspects;
  }
}

function suspicionDeadlineMs({ startedMs, minMs, maxMs, confirmationsNeeded, accusers, heardMs }: Suspicion): number {
  const confirmed = confirmationsNeeded === 0 ? 1 : Math.log(accusers.size) / Math.log(confirmationsNeeded + 1);
  const sharedMs = startedMs + Math.max(minMs, maxMs - (maxMs - minMs) * confirmed);
  return Math.min(startedMs + maxMs, Math.max(sharedMs, heardMs + minMs));
}
