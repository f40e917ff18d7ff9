import type { Client } from '@memdb/client';
import { MemDbError } from '@memdb/client';
import { byteText, readCounter, viewOf } from '@memdb/protocol';
import { withRetries } from '../migrate/target/attempt.js';
import { STAGING_PREFIX } from '../migrate/target/staged-collection.js';
import { CLIENT_COUNTER_JUMP_MAX, CLOCK_LEASE_META_NAME } from '../model/lamport-clock.js';
import type { DescribedRecord } from '../storage/recovery/log-inspect.js';

/**
 * By how much a restored cluster's stamps pass those of its backup, since the old cluster went on afterwards. That is four months
 * of 100,000 stamps a second, and leaves room for 4,000 restores in a row.
 */
export const RESTORE_STAMP_MARGIN: number = 2 ** 40;

/** The highest Lamport counter that a record shows. A lease covers the stamps of purged keys too. */
export function highestCounterOf({ kind, key, value, counter }: DescribedRecord): number {
  if (kind === 'meta') return byteText(key) === CLOCK_LEASE_META_NAME ? readCounter(viewOf(value), 0) : 0;
  return kind === 'value' || kind === 'tombstone' || kind === 'serial' ? counter : 0;
}

/** Moves the cluster's Lamport clocks past `highest` and the margin, so that fencing tokens keep growing. */
export async function raiseStamps(client: Client, highest: number, timeoutMs: number): Promise<void> {
  const { session } = client;
  while (session.token <= highest + RESTORE_STAMP_MARGIN) {
    // A node takes only a counter that is near its own. It passes the counter on to its peers.
    session.observe(session.token + CLIENT_COUNTER_JUMP_MAX / 2);
    await withRetries(() => client.contains(STAGING_PREFIX, { timeoutMs, consistency: 'quorum' })).catch(
      (error: unknown) => {
        // A node takes the counter before it checks the rights.
        if (!(error instanceof MemDbError && error.code === 'not-permitted')) throw error;
      },
    );
  }
}
