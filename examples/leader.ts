/**
 * Leader election: of all that call `lead` with one name, one at a time does the work.
 *
 *     await lead(db, 'leader:billing', { leaseMs: 10_000 }, async ({ token, signal }) => {
 *       while (!signal.aborted) await billNext({ token: token() });
 *     });
 *
 * It is a lock that is held while the work goes on (docs/reference/locks.md). `signal` is aborted when the lock is lost, and when the
 * candidate withdraws. Work that does not stop then is still kept out by its token. If other programs must know who leads,
 * use `db.election`.
 */
import type { Client } from '@memdb/client';
import { acquire, type LockOptions } from './lock.ts';

/** What a leader works with. */
export interface Term {
  /** Of the lock: it is greater than that of any earlier leader. A renewal keeps it. */
  token(): number;
  /** The term is over, or may be. */
  readonly signal: AbortSignal;
}

/**
 * Waits until this candidate is the leader, then runs `work` once, until that returns or the term is over. Resolves when the
 * work has ended; rejects when `signal` is aborted while it still waits, and with what `work` rejects with.
 */
export async function lead(
  db: Client,
  name: string,
  options: LockOptions,
  work: (term: Term) => Promise<void>,
): Promise<void> {
  const lock = await acquire(db, name, options);
  const signal = options.signal === undefined ? lock.signal : AbortSignal.any([lock.signal, options.signal]);
  try {
    await work({ token: () => lock.token, signal });
  } finally {
    await lock.release();
  }
}
