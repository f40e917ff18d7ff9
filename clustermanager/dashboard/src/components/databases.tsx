import type { Databases } from '../documents.js';
import { showBytes, showCount, showRate } from '../format.js';
import { LIMIT_TONES } from '../limits.js';
import { useReport } from '../report.js';
import { useIsAdmin } from '../role.js';
import { addressOf } from '../route.js';
import { Bar, type Column, DataTable } from './data-table.js';
import { NodeSwatch } from './node-swatch.js';
import { Card, ReportState } from './report-card.js';

type Database = Databases['databases'][number];

const REFRESH_MS = 1000;
/** How many databases the page of the cluster shows. */
const BUSIEST = 5;

const COLUMNS: readonly Column<Database>[] = [
  { label: 'Database', cell: (database) => <DatabaseName {...database} /> },
  { label: 'Keys', kind: 'number', cell: ({ keys, isAtomic }) => `${isAtomic ? '' : '~'}${showCount(keys)}` },
  { label: 'Memory', kind: 'number', cell: (database) => <Memory {...database} /> },
  { label: 'Limit', kind: 'number', cell: (database) => <Limit {...database} /> },
  { label: 'Eviction', cell: ({ eviction }) => eviction },
  { label: 'Proposer', cell: ({ proposer }) => (proposer === null ? '–' : <Proposer number={proposer} />) },
  { label: 'Replicas', cell: ({ replicas, isAtomic }) => (isAtomic ? replicas.join(', ') : 'all nodes') },
  {
    label: 'Commands / s',
    kind: 'number',
    cell: ({ commandsPerSecond: rate }) => (rate === null ? '–' : showRate(rate)),
  },
];

/** Every Redis database that has keys, commands or a limit. */
export function DatabasesView() {
  const report = useReport<Databases>('/databases', REFRESH_MS);
  const databases = report.answer?.databases;
  return (
    <Card title="Databases">
      <ReportState report={report} />
      {databases?.length === 0 ? <p class="muted">No database has keys or a limit.</p> : null}
      <DatabaseTable databases={databases ?? []} />
    </Card>
  );
}

/** The busiest atomic databases. Shows nothing if there is none. */
export function BusiestDatabases() {
  const atomic = useReport<Databases>('/databases', REFRESH_MS).answer?.databases.filter(({ isAtomic }) => isAtomic);
  if (atomic === undefined || atomic.length === 0) return null;
  const busiest = atomic.toSorted((one, other) => (other.commandsPerSecond ?? 0) - (one.commandsPerSecond ?? 0));
  const shown = new Set(busiest.slice(0, BUSIEST));
  const all = (
    <a class="link" href={addressOf({ view: 'databases' })}>
      The busiest {BUSIEST} of {atomic.length}: show all
    </a>
  );
  return (
    <Card title="Atomic databases" tools={atomic.length > BUSIEST ? all : null}>
      <DatabaseTable databases={atomic.filter((one) => shown.has(one))} />
    </Card>
  );
}

function DatabaseTable({ databases }: { readonly databases: readonly Database[] }) {
  return <DataTable columns={COLUMNS} rows={databases} idOf={({ database }) => String(database)} />;
}

function DatabaseName({ database, name, application, storeDatabase, isRestoring }: Database) {
  const view = useIsAdmin() ? 'keys' : 'memory';
  return (
    <>
      <a
        href={addressOf(
          application === undefined
            ? { view, prefix: '', database }
            : { view: 'application', name: application, database: storeDatabase },
        )}
        aria-label={`Database ${name ?? database}`}
      >
        {name ?? database}
      </a>
      {isRestoring ? <small>refuses commands until a restore has finished it</small> : null}
    </>
  );
}

function Memory({ memoryBytes, budgetBytes, limitState }: Database) {
  if (memoryBytes === null) return <>–</>;
  return (
    <>
      {showBytes(memoryBytes)}
      {budgetBytes === null ? null : (
        <Bar share={Math.min(1, memoryBytes / Math.max(1, budgetBytes))} tone={LIMIT_TONES[limitState ?? 'ok']} />
      )}
    </>
  );
}

function Limit({ name, limitBytes, budgetBytes }: Database) {
  return (
    <>
      {limitBytes === null ? '–' : showBytes(limitBytes)}
      {name !== undefined || budgetBytes === null || budgetBytes === limitBytes ? null : (
        <small>evicts from {showBytes(budgetBytes)}</small>
      )}
    </>
  );
}

function Proposer({ number }: { readonly number: number }) {
  return (
    <span class="lag">
      <NodeSwatch number={number} />
      <a href={addressOf({ view: 'node', node: String(number) })}>node {number}</a>
    </span>
  );
}
