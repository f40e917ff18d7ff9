import { useEffect, useState } from 'preact/hooks';
import { RATE_COLUMNS } from '../components/activity-view.js';
import { Chart } from '../components/charts.js';
import { type Column, DataTable } from '../components/data-table.js';
import { idOfKey, KeyName } from '../components/key-name.js';
import { Card, ReportState } from '../components/report-card.js';
import { SlowView } from '../components/slow-view.js';
import type { Activity } from '../documents.js';
import { showRate } from '../format.js';
import type { Report } from '../report.js';
import type { Theme } from '../theme.js';

type Load = Activity['clients'][0];
type LoadHistory = readonly { readonly atMs: number; readonly load: Load | undefined }[];

const SAMPLES_MAX = 300;
const KEYS_SHOWN = 10;
const LINES = [
  ['operations', '--series-0', 'operationsPerSecond'],
  ['writes', '--series-1', 'writesPerSecond'],
  ['errors', '--critical', 'errorsPerSecond'],
] as const;
const KEY_COLUMNS: readonly Column<Activity['keys'][0]>[] = [
  { label: 'Key', kind: 'wide', cell: (key) => <KeyName named={key} /> },
  ...RATE_COLUMNS,
];

/** The rates of the reports since the page was opened. */
export function useLoadHistory(activity: Activity | undefined): LoadHistory {
  const [history, setHistory] = useState<LoadHistory>([]);
  useEffect(() => {
    if (activity !== undefined)
      setHistory((known) => [...known, { atMs: Date.now(), load: activity.clients[0] }].slice(-SAMPLES_MAX));
  }, [activity]);
  return history;
}

interface ActivityTabProps {
  readonly name: string;
  readonly report: Report<Activity>;
  readonly history: LoadHistory;
  readonly theme: Theme;
}

export function ActivityTab({ name, report, history, theme }: ActivityTabProps) {
  const { clients: [load] = [], keys = [] } = report.answer ?? {};
  const lines = LINES.map(([label, color, field]) => ({
    label,
    color,
    isDashed: label === 'errors',
    values: history.map((sample) => sample.load?.[field] ?? 0),
  }));
  return (
    <>
      <Card title="Rates since you opened this page">
        <ReportState report={report} />
        <Chart samples={history} lines={lines} show={showRate} theme={theme} />
      </Card>
      <div class="columns">
        <Rates noun="Operation" rates={load?.operations ?? []} />
        <Rates noun="Error" rates={load?.errors ?? []} />
      </div>
      <Card title="Hottest keys">
        <DataTable columns={KEY_COLUMNS} rows={keys.slice(0, KEYS_SHOWN)} idOf={idOfKey} />
        {keys.length === 0 ? <p class="muted">No key stands out.</p> : null}
      </Card>
      <SlowView application={name} />
    </>
  );
}

function Rates({ noun, rates }: { readonly noun: string; readonly rates: Load['errors'] }) {
  const columns: readonly Column<Load['errors'][0]>[] = [
    { label: noun, cell: ({ name }) => <code>{name}</code> },
    { label: 'Per second', kind: 'number', cell: ({ perSecond }) => showRate(perSecond) },
  ];
  return (
    <Card title={`${noun}s`}>
      <DataTable columns={columns} rows={rates} idOf={({ name }) => name} />
      {rates.length === 0 ? <p class="muted">None in the last seconds.</p> : null}
    </Card>
  );
}
