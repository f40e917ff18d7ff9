import { Opcode } from '@memdb/protocol';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { Turn } from '../ports/turn.js';

export interface LongKeysOptions {
  readonly self: number;
  readonly turn: Turn;
  readonly links: readonly (PeerLink | undefined)[];
  readonly requestTimeoutMs: () => number;
}

/** How often a proposer says that it still works on a key. */
export const WORKING_NOTICE_MS = 100;
/** For how long a notice makes other nodes leave the key to its sender. */
const CLAIM_MS: number = 5 * WORKING_NOTICE_MS;
export const WORKING_BYTES = 4;

/**
 * The keys whose proposers are at work on a long command (docs/design/commands.md#long-commands). No operation on such a
 * key times out, until the usual timeout after the last notice.
 */
export class LongKeys {
  readonly #options: LongKeysOptions;
  /** By the hash of the key. */
  readonly #notices: Map<number, { readonly member: number; readonly atMs: number }> = new Map();

  constructor(options: LongKeysOptions) {
    this.#options = options;
  }

  /** Notes that this node works on a key. With `tellsPeers` all linked nodes do too. */
  announce(hash: number): void {
    const { self, links } = this.#options;
    this.onNotice(self, hash);
    const body = Buffer.alloc(WORKING_BYTES);
    body.writeUInt32LE(hash);
    for (const link of links) if (link?.isUp === true) link.send(Opcode.working, body);
  }

  onNotice(member: number, hash: number): void {
    this.#notices.set(hash, { member, atMs: this.#options.turn.nowMs });
  }

  /** Whether the operations on the key with this hash are kept from timing out. */
  has(hash: number): boolean {
    return this.#notices.has(hash);
  }

  /** The member that works on a key; 0 if none does. Hot path. */
  workerOf(hash: number): number {
    const notice = this.#notices.size === 0 ? undefined : this.#notices.get(hash);
    return notice !== undefined && this.#options.turn.nowMs - notice.atMs < CLAIM_MS ? notice.member : 0;
  }

  sweep(nowMs: number): void {
    for (const [hash, { atMs }] of this.#notices)
      if (nowMs - atMs > WORKING_NOTICE_MS + this.#options.requestTimeoutMs()) this.#notices.delete(hash);
  }
}
