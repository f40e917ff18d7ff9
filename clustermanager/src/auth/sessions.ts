import { type Client, MemDbError } from '@memdb/client';
import { LOGOUT_RECORD_PREFIX, textBytes } from '@memdb/protocol';
import { SESSION_LEASE_MS, SESSION_OUTAGE_GRACE_MS, SESSION_READ_TIMEOUT_MS } from '../limits.js';
import type { World } from '../platform/world.js';
import type { Principal, Tokens } from './tokens.js';

/** The record of a logout outlives its token by this much, since the clocks of managers and nodes differ. */
const CLOCK_MARGIN_MS = 3_600_000;

/** The principal of a token that a login has issued. */
export type Session = Principal & { readonly sessionId: string; readonly expiresAtMs: number };

export function isSession(principal: Principal): principal is Session {
  return principal.sessionId !== undefined;
}

export interface SessionsOptions {
  readonly tokens: Tokens;
  /** A client that may do everything. Rejects with MemDbError while there is none. */
  readonly db: () => Promise<Client>;
  readonly world: World;
  /** Called when this manager learns that a session has logged out. */
  readonly onEnded: () => void;
}

/** What the last read has said about a session that has not logged out. Times are monotonic. */
interface Lease {
  untilMs: number;
  hadQuorum: boolean;
  renewal: Promise<void> | undefined;
}

/**
 * Knows which tokens have logged out, at any manager (docs/design/sessions.md). A logout is a hidden key in the cluster.
 *
 * Invariant: `admit` relies only on a read that began less than a lease before its call, and `end` resolves a lease after its write.
 */
export class Sessions {
  readonly #options: SessionsOptions;
  readonly #leases: Map<string, Lease> = new Map();
  /** When the token of each ended session expires. */
  readonly #ended: Map<string, number> = new Map();
  /** The logouts that the cluster has yet to store. */
  readonly #unstored: Set<Session> = new Set();
  #isStoring = false;

  constructor(options: SessionsOptions) {
    this.#options = options;
  }

  /** Whom the token of a new request stands for; undefined if it is invalid or has logged out. */
  async admit(token: string | undefined): Promise<Principal | undefined> {
    const calledMs = this.#options.world.monotonicMs();
    for (;;) {
      const principal = this.current(token);
      const lease = principal?.sessionId === undefined ? undefined : this.#leases.get(principal.sessionId);
      if (lease === undefined) return principal;
      // Data at consistency `one` is to be served without a quorum, and without waiting for one.
      const isForData = principal?.role === 'client' && principal.application === undefined;
      const graceMs = isForData && !lease.hadQuorum ? SESSION_OUTAGE_GRACE_MS : 0;
      if (calledMs < lease.untilMs + graceMs) return principal;
      await lease.renewal;
    }
  }

  /** Like `admit`, by what this manager knows now, for feeds and watches. It asks the cluster if that is due. */
  current(token: string | undefined): Principal | undefined {
    const { tokens, world } = this.#options;
    const principal = tokens.verify(token, world.wallMs());
    if (principal === undefined || !isSession(principal)) return principal;
    if (this.#ended.has(principal.sessionId)) return undefined;
    const lease = this.#leaseOf(principal);
    if (world.monotonicMs() >= lease.untilMs) {
      lease.renewal ??= this.#renew(principal, lease).finally(() => {
        lease.renewal = undefined;
      });
    }
    return principal;
  }

  /**
   * Ends a session here at once, and resolves when no manager admits it. Rejects with MemDbError if the cluster does not
   * store that; `tick` then goes on trying.
   */
  async end(session: Session): Promise<void> {
    const isNew = !this.#ended.has(session.sessionId);
    this.#noteEnded(session);
    await this.#store(session).catch((error: unknown) => {
      if (isNew) this.#unstored.add(session);
      throw error;
    });
    await new Promise<void>((resolve) => this.#options.world.after(SESSION_LEASE_MS, resolve));
  }

  /** Call it every second. It forgets what has expired, and stores the logouts that are left over. */
  async tick(): Promise<void> {
    const { world } = this.#options;
    const [nowMs, wallMs] = [world.monotonicMs(), world.wallMs()];
    for (const [id, { untilMs, renewal }] of this.#leases)
      if (renewal === undefined && untilMs + SESSION_OUTAGE_GRACE_MS < nowMs) this.#leases.delete(id);
    for (const [id, expiresAtMs] of this.#ended) if (expiresAtMs + CLOCK_MARGIN_MS < wallMs) this.#ended.delete(id);
    if (this.#isStoring) return;
    this.#isStoring = true;
    try {
      for (const session of this.#unstored) {
        if (session.expiresAtMs > wallMs) await this.#store(session);
        this.#unstored.delete(session);
      }
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
    } finally {
      this.#isStoring = false;
    }
  }

  #leaseOf({ sessionId }: Session): Lease {
    return this.#leases.getOrInsert(sessionId, {
      untilMs: Number.NEGATIVE_INFINITY,
      hadQuorum: true,
      renewal: undefined,
    });
  }

  /** Without a quorum any replica's word counts, and without that the token does, since operators need the dashboard most then. */
  async #renew(session: Session, lease: Lease): Promise<void> {
    const { world } = this.#options;
    const beganMs = world.monotonicMs();
    const byQuorum = await this.#hasEnded(session, 'quorum');
    lease.hadQuorum = byQuorum !== undefined;
    if (byQuorum ?? (await this.#hasEnded(session, 'one'))) this.#noteEnded(session);
    else lease.untilMs = (lease.hadQuorum ? beganMs : world.monotonicMs()) + SESSION_LEASE_MS;
  }

  /** Undefined if the cluster does not say. */
  async #hasEnded(session: Session, consistency: 'quorum' | 'one'): Promise<boolean | undefined> {
    try {
      const db = await this.#options.db();
      const { bytes } = await db.getVersion(recordOf(session), { consistency, timeoutMs: SESSION_READ_TIMEOUT_MS });
      return bytes !== undefined;
    } catch (error) {
      if (error instanceof MemDbError) return undefined;
      throw error;
    }
  }

  async #store(session: Session): Promise<void> {
    const { db, world } = this.#options;
    const ttlMs = Math.ceil(Math.max(0, session.expiresAtMs - world.wallMs())) + CLOCK_MARGIN_MS;
    // Nodes leave a hidden key out of their counts only if it is serial.
    await (await db()).set(recordOf(session), '', { ttlMs, consistency: 'serial' });
  }

  #noteEnded({ sessionId, expiresAtMs }: Session): void {
    this.#leases.delete(sessionId);
    this.#ended.set(sessionId, expiresAtMs);
    this.#options.onEnded();
  }
}

function recordOf({ sessionId }: Session): Uint8Array {
  return textBytes(`${LOGOUT_RECORD_PREFIX}${sessionId}`);
}
