import type { Member } from '../links/member.js';
import { retransmitLimit } from '../links/timing.js';

interface Rumor {
  readonly member: Member;
  /** How many gossip messages have carried this rumor so far. */
  sentCount: number;
  readonly number: number;
}

/**
 * Member updates that are piggybacked on probes and their answers (SWIM, section 4.1), the least sent first. Each is
 * sent a number of times that grows with the logarithm of the cluster size. A member that misses one gets it in the
 * next full exchange.
 */
export class Rumors {
  /** The rumors still to spread, keyed by the member's UUID and then by the UUID of the node that suspects it. */
  readonly #rumors: Map<string, Map<string, Rumor>> = new Map();
  #nextRumorSequence = 0;

  /** Adds a rumor in place of all earlier ones about that member. */
  replace(member: Member): void {
    this.#rumors.delete(member.uuid);
    this.add(member);
  }

  /** Adds a rumor about a member, and keeps the rumors about it that other suspecting nodes started. */
  add(member: Member): void {
    const byAccuser = this.#rumors.getOrInsertComputed(member.uuid, () => new Map());
    byAccuser.set(member.claim.by, { member, sentCount: 0, number: this.#nextRumorSequence++ });
  }

  /**
   * Picks up to `count` member updates to piggyback on one message, the least sent first, and counts them as sent. The
   * cluster size `liveMembers` determines how often each is sent before it is dropped.
   */
  takeRumorsForMessage(count: number, liveMembers: number): Member[] {
    if (this.#rumors.size === 0) return [];
    const limit = retransmitLimit(liveMembers);
    const all = [...this.#rumors.values()].flatMap((byAccuser) => [...byAccuser.values()]);
    const chosen = all.sort((a, b) => a.sentCount - b.sentCount || b.number - a.number).slice(0, count);
    for (const rumor of chosen) if (++rumor.sentCount >= limit) this.#removeRumor(rumor.member);
    return chosen.map(({ member }) => member);
  }

  #removeRumor({ uuid, claim }: Member): void {
    const byAccuser = this.#rumors.get(uuid);
    byAccuser?.delete(claim.by);
    if (byAccuser?.size === 0) this.#rumors.delete(uuid);
  }
}
