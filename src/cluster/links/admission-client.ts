import {
  decodeErrorBody,
  decodeMembers,
  encodeIntroduction,
  Flag,
  FRAME_HEADER_BYTES,
  frameFlags,
  MemDbError,
  Opcode,
} from '@memdb/protocol';
import { majorityOf } from '../../model/majority.js';
import type { Member } from './member.js';
import type { PeerLink } from './peer-link.js';

/** An admission request that a member has not answered is sent again after this time. */
const ADMISSION_REQUEST_TIMEOUT_MS = 1500;
/** Delay before an admission request is repeated to a member that answered that it is not ready. */
const ADMISSION_RETRY_MS = 300;
/** How many members a starting node asks for their member list, so that one outdated list does no harm. */
const MEMBER_LISTS_WANTED = 3;

export interface AdmissionClientOptions {
  readonly self: () => Member;
  /** UUIDs of the nodes that vote on the next epoch. */
  readonly voters: () => readonly string[];
  /** Called with the member list of a peer that accepted this node. */
  readonly onMemberList: (members: readonly Member[]) => void;
  /** Called once, when a majority of the voters has accepted this newly started process. */
  readonly onAdmitted: () => void;
  /** Called when a member refuses this process as a duplicate or as having stale data. The process must exit. */
  readonly onRefused: (error: MemDbError) => void;
}

/**
 * Gets a starting node admitted. Before it answers requests, a majority of the voters must confirm that its data
 * directory is not a copy or an older state, which would have lost later promises
 * (docs/design/membership.md#copied-directories). Members that connect later are asked too, and a refusal by any of
 * them ends the process.
 *
 * Invariant: once admitted, always admitted, until the process ends.
 */
export class AdmissionClient {
  admitted = false;
  readonly #options: AdmissionClientOptions;
  readonly #acceptingPeerUuids: Set<string> = new Set();
  /** When a member that has not accepted this node may be asked again. */
  readonly #retryAtMs: WeakMap<PeerLink, number> = new WeakMap();
  #memberListsReceived = 0;

  constructor(options: AdmissionClientOptions) {
    this.#options = options;
  }

  /** Status text that follows "waiting for": how many more voters must admit this starting node. */
  get waitingFor(): string {
    const voters = this.#options.voters();
    const missing = majorityOf(voters.length) - this.#countAcceptingVoters();
    return `${missing} more of the members that decide (${voters.length}) to confirm that this node is still itself; if they run at new addresses, cluster.seeds has to name one of those`;
  }

  /** Admits this node if enough voters have accepted it. Also called at startup and when the voters change. */
  admitIfMajority(): void {
    if (this.admitted || this.#countAcceptingVoters() < majorityOf(this.#options.voters().length)) return;
    this.admitted = true;
    this.#options.onAdmitted();
  }

  /** Asks a peer to admit this starting node (an `introduce` request), unless it already has or was asked recently. */
  requestAdmission(link: PeerLink, nowMs: number): void {
    if (link.peer === undefined || this.#acceptingPeerUuids.has(link.peer.identity)) return;
    if (nowMs < (this.#retryAtMs.get(link) ?? 0)) return;
    this.#retryAtMs.set(link, nowMs + ADMISSION_REQUEST_TIMEOUT_MS);
    link.send(
      Opcode.introduce,
      encodeIntroduction(this.#options.self(), this.#memberListsReceived < MEMBER_LISTS_WANTED),
    );
  }

  /** Clears the retry delay, so that the request is sent as soon as the link reconnects. */
  onDown(link: PeerLink): void {
    this.#retryAtMs.delete(link);
  }

  /** Handles a member's reply to this node's admission request. Throws `ProtocolError` when it is malformed. */
  onReply(link: PeerLink, nowMs: number, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const body = start + FRAME_HEADER_BYTES;
    const uuid = link.peer?.identity;
    if (uuid === undefined) return;
    if ((frameFlags(view, start) & Flag.error) !== 0) {
      const { code, message } = decodeErrorBody(bytes, view, body, end);
      if (code === 'duplicate-node') this.#options.onRefused(new MemDbError(code, message));
      else this.#retryAtMs.set(link, nowMs + ADMISSION_RETRY_MS);
      return;
    }
    const members = decodeMembers(bytes, view, body, end);
    if (members.length > 0) this.#memberListsReceived++;
    this.#acceptingPeerUuids.add(uuid);
    this.#options.onMemberList(members);
    this.admitIfMajority();
  }

  #countAcceptingVoters(): number {
    const self = this.#options.self().uuid;
    return this.#options.voters().filter((uuid) => uuid === self || this.#acceptingPeerUuids.has(uuid)).length;
  }
}
