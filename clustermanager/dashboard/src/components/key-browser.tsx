import { useEffect, useState } from 'preact/hooks';
import { call, messageOf, withQuery } from '../api.js';
import type { Cluster, KeyList } from '../documents.js';
import { showBytes, showCount, showExpiry, showNumberOf } from '../format.js';
import { addressOf, filterOptions, goTo, type KeyFilter } from '../route.js';
import { TYPE_NAMES } from '../value-types.js';
import { type Column, DataTable } from './data-table.js';
import { DatabaseLabel } from './database-label.js';
import { DeletePrefix } from './delete-prefix.js';
import { idOfKey, KeyName } from './key-name.js';
import { PrefixForm } from './prefix-form.js';
import { Problem } from './problem.js';
import { Card } from './report-card.js';

type ListedKey = KeyList['keys'][0];

const KEYS_PER_PAGE = 100;
const COLUMNS: readonly Column<ListedKey>[] = [
  { label: 'Key', kind: 'wide', cell: (key) => <KeyName named={key} /> },
  { label: 'Type', cell: ({ type }) => TYPE_NAMES[type] ?? type },
  { label: 'Size', kind: 'number', cell: ({ bytes }) => showBytes(bytes) },
  { label: 'Elements', kind: 'number', cell: ({ elements }) => (elements === undefined ? '–' : showCount(elements)) },
  { label: 'Expires', kind: 'number', cell: ({ expiresAt }) => showExpiry(expiresAt) },
];

interface KeyBrowserProps {
  readonly filter: KeyFilter;
  readonly databases: Cluster['databases'];
}

/** Lists the keys with a prefix, and deletes them all on request. */
export function KeyBrowser({ filter, databases }: KeyBrowserProps) {
  /** Incremented to list the same keys again. */
  const [asked, setAsked] = useState(0);
  const [isDeleting, setIsDeleting] = useState(false);
  const address = addressOf({ view: 'browse', ...filter });
  const ask = (wanted: KeyFilter): void => {
    const route = { ...wanted, view: 'browse', database: wanted.database ?? 0 } as const;
    if (addressOf(route) === address) setAsked(asked + 1);
    else goTo(route);
  };
  const close = (): void => {
    setIsDeleting(false);
    setAsked(asked + 1);
  };
  const deletion = (
    <button type="button" class="danger-quiet" disabled={filter.prefix === ''} onClick={() => setIsDeleting(true)}>
      Delete prefix…
    </button>
  );
  return (
    <Card title="Keys" tools={deletion}>
      <DatabaseLinks filter={filter} databases={databases} />
      <PrefixForm filter={filter} noDatabase="0" onSubmit={ask} />
      <Listing key={`${address} ${asked}`} filter={filter} />
      {isDeleting ? <DeletePrefix filter={filter} onClose={close} /> : null}
    </Card>
  );
}

/** The databases that have keys. A link keeps the prefix. */
function DatabaseLinks({ filter, databases }: KeyBrowserProps) {
  if (databases.length === 0) return null;
  return (
    <nav class="tabs databases" aria-label="Databases with keys">
      {databases.map(({ database, keys }) => (
        <a
          key={database}
          href={addressOf({ ...filter, view: 'browse', database })}
          aria-current={database === (filter.database ?? 0) ? 'true' : undefined}
        >
          db <DatabaseLabel database={database} /> <span class="number">({showCount(keys)})</span>
        </a>
      ))}
    </nav>
  );
}

/** Searches until it has a page of keys: with a rare prefix, one request may find none. */
function Listing({ filter }: { readonly filter: KeyFilter }) {
  const [found, setFound] = useState<{ readonly keys: readonly ListedKey[]; readonly cursor?: string | null }>({
    keys: [],
  });
  const [wanted, setWanted] = useState(KEYS_PER_PAGE);
  const [problem, setProblem] = useState('');
  const { keys, cursor } = found;
  const isSearching = cursor !== null && keys.length < wanted && problem === '';
  useEffect(() => {
    if (!isSearching) return;
    call<KeyList>('GET', withQuery('/keys', { ...filterOptions(filter), cursor })).then(
      (page) => setFound({ keys: [...keys, ...page.keys], cursor: page.cursor }),
      (error: unknown) => setProblem(messageOf(error)),
    );
  }, [isSearching, found]);
  const more = (): void => {
    setProblem('');
    setWanted(keys.length + KEYS_PER_PAGE);
  };
  const isAll = cursor === null;
  const rows = isAll ? keys.toSorted((one, other) => one.key.localeCompare(other.key, 'en', { numeric: true })) : keys;
  const count = showNumberOf(keys.length, 'key');
  return (
    <>
      <p class="muted" role="status">
        {isSearching ? `Searching… ${count} so far` : isAll ? count : `The first ${count}, in no particular order`}
      </p>
      <DataTable columns={COLUMNS} rows={rows} idOf={idOfKey} />
      <Problem text={problem} />
      {isAll || isSearching ? null : (
        <div class="actions">
          <button type="button" onClick={more}>
            Show more
          </button>
        </div>
      )}
    </>
  );
}
