import type { Keyspace } from '@memdb/client';
import type { Principal } from '../auth/tokens.js';
import { type DataContext, getDataClient } from './data-context.js';

/** The calls that the main store and a space both have. */
export type DataKeys = Pick<Keyspace, 'getVersion' | 'contains' | 'set' | 'delete' | 'change' | 'rangeBytes' | 'watch'>;

/** The sender of a request, and the space whose keys it means; none for those of the main store. */
export interface KeysCaller {
  readonly principal: Principal;
  readonly space?: Uint8Array | undefined;
}

/** Like `getDataClient`, for the keys that a request means. */
export async function getDataKeys(context: DataContext, { principal, space }: KeysCaller): Promise<DataKeys> {
  const db = await getDataClient(context, principal);
  return space === undefined ? db : db.space(space);
}
