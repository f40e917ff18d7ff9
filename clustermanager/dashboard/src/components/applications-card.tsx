import type { Activity, Application, Applications } from '../documents.js';
import { showBytes, showRate } from '../format.js';
import { LIMIT_TONES } from '../limits.js';
import { type Report, useReport } from '../report.js';
import { addressOf } from '../route.js';
import { Bar, type Column, DataTable } from './data-table.js';
import { Problem } from './problem.js';
import { Card, ReportState } from './report-card.js';

export interface Row extends Application {
  /** Undefined while the nodes have not reported it. */
  readonly load: Load | undefined;
}

interface Load {
  readonly operations: number;
  readonly errors: number;
  readonly errorNames: readonly string[];
}

const REFRESH_MS = 2000;
const ROWS_SHOWN = 10;
const REFUSED_LOGIN = 'authentication-failed';
const LIMIT_TEXTS = { near: 'nearly full', reached: 'full' };

export const NAME_COLUMN: Column<Application> = {
  label: 'Application',
  cell: ({ name }) => <a href={addressOf({ view: 'application', name })}>{name}</a>,
};

export const MEMORY_COLUMN: Column<Application> = {
  label: 'Memory',
  kind: 'number',
  cell: ({ usedBytes, limitBytes, limitState }) => (
    <>
      {showBytes(usedBytes)} of {showBytes(limitBytes)}
      <Bar share={Math.min(1, usedBytes / limitBytes)} tone={LIMIT_TONES[limitState ?? 'ok']} />
    </>
  ),
};

export const CONDITION_COLUMN: Column<Row> = { label: 'Condition', cell: (row) => <Condition {...row} /> };

const COLUMNS: readonly Column<Row>[] = [
  NAME_COLUMN,
  CONDITION_COLUMN,
  MEMORY_COLUMN,
  { label: 'Ops / s', kind: 'number', cell: ({ load }) => (load === undefined ? '–' : showRate(load.operations)) },
  { label: 'Errors / s', kind: 'number', cell: ({ load }) => (load === undefined ? '–' : showRate(load.errors)) },
];

/** The applications that fail or are full, and then the busiest. */
export function ApplicationsCard() {
  const { answer, problem } = useReport<Applications>('/applications', REFRESH_MS);
  const activity = useReport<Activity>('/activity', REFRESH_MS);
  const rows = rowsOf(answer, activity).sort(
    (one, other) => urgencyOf(other) - urgencyOf(one) || (other.load?.operations ?? 0) - (one.load?.operations ?? 0),
  );
  const all = (
    <a class="link" href={addressOf({ view: 'applications' })}>
      {rows.length > ROWS_SHOWN ? `Show all ${rows.length}` : 'Manage'}
    </a>
  );
  return (
    <Card title="Applications" tools={all}>
      {problem === '' ? rows.length > 0 && <ReportState report={activity} /> : <Problem text={problem} />}
      {answer?.applications.length === 0 ? <p class="muted">The cluster has no application.</p> : null}
      <DataTable columns={COLUMNS} rows={rows.slice(0, ROWS_SHOWN)} idOf={({ name }) => name} />
    </Card>
  );
}

export function rowsOf(answer: Applications | undefined, activity: Report<Activity>): Row[] {
  const clients = activity.problem === '' ? activity.answer?.clients : undefined;
  return (answer?.applications ?? []).map((one) => ({
    ...one,
    load: clients && loadOf(clients.filter(({ application }) => application === one.name)),
  }));
}

/** During a rotation an application has two access keys. */
function loadOf(clients: Activity['clients']): Load {
  return {
    operations: clients.reduce((sum, { operationsPerSecond }) => sum + operationsPerSecond, 0),
    errors: clients.reduce((sum, { errorsPerSecond }) => sum + errorsPerSecond, 0),
    errorNames: [...new Set(clients.flatMap(({ errors }) => errors.map(({ name }) => name)))],
  };
}

function urgencyOf({ load, limitState }: Row): number {
  return (load?.errorNames.length ? 3 : 0) + [undefined, 'near', 'reached'].indexOf(limitState);
}

function Condition({ state, reason, limitState, load }: Row) {
  const errors = load?.errorNames ?? [];
  const failures = errors.filter((name) => name !== REFUSED_LOGIN);
  const isQuiet = load !== undefined && errors.length === 0 && limitState === undefined && state === 'active';
  return (
    <>
      <span class="chips">
        {errors.includes(REFUSED_LOGIN) ? <span class="chip critical">logins are refused</span> : null}
        {failures.length > 0 ? <span class="chip critical">fails with {failures.slice(0, 2).join(', ')}</span> : null}
        {limitState && <span class={`chip ${LIMIT_TONES[limitState]}`}>{LIMIT_TEXTS[limitState]}</span>}
        {state === 'active' ? null : <span class="chip info">{state}</span>}
        {isQuiet ? load.operations > 0 ? <span class="chip good">serving</span> : <span class="chip">idle</span> : null}
      </span>
      {reason && <small>{reason}</small>}
    </>
  );
}
