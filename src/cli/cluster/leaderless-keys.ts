import type { Client } from '@memdb/client';
import { textBytes } from '@memdb/protocol';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { databaseOfKey } from '../../redis/commands/core/database-prefix.js';
import { outsideApplications } from '../../redis/commands/keys/all-keys.js';
import { applicationsOf, ClientDatabase } from '../../remote-redis/client-database.js';

const SEARCH_MS_MAX = 10_000;

/** Whether the databases 0 to 15 have a key outside all applications; undefined if the search takes too long. */
export async function hasLeaderlessKeys(client: Client, nowMs: () => number): Promise<boolean | undefined> {
  const endMs = nowMs() + SEARCH_MS_MAX;
  const applications = await applicationsOf(client);
  for await (const keys of new ClientDatabase(client, { nowMs, prefix: undefined }).pages('')) {
    const outside = outsideApplications(keys, applications);
    if (outside.some((key) => !isAtomicDatabase(databaseOfKey(textBytes(key)).database))) return true;
    if (nowMs() > endMs) return undefined;
  }
  return false;
}
