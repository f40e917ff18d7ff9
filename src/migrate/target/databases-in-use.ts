import type { Client } from '@memdb/client';
import { MemDbError } from '@memdb/protocol';
import { allRootKeys } from '../../model/root-keys.js';
import { withRetries } from './attempt.js';

/** The atomic databases that have keys, among those that the client may read whole. No listing names them. */
export async function atomicDatabasesInUse(client: Client, timeoutMs: number): Promise<number[]> {
  const found = await Promise.all(
    allRootKeys(0).map(async ({ database, key }) => {
      try {
        return (await withRetries(() => client.contains(key, { consistency: 'quorum', timeoutMs }))) ? database : [];
      } catch (error) {
        if (error instanceof MemDbError && error.code === 'not-permitted') return [];
        throw error;
      }
    }),
  );
  return found.flat();
}
