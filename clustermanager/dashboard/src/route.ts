import { useEffect, useState } from 'preact/hooks';
import { type QueryOptions, withQuery } from './api.js';
import { byteTextOf, textOfBytes } from './byte-text.js';

/** The keys that a view is about. */
export interface KeyFilter {
  /** As the user has typed it, in byte text. */
  readonly prefix: string;
  /** Undefined for all databases. */
  readonly database: number | undefined;
}

export const APPLICATION_TABS = ['keys', 'counters', 'locks', 'jobs', 'activity', 'connections'] as const;

/** What the key browser shows. The names are byte text. */
interface Selection {
  readonly tab?: (typeof APPLICATION_TABS)[number] | undefined;
  /** Undefined for the main store. */
  readonly database?: number | undefined;
  /** The open space, or the one whose jobs are shown. */
  readonly space?: string | undefined;
  readonly key?: string | undefined;
  /** As the user has typed it. */
  readonly prefix?: string | undefined;
  /** In a space: the search to which the user returns. */
  readonly outerPrefix?: string | undefined;
  readonly delimiter?: string | undefined;
  /** The open queue, as text. */
  readonly queue?: string | undefined;
}

export interface ApplicationRoute extends Selection {
  readonly view: 'application';
  readonly name: string;
}

export interface KeysRoute extends Selection {
  readonly view: 'keys';
  readonly name?: undefined;
}

export interface JobsRoute extends Selection {
  readonly view: 'jobs';
  readonly name?: undefined;
}

export type DataRoute = ApplicationRoute | KeysRoute;

const PLAIN_VIEWS = ['applications', 'databases', 'activity', 'slow', 'connections'] as const;

/** The current view. It is kept in the URL's fragment, so that links and the Back button work. */
export type Route =
  | DataRoute
  | JobsRoute
  | { readonly view: 'cluster' | (typeof PLAIN_VIEWS)[number] }
  | { readonly view: 'node'; readonly node: string }
  | ({ readonly view: 'memory' } & KeyFilter);

/** View, name and options. */
const FRAGMENT = /^#\/(\w+)(?:\/([^?/]+))?\/?(\?.*)?$/s;

/** Parses a fragment such as `#/keys?key=user%3A1`. An unknown one shows the cluster. */
function parseRoute(fragment: string): Route {
  const [, view, name, query] = FRAGMENT.exec(fragment) ?? [];
  const selection = parseSelection(new URLSearchParams(query));
  if (view === 'applications' && name !== undefined) return { ...selection, view: 'application', name: decode(name) };
  if (view === 'nodes' && name !== undefined) return { view: 'node', node: decode(name) };
  if (view === 'keys') return { ...selection, view, database: selection.database || undefined };
  if (view === 'jobs') return { ...selection, view };
  if (view === 'memory') return { view, prefix: selection.prefix ?? '', database: selection.database };
  return { view: PLAIN_VIEWS.find((one) => one === view) ?? 'cluster' };
}

function parseSelection(options: URLSearchParams): Selection {
  const { tab, store, database = '', delimiter, queue }: Partial<Record<string, string>> = Object.fromEntries(options);
  const nameOf = (option: string): string | undefined => {
    const text = options.get(option);
    return text === null ? options.get(`${option}Bytes`)?.replace(/[\u0100-\uffff]/g, '?') : byteTextOf(text);
  };
  return {
    tab: APPLICATION_TABS.find((one) => one === tab),
    database: /^\d+$/.test(database) ? Number(database) : store === 'redis' ? 0 : undefined,
    space: nameOf('space') || undefined,
    key: nameOf('key'),
    prefix: nameOf('prefix'),
    outerPrefix: nameOf('outerPrefix'),
    delimiter,
    queue: queue || undefined,
  };
}

/** A name that is no text gets an option of its own. */
function nameOption(option: string, name: string | undefined): QueryOptions {
  const text = name && textOfBytes(name);
  return text === undefined ? { [`${option}Bytes`]: name } : { [option]: text };
}

function selectionOptions({
  tab,
  database,
  space,
  key,
  prefix,
  outerPrefix,
  delimiter,
  queue,
}: Selection): QueryOptions {
  return {
    tab: tab === 'keys' ? undefined : tab,
    database,
    ...nameOption('space', space),
    ...nameOption('prefix', prefix || undefined),
    ...nameOption('outerPrefix', outerPrefix || undefined),
    delimiter,
    queue,
    ...nameOption('key', key),
  };
}

/** The link to a route. It is only a fragment, and so works below any path. */
export function addressOf(route: Route): string {
  switch (route.view) {
    case 'cluster':
      return '#/';
    case 'application':
      return withQuery(`#/applications/${route.name}`, selectionOptions(route));
    case 'keys':
    case 'jobs':
    case 'memory':
      return withQuery(`#/${route.view}`, selectionOptions(route));
    case 'node':
      return `#/nodes/${encodeURIComponent(route.node)}`;
    default:
      return `#/${route.view}`;
  }
}

export function intoSpace(route: DataRoute, space: string): DataRoute {
  return { ...route, space, prefix: undefined, outerPrefix: route.prefix, key: undefined };
}

/** The main store as it was searched before, with the space selected. */
export function outOfSpace(route: DataRoute): DataRoute {
  return { ...route, space: undefined, prefix: route.outerPrefix, outerPrefix: undefined, key: route.space };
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
