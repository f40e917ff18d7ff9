import { useEffect, useRef, useState } from 'preact/hooks';
import { byteTextOf, readableBytes } from '../byte-text.js';
import { addressOf, type DataRoute } from '../route.js';
import { TYPE_NAMES } from '../value-types.js';

const ICONS = {
  folder:
    'M3 6.5A1.5 1.5 0 0 1 4.5 5H9l2 2.5h8.5A1.5 1.5 0 0 1 21 9v8.5a1.5 1.5 0 0 1-1.5 1.5h-15A1.5 1.5 0 0 1 3 17.5Z',
  refresh: 'M20 12a8 8 0 1 1-2.6-5.9L20 8.5M20 4v4.5h-4.5',
  reverse: 'M8 4v16M4 16l4 4 4-4M16 20V4M12 8l4-4 4 4',
  back: 'M19 12H5M11 6l-6 6 6 6',
  copy: 'M9 9h11v11H9ZM5 15H4V4h11v1',
  done: 'M5 13l4 4L19 7',
  close: 'M6 6l12 12M18 6 6 18',
  delete: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13',
} as const;
const TYPING_PAUSE_MS = 300;

export function Icon({ name }: { readonly name: keyof typeof ICONS }) {
  return (
    <svg class="symbol" viewBox="0 0 24 24" aria-hidden="true">
      <path d={ICONS[name]} />
    </svg>
  );
}

interface IconButtonProps {
  readonly icon: keyof typeof ICONS;
  readonly label: string;
  readonly isPressed?: boolean;
  readonly onClick: () => void;
}

export function IconButton({ icon, label, isPressed, onClick }: IconButtonProps) {
  return (
    <button type="button" class="icon" aria-label={label} title={label} aria-pressed={isPressed} onClick={onClick}>
      <Icon name={icon} />
    </button>
  );
}

export function TypeBadge({ type }: { readonly type: string }) {
  return (
    <span class="type-badge" data-type={type}>
      {type === 'lock' ? 'Lock' : (TYPE_NAMES[type] ?? type)}
    </span>
  );
}

interface TabsProps {
  readonly label: string;
  readonly route: DataRoute;
  readonly tabs: readonly NonNullable<DataRoute['tab']>[];
  readonly current: string;
}

export function Tabs({ label, route, tabs, current }: TabsProps) {
  return (
    <nav class="application-tabs" aria-label={label}>
      {tabs.map((tab) => (
        <a
          key={tab}
          href={addressOf({ ...route, tab, prefix: '' })}
          aria-current={tab === current ? 'page' : undefined}
        >
          {tab.replace(/^./, (first) => first.toUpperCase())}
        </a>
      ))}
    </nav>
  );
}

interface PrefixSearchProps {
  /** As byte text. */
  readonly prefix: string;
  /** Whether a search is cheap enough to begin while the user types. Otherwise it waits for Enter. */
  readonly isInstant: boolean;
  readonly onSearch: (prefix: string) => void;
}

/** Asks how the names begin. The key `/` leads here. */
export function PrefixSearch({ prefix, isInstant, onSearch }: PrefixSearchProps) {
  const [typed, setTyped] = useState<string>();
  const input = useRef<HTMLInputElement>(null);
  const search = useRef(onSearch);
  search.current = onSearch;
  useEffect(() => {
    if (typed === prefix) return setTyped(undefined);
    if (typed === undefined || (!isInstant && typed !== '')) return;
    const timer = setTimeout(() => search.current(typed), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed, prefix]);
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (event.key !== '/' || (event.target as Element).closest('input, textarea, select, dialog')) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
  return (
    <input
      ref={input}
      type="search"
      class="prefix-search"
      aria-label="Prefix"
      aria-keyshortcuts="/"
      placeholder="Prefix"
      autocapitalize="none"
      spellcheck={false}
      value={readableBytes(typed ?? prefix)}
      onInput={(event) => setTyped(byteTextOf(event.currentTarget.value))}
      onKeyDown={(event) => event.key === 'Enter' && onSearch(typed ?? prefix)}
    />
  );
}
