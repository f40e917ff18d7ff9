import type { Client } from '@memdb/client';
import { withRetries } from '../../migrate/target/attempt.js';
import { type Grants, Rights } from '../../model/rights.js';

/** What the nodes say about the access key with which the command line has connected. */

/** Undefined if the key may do everything. */
export async function ownRights(client: Client): Promise<Rights | undefined> {
  const status = await withRetries(() => client.admin.status());
  const key = status.accessKey as { readonly id: string; readonly grants: Grants } | undefined;
  return key && new Rights(key.id, key.grants);
}
