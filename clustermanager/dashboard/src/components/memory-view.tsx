import { withQuery } from '../api.js';
import { prefixOptions } from '../application/store.js';
import { byteTextOfKey } from '../byte-text.js';
import type { Usage } from '../documents.js';
import { showBytes, showCount, showExpiry, showNumberOf, showShare } from '../format.js';
import { typedName } from '../key-names.js';
import { useIsAdmin } from '../role.js';
import { addressOf, goTo, type KeyFilter } from '../route.js';
import { useSearchReport } from '../search.js';
import { TYPE_NAMES } from '../value-types.js';
import { Bar, type Column, DataTable } from './data-table.js';
import { idOfKey, KeyName } from './key-name.js';
import { PrefixForm } from './prefix-form.js';
import { Problem } from './problem.js';
import { Card } from './report-card.js';

/** The row of the keys in no group has an empty `key`. */
type Group = Usage['prefixes'][0];

const LARGEST_COLUMNS: readonly Column<Usage['largest'][0]>[] = [
  { label: 'Key', kind: 'wide', cell: (key) => <KeyName named={key} isWhole /> },
  { label: 'Type', cell: ({ type }) => TYPE_NAMES[type] ?? type },
  { label: 'Size', kind: 'number', cell: ({ bytes }) => showBytes(bytes) },
  { label: 'Expires', kind: 'number', cell: ({ expiresAt }) => showExpiry(expiresAt) },
];

/** What takes the memory: by prefix, and the largest keys. A prefix leads to the groups below it. */
export function MemoryView({ filter }: { readonly filter: KeyFilter }) {
  const {
    answer: usage,
    problem,
    isLoading,
    reload,
  } = useSearchReport<Usage>(
    filter.prefix,
    (prefix) => withQuery('/usage', { database: filter.database, ...prefixOptions(prefix) }),
    ({ keys }) => keys === 0,
  );
  const isAdmin = useIsAdmin();
  const ask = (wanted: KeyFilter): void => {
    if (addressOf({ ...wanted, view: 'memory' }) === addressOf({ ...filter, view: 'memory' })) reload();
    else goTo({ ...wanted, view: 'memory' });
  };
  const browse = (
    <a class="link" href={addressOf({ ...filter, view: 'keys' })}>
      Browse these keys
    </a>
  );
  return (
    <div class="columns top">
      <Card title="Memory by prefix" tools={isAdmin && filter.prefix !== '' ? browse : null}>
        <PrefixForm filter={filter} onSubmit={ask} />
        <Problem text={problem} />
        <p class="muted" role="status">
          {isLoading ? 'Reading the sizes of all keys…' : usage === undefined ? '' : totalText(usage)}
        </p>
        {usage === undefined ? null : <Groups usage={usage} />}
      </Card>
      {usage === undefined || usage.keys === 0 ? null : (
        <Card title="Largest keys">
          <DataTable columns={LARGEST_COLUMNS} rows={usage.largest} idOf={idOfKey} />
        </Card>
      )}
    </div>
  );
}

function totalText({ keys, bytes, replicas, counterBytes, deletedBytes }: Usage): string {
  return [
    `${showBytes(bytes)} in ${showNumberOf(keys, 'key')}${replicas === 1 ? '' : `, on each of ${replicas} replicas`}.`,
    ...(counterBytes === 0 ? [] : [`Counters take ${showBytes(counterBytes)} more.`]),
    ...(deletedBytes === 0 ? [] : [`Deleted and expired keys take ${showBytes(deletedBytes)} until their purge.`]),
  ].join(' ');
}

function Groups({ usage: { prefixes, other, bytes: total, isExact } }: { readonly usage: Usage }) {
  const columns: readonly Column<Group>[] = [
    {
      label: 'Prefix',
      kind: 'wide',
      cell: (group) => (
        <>
          <GroupName group={group} />
          <Bar share={group.bytes / total} />
        </>
      ),
    },
    { label: 'Size', kind: 'number', cell: ({ bytes }) => showBytes(bytes) },
    { label: 'Share', kind: 'number', cell: ({ bytes }) => showShare(bytes / total) },
    { label: 'Keys', kind: 'number', cell: ({ keys }) => showCount(keys) },
    { label: 'Expiring', kind: 'number', cell: ({ expiring }) => showCount(expiring) },
  ];
  const rows = other.keys === 0 ? prefixes : [...prefixes, { database: 0, key: '', ...other }];
  return (
    <>
      <DataTable columns={columns} rows={rows} idOf={idOfKey} />
      {isExact ? null : <p class="hint">There are too many prefixes to count them all; those listed may be larger.</p>}
    </>
  );
}

function GroupName({ group }: { readonly group: Group }) {
  if (group.key === '') return <span class="muted">other keys</span>;
  const to = { view: 'memory', prefix: typedName(byteTextOfKey(group)), database: group.database } as const;
  return <KeyName named={group} to={to} isWhole />;
}
