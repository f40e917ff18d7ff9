/**
 * A lock with a lease and a fencing token, for programs that must not do something at the same time.
 *
 *     const lock = await acquire(db, 'lock:report', { leaseMs: 10_000 });
 *     try {
 *       await store.write(report, { token: lock.token });   // the store refuses a token below the highest that it saw
 *     } finally {
 *       await lock.release();
 *     }
 *
 * It is `db.lock` (docs/reference/locks.md), which new programs call directly. So the lease renews itself until `release()`, and **a
 * renewal keeps the token**: the store must accept the same token again.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client, Lock as ClientLock } from '@memdb/client';

/** The shortest lease that `db.lock` takes. */
const LEASE_MS_MIN = 100;

export interface LockOptions {
  /** How long the lock stays with a holder that says nothing: longer than a node's death takes to be noticed, 2 s or more. */
  readonly leaseMs: number;
  /** Gives up waiting. */
  readonly signal?: AbortSignal;
}

export type Lock = Pick<ClientLock, 'token' | 'isHeld' | 'renew' | 'release'>;

/** Waits for the lock, which is held when this resolves. Rejects when `signal` is aborted. */
export async function acquire(db: Client, name: string, { leaseMs, signal }: LockOptions): Promise<ClientLock> {
  signal?.throwIfAborted();
  try {
    return await db.lock(name, { leaseMs: Math.max(LEASE_MS_MIN, Math.ceil(leaseMs)), signal });
  } catch (error) {
    // An aborted wait ends with Node's own AbortError.
    if (signal?.aborted === true) await delay(0, undefined, { signal });
    throw error;
  }
}
