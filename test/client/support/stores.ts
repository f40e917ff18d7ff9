import type { Client, Keyspace } from '@memdb/client';

/** The number of a database, or the name of a space. */
export type Store = number | string;

export const SPACE = 'tenant';

export function storeOf(db: Client, store: Store): Keyspace {
  return typeof store === 'number' ? db.database(store) : db.space(store);
}

export function titleOf(store: Store): string {
  return typeof store === 'number' ? `database ${store}` : 'a space';
}
