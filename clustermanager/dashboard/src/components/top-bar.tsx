import { useEffect } from 'preact/hooks';
import { type KnownCluster, shownHealth } from '../health.js';
import { useIsAdmin, useOwnApplication } from '../role.js';
import { addressOf } from '../route.js';
import type { Theme } from '../theme.js';
import { Logo } from './logo.js';

export interface TopBarProps {
  readonly cluster: KnownCluster | undefined;
  readonly isUp: boolean;
  readonly hasEpoch: boolean;
  readonly theme: Theme;
  readonly onTheme: () => void;
  readonly onLogout: () => void;
}

/** The name and health of the cluster, and the buttons for theme and logout. */
export function TopBar({ cluster, isUp, hasEpoch, theme, onTheme, onLogout }: TopBarProps) {
  const { text, tone } = shownHealth(cluster, isUp);
  const isAdmin = useIsAdmin();
  const application = useOwnApplication();
  useEffect(() => {
    const name = cluster === undefined ? 'MemDB' : `${cluster.name} – MemDB`;
    document.title = cluster === undefined || tone === 'good' ? name : `${text}: ${name}`;
  }, [cluster?.name, text]);
  useEffect(
    () => () => {
      document.title = 'MemDB';
    },
    [],
  );
  return (
    <header class="top-bar">
      <a class="brand" href={addressOf({ view: 'cluster' })}>
        <Logo />
        <span>MemDB</span>
      </a>
      <div class="cluster-name">
        <strong>{cluster?.name ?? '…'}</strong>
        {hasEpoch ? <span class="muted">epoch {cluster?.epoch || '–'}</span> : null}
        {isAdmin ? null : <span class="muted">as {application ?? 'viewer'}</span>}
      </div>
      <span class={`health chip ${tone}`} role="status">
        {text}
      </span>
      <button
        type="button"
        class="quiet icon"
        onClick={onTheme}
        aria-label={`Use the ${theme === 'dark' ? 'light' : 'dark'} theme`}
      >
        <ThemeIcon theme={theme} />
      </button>
      <button type="button" class="quiet" onClick={onLogout}>
        Log out
      </button>
    </header>
  );
}

/** Shows the theme that a click switches to: a moon in the light theme, a sun in the dark one. */
function ThemeIcon({ theme }: { readonly theme: Theme }) {
  const sun =
    'M12 2v2.5M12 19.5V22M4.9 4.9l1.8 1.8M17.3 17.3l1.8 1.8M2 12h2.5M19.5 12H22M4.9 19.1l1.8-1.8M17.3 6.7l1.8-1.8';
  return (
    <svg
      viewBox="0 0 24 24"
      width="18"
      height="18"
      aria-hidden="true"
      fill="none"
      stroke="currentColor"
      stroke-width="2"
    >
      {theme === 'dark' ? <circle cx="12" cy="12" r="4.2" /> : null}
      <path
        stroke-linecap="round"
        stroke-linejoin="round"
        d={theme === 'dark' ? sun : 'M20.5 14.2A8.5 8.5 0 1 1 9.8 3.5a7 7 0 0 0 10.7 10.7Z'}
      />
    </svg>
  );
}
