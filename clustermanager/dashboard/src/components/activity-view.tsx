import { useState } from 'preact/hooks';
import type { Activity } from '../documents.js';
import { showRate, showSeconds } from '../format.js';
import { useReport } from '../report.js';
import { ClientName } from './client-name.js';
import { Bar, type Column, DataTable } from './data-table.js';
import { idOfKey, KeyName } from './key-name.js';
import { Card, Pause, ReportState } from './report-card.js';

type Client = Activity['clients'][0];
type HotKey = Activity['keys'][0];

const REFRESH_MS = 1000;
const NAMES_SHOWN = 4;
const KEYS_SHOWN = 25;

export const RATE_COLUMNS: readonly Column<Client | HotKey>[] = [
  { label: 'Ops / s', kind: 'number', cell: (load) => showRate(load.operationsPerSecond) },
  { label: 'Writes / s', kind: 'number', cell: (load) => showRate(load.writesPerSecond) },
  {
    label: 'Mean latency',
    kind: 'number',
    cell: (load) => (load.operationsPerSecond === 0 ? '–' : showSeconds(load.averageMs / 1000)),
  },
];

const CLIENT_COLUMNS: readonly Column<Client>[] = [
  { label: 'Access key', kind: 'wide', cell: (client) => <ClientName {...client} /> },
  ...RATE_COLUMNS,
  { label: 'Errors / s', kind: 'number', cell: ({ errorsPerSecond }) => showRate(errorsPerSecond) },
  {
    label: 'Mostly',
    kind: 'wide',
    cell: ({ operations, errors }) => (
      <span class="chips">
        <Rates rates={operations} tone="" />
        <Rates rates={errors} tone="critical" />
      </span>
    ),
  },
];

/** What takes the time: operations and errors by access key, and the hottest keys. */
export function ActivityView() {
  const [isPaused, setIsPaused] = useState(false);
  const report = useReport<Activity>('/activity', isPaused ? undefined : REFRESH_MS);
  const { clients = [], keys = [] } = report.answer ?? {};
  const total = clients.reduce((sum, { operationsPerSecond }) => sum + operationsPerSecond, 0);
  const nameColumn: Column<HotKey> = {
    label: 'Key',
    kind: 'wide',
    cell: (key) => (
      <>
        <KeyName named={key} />
        <Bar share={key.operationsPerSecond / total} />
      </>
    ),
  };
  const isIdle = report.answer !== undefined && clients.length === 0;
  return (
    <>
      <Card title="Access keys" tools={<Pause isPaused={isPaused} onChange={setIsPaused} />}>
        <ReportState report={report} />
        <DataTable columns={CLIENT_COLUMNS} rows={clients} idOf={({ clientKey }) => clientKey} />
        <p class="hint">
          {isIdle
            ? 'No operations in the last seconds.'
            : 'Rates of the last five to ten seconds. Under load, those of operations are estimated from a sample.'}
        </p>
      </Card>
      {clients.length === 0 ? null : (
        <Card title="Hottest keys">
          <DataTable columns={[nameColumn, ...RATE_COLUMNS]} rows={keys.slice(0, KEYS_SHOWN)} idOf={idOfKey} />
          {keys.length === 0 ? <p class="muted">No key stands out.</p> : null}
        </Card>
      )}
    </>
  );
}

function Rates({ rates, tone }: { readonly rates: Client['errors']; readonly tone: string }) {
  return (
    <>
      {rates.slice(0, NAMES_SHOWN).map(({ name, perSecond }) => (
        <span key={name} class={`chip ${tone}`}>
          {name} {showRate(perSecond)}
        </span>
      ))}
    </>
  );
}
