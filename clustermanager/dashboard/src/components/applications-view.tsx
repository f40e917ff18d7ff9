import { useState } from 'preact/hooks';
import type { Activity, Application, Applications } from '../documents.js';
import { useReport } from '../report.js';
import { useIsAdmin } from '../role.js';
import { AccessDialog } from './application-access.js';
import { FinishRotationDialog, RemoveDialog, RotateDialog, SettingsDialog } from './application-dialog.js';
import { CONDITION_COLUMN, MEMORY_COLUMN, NAME_COLUMN, type Row, rowsOf } from './applications-card.js';
import { type Column, DataTable } from './data-table.js';
import { Problem } from './problem.js';
import { Card } from './report-card.js';

const REFRESH_MS = 1000;
const DIALOGS = {
  Change: SettingsDialog,
  Rotate: RotateDialog,
  'Finish rotating': FinishRotationDialog,
  Remove: RemoveDialog,
};
const VERBS = {
  active: ['Show', 'Change', 'Rotate', 'Remove'],
  rotating: ['Show', 'Change', 'Finish rotating', 'Remove'],
  restoring: ['Remove'],
  removing: [],
} as const;

const COLUMNS: readonly Column<Row>[] = [
  NAME_COLUMN,
  CONDITION_COLUMN,
  MEMORY_COLUMN,
  { label: 'Eviction', cell: ({ eviction }) => eviction },
  { label: 'Databases', kind: 'number', cell: ({ databases }) => databases },
];

interface Wish {
  readonly verb: keyof typeof DIALOGS | 'Create' | 'Show';
  readonly name: string;
  /** Whose URLs to show once the dialog has closed. */
  readonly shows?: string | undefined;
}

export function ApplicationsView() {
  const report = useReport<Applications>('/applications', REFRESH_MS);
  const activity = useReport<Activity>('/activity', 2 * REFRESH_MS);
  const [wish, setWish] = useState<Wish>();
  const isAdmin = useIsAdmin();
  const button = (verb: Wish['verb'], name = '') => (
    <button
      key={verb}
      type="button"
      class={verb === 'Remove' ? 'danger-quiet' : ''}
      aria-label={`${verb} ${name || 'an application'}`}
      onClick={() => setWish({ verb, name })}
    >
      {verb}
    </button>
  );
  const actions: Column<Application> = {
    label: 'Actions',
    kind: 'row-actions',
    cell: ({ state, name }) => VERBS[state].map((verb) => button(verb, name)),
  };
  const onDone = (shows?: string): void => {
    setWish((last) => last && { ...last, shows });
    report.reload();
  };
  const onClose = (): void => setWish((last) => (last?.shows ? { verb: 'Show', name: last.shows } : undefined));
  const dialogOf = ({ verb, name }: Wish) => {
    const application = report.answer?.applications.find((one) => one.name === name);
    if (verb === 'Show') return <AccessDialog name={name} application={application} onClose={onClose} />;
    if (verb === 'Create') return <SettingsDialog application={undefined} onDone={onDone} onClose={onClose} />;
    const Chosen = DIALOGS[verb];
    // Otherwise the dialog would come back with a later application of that name.
    if (application === undefined) return void setWish(undefined);
    return <Chosen application={application} onDone={onDone} onClose={onClose} />;
  };
  return (
    <Card title="Applications" tools={isAdmin ? button('Create') : null}>
      <Problem text={report.problem} />
      {report.answer?.warnings.map((text) => (
        <p key={text} class="warning">
          {text}
        </p>
      ))}
      {report.answer?.applications.length === 0 ? <p class="muted">The cluster has no application.</p> : null}
      <DataTable
        columns={isAdmin ? [...COLUMNS, actions] : COLUMNS}
        rows={rowsOf(report.answer, activity)}
        idOf={({ name }) => name}
      />
      {wish && dialogOf(wish)}
    </Card>
  );
}
