import { useEffect, useState } from 'preact/hooks';
import { type QueryOptions, withQuery } from './api.js';
import { byteTextOf, textOfBytes } from './byte-text.js';

/** The keys that a view is about. */
export interface KeyFilter {
  readonly prefix: string;
  readonly isBase64url: boolean;
  /** Undefined for all databases. */
  readonly database: number | undefined;
}

export const APPLICATION_TABS = ['keys', 'counters', 'locks', 'activity', 'connections'] as const;

export interface ApplicationRoute {
  readonly view: 'application';
  readonly name: string;
  readonly tab?: (typeof APPLICATION_TABS)[number] | undefined;
  /** A database of its Redis store; undefined for its main store. */
  readonly database?: number | undefined;
  /** The selected key, as byte text. */
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  readonly delimiter?: string | undefined;
}

/** The current view. It is kept in the URL's fragment, so that links and the Back button work. */
export type Route =
  | ApplicationRoute
  | { readonly view: 'cluster' | 'applications' | 'databases' | 'activity' | 'slow' | 'connections' }
  | { readonly view: 'node'; readonly node: string }
  | { readonly view: 'key'; readonly key: string; readonly isBase64url: boolean; readonly database: number }
  | { readonly view: 'counter'; readonly name: string }
  | ({ readonly view: 'browse' | 'memory' } & KeyFilter);

/** View, name and options. A `?` in a name that was typed by hand belongs to the name. */
const FRAGMENT = /^#\/(\w+)(?:\/(.+?))?(?:\?((?:encoding|database|prefix)=.*))?$/s;

/** Parses a fragment such as `#/keys/user%3A1`. An unknown one shows the cluster. */
function parseRoute(fragment: string): Route {
  const [, application, rest = ''] = /^#\/applications\/([^?/]+)\/?(\?.*)?$/s.exec(fragment) ?? [];
  if (application !== undefined) return parseApplicationRoute(decode(application), new URLSearchParams(rest));
  const [, view, name = '', query = ''] = FRAGMENT.exec(fragment) ?? [];
  const options = new URLSearchParams(query);
  const isBase64url = options.get('encoding') === 'base64url';
  const database = databaseOf(options);
  const prefix = options.get('prefix') ?? '';
  const text = decode(name);
  if (view === 'browse') return { view, prefix, isBase64url, database: database ?? 0 };
  if (view === 'memory') return { view, prefix, isBase64url, database };
  if (
    view === 'applications' ||
    view === 'databases' ||
    view === 'activity' ||
    view === 'slow' ||
    view === 'connections'
  )
    return { view };
  if (text === '') return { view: 'cluster' };
  if (view === 'nodes') return { view: 'node', node: text };
  if (view === 'keys') return { view: 'key', key: text, isBase64url, database: database ?? 0 };
  if (view === 'counters') return { view: 'counter', name: text };
  return { view: 'cluster' };
}

function parseApplicationRoute(name: string, options: URLSearchParams): ApplicationRoute {
  const { tab, store, key, keyBytes, prefix, delimiter }: Partial<Record<string, string>> = Object.fromEntries(options);
  return {
    view: 'application',
    name,
    tab: APPLICATION_TABS.find((one) => one === tab),
    database: databaseOf(options) ?? (store === 'redis' ? 0 : undefined),
    key: key === undefined ? keyBytes?.replace(/[\u0100-\uffff]/g, '?') : byteTextOf(key),
    prefix,
    delimiter,
  };
}

function databaseOf(options: URLSearchParams): number | undefined {
  return /^\d+$/.test(options.get('database') ?? '') ? Number(options.get('database')) : undefined;
}

function addressOfApplication({ name, tab, database, key, prefix, delimiter }: ApplicationRoute): string {
  const text = key && textOfBytes(key);
  return withQuery(`#/applications/${name}`, {
    tab: tab === 'keys' ? undefined : tab,
    store: database === undefined ? undefined : 'redis',
    database,
    prefix: prefix || undefined,
    delimiter,
    ...(text === undefined ? { keyBytes: key } : { key: text }),
  });
}

/** The link to a route. It is only a fragment, and so works below any path. */
export function addressOf(route: Route): string {
  switch (route.view) {
    case 'cluster':
      return '#/';
    case 'application':
      return addressOfApplication(route);
    case 'applications':
    case 'databases':
    case 'activity':
    case 'slow':
    case 'connections':
      return `#/${route.view}`;
    case 'browse':
    case 'memory':
      return withQuery(`#/${route.view}`, filterOptions(route));
    case 'node':
      return `#/nodes/${encodeURIComponent(route.node)}`;
    case 'key': {
      const options = filterOptions({ ...route, prefix: '', database: route.database || undefined });
      return withQuery(`#/keys/${encodeURIComponent(route.key)}`, options);
    }
    case 'counter':
      return `#/counters/${encodeURIComponent(route.name)}`;
  }
}

/** A filter as the options of a link, or of a request to the API. */
export function filterOptions({ prefix, isBase64url, database }: KeyFilter): QueryOptions {
  return { database, prefix: prefix || undefined, encoding: isBase64url ? 'base64url' : undefined };
}

export function goTo(route: Route): void {
  location.hash = addressOf(route);
}

/** The current route; renders again when the URL changes. */
export function useRoute(): Route {
  const [fragment, setFragment] = useState(location.hash);
  useEffect(() => {
    const changed = (): void => setFragment(location.hash);
    addEventListener('hashchange', changed);
    return () => removeEventListener('hashchange', changed);
  }, []);
  return parseRoute(fragment);
}

/** Keeps text with invalid percent-encoding as it is, since it may have been typed by hand. */
function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
