import { Role, roleName, type ServerHandshakeOptions } from '@memdb/protocol';
import { GOODBYE_WAIT_MS, PEER_KEY_REVOCATION_GRACE_MS } from '../model/limits.js';
import { isSameSecret } from '../model/same-secret.js';
import type { Telemetry } from '../ports/telemetry.js';
import { type Replies, type ReplyError, refusal } from '../requests/replies.js';
import type { Session } from './session.js';

/**
 * The error for a connection whose authentication key was removed. Its code makes clients reconnect and retry, which
 * succeeds if they have a valid key by then.
 */
export const AUTH_KEY_REMOVED: ReplyError = refusal(
  'shutting-down',
  "the key of this connection was removed from the node's keys file, or changed; connect with a current key",
);

/** Closes the connections whose authentication key was removed from the keys file, or got a new secret or role. */
export class RevokedKeySweeper {
  readonly #replies: Replies;
  readonly #telemetry: Telemetry;
  /** For each connection whose authentication key was removed, the time at which it will be closed. */
  readonly #closesAtMs: WeakMap<Session, number> = new WeakMap();

  constructor(replies: Replies, telemetry: Telemetry) {
    this.#replies = replies;
    this.#telemetry = telemetry;
  }

  sweep(sessions: Iterable<Session>, { keys, isOfOtherRole }: ServerHandshakeOptions, nowMs: number): void {
    for (const session of sessions) {
      const { state, keyId, secret } = session;
      if (state.kind !== 'open') continue;
      const { role } = state.peer;
      const current = isOfOtherRole?.(role, keyId) === true ? undefined : keys(role, keyId);
      if (!session.isRefused && isSameSecret(current, secret)) {
        // A node may have changed to a current key since the last sweep.
        this.#closesAtMs.delete(session);
        continue;
      }
      const closesAtMs = this.#closesAtMs.get(session);
      if (closesAtMs !== undefined) {
        if (nowMs >= closesAtMs) session.close('debug', 'session-ended', 'its key was removed');
        continue;
      }
      const fields = { session: session.id, remote: session.remote, key: keyId, role: roleName(role) };
      this.#telemetry.log('info', 'key-removed', fields);
      this.#closesAtMs.set(session, nowMs + (role === Role.node ? PEER_KEY_REVOCATION_GRACE_MS : GOODBYE_WAIT_MS));
      if (role === Role.node) continue;
      // Requests in flight are still answered, so that their outcome is known.
      session.isRefused = true;
      this.#replies.sendGoodbye(session, AUTH_KEY_REMOVED);
    }
  }
}
