import { decodeMembers, encodeMembers, viewOf } from '@memdb/protocol';
import { RecordKind, recordBytes } from '../../model/record.js';
import type { Store } from '../../storage/store.js';
import type { Member } from '../links/member.js';

const MEMBER_RECORD_NAME_PREFIX = 'member/';

/**
 * A peer's gossip entry is not saved again just because its log position (LSN) advanced, until it has advanced by this
 * much per member, plus `SAVE_LSN_GROWTH_MIN`. Each save advances this node's own LSN, which its peers then save, so
 * without a threshold an idle cluster would write for ever.
 */
const SAVE_LSN_GROWTH_PER_MEMBER = 4;
const SAVE_LSN_GROWTH_MIN = 64;

/**
 * Saves gossip's member entries in the log. After a restart the node can then find the members without a live seed, and
 * still knows their restart counts and log ends (docs/design/membership.md#copied-directories).
 */
export class MemberRecords {
  readonly #store: Store;
  readonly #savedMembersByUuid: Map<string, Member> = new Map();

  constructor(store: Store) {
    this.#store = store;
    for (const name of store.metaNames()) {
      const value = name.startsWith(MEMBER_RECORD_NAME_PREFIX) ? store.meta(name) : undefined;
      if (value === undefined) continue;
      for (const member of decodeMembers(value, viewOf(value), 0, value.length))
        this.#savedMembersByUuid.set(member.uuid, member);
    }
  }

  get savedMembers(): Member[] {
    return [...this.#savedMembersByUuid.values()];
  }

  /** Saves a member's entry, if it has changed in a way that matters after a restart. */
  saveIfChanged(member: Member): void {
    const saved = this.#savedMembersByUuid.get(member.uuid);
    if (saved !== undefined && !this.#hasChangedEnoughToSave(member, saved)) return;
    if (this.#writeMemberRecord(member.uuid, [member])) this.#savedMembersByUuid.set(member.uuid, member);
  }

  /** Deletes the saved entries of members that gossip has forgotten. */
  deleteUnknownMembers(isKnown: (uuid: string) => boolean): void {
    for (const uuid of this.#savedMembersByUuid.keys()) {
      if (!isKnown(uuid) && this.#writeMemberRecord(uuid, [])) this.#savedMembersByUuid.delete(uuid);
    }
  }

  /** Writes a member's gossip entry to the log. Returns false if the log is full; the entry's next update retries. */
  #writeMemberRecord(uuid: string, members: readonly Member[]): boolean {
    const name = `${MEMBER_RECORD_NAME_PREFIX}${uuid}`;
    const value = encodeMembers(members);
    if (this.#store.admission(recordBytes(name.length, value.length), RecordKind.tombstone) !== 'ok') return false;
    this.#store.putMeta(name, value);
    return true;
  }

  #hasChangedEnoughToSave({ generation, bootNonce, claim, profile }: Member, saved: Member): boolean {
    if (generation !== saved.generation || bootNonce !== saved.bootNonce) return true;
    if (claim.state !== saved.claim.state || profile.address !== saved.profile.address) return true;
    const grownMin = SAVE_LSN_GROWTH_PER_MEMBER * this.#savedMembersByUuid.size + SAVE_LSN_GROWTH_MIN;
    return profile.logEnd - saved.profile.logEnd >= grownMin;
  }
}
