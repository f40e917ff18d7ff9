import { useEffect, useState } from 'preact/hooks';

/** The current view. It is kept in the URL's fragment, so that links and the Back button work. */
export type Route =
  | { readonly view: 'cluster' }
  | { readonly view: 'node'; readonly node: string }
  | { readonly view: 'key'; readonly key: string; readonly isBase64url: boolean }
  | { readonly view: 'counter'; readonly name: string };

const BASE64URL = '?encoding=base64url';

/** Parses a fragment such as `#/keys/user%3A1`. An unknown one shows the cluster. */
function parseRoute(fragment: string): Route {
  const isBase64url = fragment.endsWith(BASE64URL);
  const path = isBase64url ? fragment.slice(0, -BASE64URL.length) : fragment;
  const [, view, name = ''] = /^#\/(\w+)\/(.+)$/s.exec(path) ?? [];
  const text = decode(name);
  if (view === 'nodes') return { view: 'node', node: text };
  if (view === 'keys') return { view: 'key', key: text, isBase64url };
  if (view === 'counters') return { view: 'counter', name: text };
  return { view: 'cluster' };
}

/** The link to a route. It is only a fragment, and so works below any path. */
export function addressOf(route: Route): string {
  switch (route.view) {
    case 'cluster':
      return '#/';
    case 'node':
      return `#/nodes/${encodeURIComponent(route.node)}`;
    case 'key':
      return `#/keys/${encodeURIComponent(route.key)}${route.isBase64url ? BASE64URL : ''}`;
    case 'counter':
      return `#/counters/${encodeURIComponent(route.name)}`;
  }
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
