import { useIsAdmin } from '../role.js';
import { addressOf, type Route } from '../route.js';

/** Each tab with its route, and the other views that belong to it. */
const TABS: readonly (readonly [label: string, route: Route, ...below: Route['view'][]])[] = [
  ['Cluster', { view: 'cluster' }, 'node'],
  ['Applications', { view: 'applications' }],
  ['Databases', { view: 'databases' }],
  ['Keys', { view: 'keys' }],
  ['Jobs', { view: 'jobs' }],
  ['Memory', { view: 'memory', prefix: '', database: undefined }],
  ['Activity', { view: 'activity' }],
  ['Slow requests', { view: 'slow' }],
  ['Connections', { view: 'connections' }],
];

export function ViewTabs({ view }: { readonly view: Route['view'] }) {
  const isAdmin = useIsAdmin();
  return (
    <nav class="tabs" aria-label="Views">
      {TABS.filter(([, route]) => isAdmin || route.view !== 'keys').map(([label, route, ...below]) => (
        <a
          key={label}
          href={addressOf(route)}
          aria-current={route.view === view || below.includes(view) ? 'page' : undefined}
        >
          {label}
        </a>
      ))}
    </nav>
  );
}
