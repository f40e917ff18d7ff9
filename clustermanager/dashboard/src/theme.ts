import { useEffect, useState } from 'preact/hooks';

export type Theme = 'light' | 'dark';
const STORED = 'memdb-theme';

function initial(): Theme {
  const stored = localStorage.getItem(STORED);
  if (stored === 'light' || stored === 'dark') return stored;
  return matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
}

/** The theme and a function that toggles it. It follows the system until the user chooses one. */
export function useTheme(): readonly [Theme, () => void] {
  const [theme, setTheme] = useState<Theme>(initial);
  useEffect(() => {
    document.documentElement.dataset.theme = theme;
  }, [theme]);
  const toggle = (): void => {
    const next = theme === 'dark' ? 'light' : 'dark';
    localStorage.setItem(STORED, next);
    // Set before rendering, since charts read their colours from the page when they are created.
    document.documentElement.dataset.theme = next;
    setTheme(next);
  };
  return [theme, toggle];
}
