import type { Counter } from '@memdb/client';

/** Adds to the entries of a counter, and reads it, which leaves them at a majority or at all replicas. */
export async function addPlainly(
  counter: Counter,
  amount: bigint,
  consistency: 'quorum' | 'all' = 'quorum',
): Promise<void> {
  await counter.add(amount, { consistency: 'one', timeoutMs: 20_000 });
  await counter.get({ consistency, timeoutMs: 20_000 });
}
