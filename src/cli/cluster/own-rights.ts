import type { Client } from '@memdb/client';
import { requireDatabase } from '../../migrate/key-address.js';
import { withRetries } from '../../migrate/target/attempt.js';
import type { DatabaseRange } from '../../model/database-range.js';
import { type Grants, Rights, rangeOf } from '../../model/rights.js';

/** What the nodes say about the access key with which the command line has connected. */

/** Undefined if the key may do everything, or if the node is of a release that does not tell. */
export async function ownRights(client: Client): Promise<Rights | undefined> {
  const status = await withRetries(() => client.admin.status());
  const key = status.accessKey as { readonly id: string; readonly grants: Grants } | undefined;
  return key && new Rights(key.id, key.grants);
}

export async function ownRange(client: Client): Promise<DatabaseRange> {
  return rangeOf(await ownRights(client));
}

/**
 * The cluster's database that the key calls `number`. Throws CliError if it has none. Without a number, an application means the
 * keys that `get` and `set` reach.
 */
export async function ownDatabase(client: Client, number: number | undefined): Promise<number> {
  const rights = await ownRights(client);
  return number === undefined && rights?.grants.application !== undefined
    ? 0
    : requireDatabase(rangeOf(rights), number ?? 0);
}
