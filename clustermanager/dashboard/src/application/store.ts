import { base64urlOf, keyPath, type QueryOptions, withQuery } from '../api.js';
import { readableBytes } from '../byte-text.js';
import type { Application } from '../documents.js';
import { followKey, type KeyListener } from '../follow-key.js';
import { showText } from '../format.js';
import type { ApplicationRoute } from '../route.js';

/** An application's main store, or a database of its Redis store. The names in it are byte text. */
export interface Store {
  readonly application: Application;
  /** Undefined for the main store. */
  readonly database: number | undefined;
}

export function storeName({ application: { name }, database }: Store): string {
  return database === undefined ? `${name}'s main store` : `database ${database} of ${name}'s Redis store`;
}

export function pathOfKey({ application, database }: Store, name: string, action?: string): string {
  return withQuery(keyPath(base64urlOf(btoa(name)), true, action), { application: application.name, database });
}

export function prefixOptions(prefix: string): QueryOptions {
  return { prefix: base64urlOf(btoa(prefix)), encoding: 'base64url' };
}

/** Watches know only the cluster's names and databases. Returns a function that stops it. */
export function followInStore({ application, database }: Store, name: string, listener: KeyListener): () => void {
  const key = base64urlOf(btoa(database === undefined ? application.keyPrefix + name : name));
  return followKey(key, true, database === undefined ? 0 : application.firstDatabase + database, listener);
}

/** A name on one line. */
export function showName(name: string): string {
  return showText(readableBytes(name)).replaceAll('\n', '\\n').replaceAll('\t', '\\t');
}

/** People who know Redis end a prefix with a star. */
export function searchedPrefix({ prefix = '' }: ApplicationRoute): string {
  return prefix.replace(/\*$/, '');
}
