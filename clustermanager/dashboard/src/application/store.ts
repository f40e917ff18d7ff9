import { base64urlOf, type QueryOptions, withQuery } from '../api.js';
import type { Application } from '../documents.js';
import { followKey, type KeyListener, pollKey } from '../follow-key.js';
import { showName } from '../key-names.js';
import { addressOf } from '../route.js';

/** An application's main store, a database, or a space. The names in it are byte text. */
export interface Store {
  /** Without one, names and databases are those of the cluster. */
  readonly application: Application | undefined;
  /** Undefined for the main store. */
  readonly database: number | undefined;
  /** The name of a space in the main store. */
  readonly space: string | undefined;
}

export type SpaceStore = Store & { readonly space: string };

export function storeName({ application, database, space }: Store): string {
  if (space !== undefined) return `the space ${showName(space)}`;
  if (application === undefined) return database === undefined ? 'the main store' : `database ${database}`;
  const { name } = application;
  return database === undefined ? `${name}'s main store` : `database ${database} of ${name}'s Redis store`;
}

/** The store as the options of a request whose names are in base64url. */
export function storeOptions({ application, database, space }: Store): QueryOptions {
  return { application: application?.name, database, space: space && encoded(space) };
}

export function pathOfKey(store: Store, name: string, action = ''): string {
  return pathIn(store, `/keys/${encoded(name)}${action}`);
}

export function pathOfPrefix(store: Store, prefix: string): string {
  return pathIn(store, `/prefixes/${encoded(prefix)}`);
}

export function pathOfSpace(store: Store, name: string, action = ''): string {
  return pathIn(store, `/spaces/${encoded(name)}${action}`);
}

export function pathOfCounter(application: string | undefined, name: string, action: string): string {
  return withQuery(`/counters/${encoded(name)}${action}`, { encoding: 'base64url', application });
}

/** The path that lists the names with a prefix, in an application or in the whole cluster. */
export function pathOfListing(
  application: string | undefined,
  what: 'tree' | 'counters' | 'locks',
  prefix: string,
): string {
  return withQuery(`${application === undefined ? '' : `/applications/${application}`}/${what}`, prefixOptions(prefix));
}

export function prefixOptions(prefix: string): QueryOptions {
  return { prefix: encoded(prefix), encoding: 'base64url' };
}

/** The link to a key, or to the store itself. */
export function addressIn({ application, database, space }: Store, key?: string): string {
  const page =
    application === undefined
      ? ({ view: 'keys' } as const)
      : ({ view: 'application', name: application.name } as const);
  return addressOf({ ...page, database, space, key });
}

/** A watch reports a space as one key, and nothing of an atomic database. Returns a function that stops it. */
export function followInStore(
  { application, database, space }: Store,
  name: string,
  listener: KeyListener,
): () => void {
  if (database === undefined) return followKey(encoded((application?.keyPrefix ?? '') + (space ?? name)), listener);
  const number = (application?.firstDatabase ?? 0) + database;
  return number < 16 ? followKey(encoded(`\xffdb${String.fromCharCode(number)}${name}`), listener) : pollKey(listener);
}

function pathIn(store: Store, path: string): string {
  return withQuery(path, { encoding: 'base64url', ...storeOptions(store) });
}

function encoded(name: string): string {
  return base64urlOf(btoa(name));
}
