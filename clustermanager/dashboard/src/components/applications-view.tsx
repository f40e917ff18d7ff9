import { useState } from 'preact/hooks';
import type { Application, ApplicationAccess, Applications } from '../documents.js';
import { showBytes } from '../format.js';
import { LIMIT_TONES } from '../limits.js';
import { useReport } from '../report.js';
import { useIsAdmin } from '../role.js';
import { addressOf } from '../route.js';
import { ApplicationDialog, type Wish } from './application-dialog.js';
import { Bar, type Column, DataTable } from './data-table.js';
import { Problem } from './problem.js';
import { Card } from './report-card.js';

const REFRESH_MS = 1000;
const VERBS = {
  active: ['Show', 'Change', 'Rotate', 'Remove'],
  rotating: ['Show', 'Change', 'Finish rotating', 'Remove'],
  restoring: ['Remove'],
  removing: [],
} as const;

const COLUMNS: readonly Column<Application>[] = [
  { label: 'Application', cell: ({ name }) => <a href={addressOf({ view: 'application', name })}>{name}</a> },
  { label: 'State', cell: ({ state }) => state },
  {
    label: 'Used',
    kind: 'number',
    cell: ({ usedBytes, limitBytes, limitState }) => (
      <>
        {showBytes(usedBytes)}
        <Bar share={Math.min(1, usedBytes / limitBytes)} tone={LIMIT_TONES[limitState ?? 'ok']} />
      </>
    ),
  },
  { label: 'Limit', kind: 'number', cell: ({ limitBytes }) => showBytes(limitBytes) },
  { label: 'Eviction', cell: ({ eviction }) => eviction },
  { label: 'Databases', kind: 'number', cell: ({ databases }) => databases },
];

const CONNECTION_COLUMNS: readonly Column<NonNullable<ApplicationAccess['oldConnections']>[number]>[] = [
  { label: 'Address', cell: ({ address }) => address },
  { label: 'Protocol', cell: ({ protocol }) => protocol },
  { label: 'Client', cell: ({ clientName }) => clientName },
];

export function ApplicationsView() {
  const report = useReport<Applications>('/applications', REFRESH_MS);
  const [wish, setWish] = useState<Wish>();
  const [access, setAccess] = useState<Partial<ApplicationAccess>>();
  const isAdmin = useIsAdmin();
  const button = (verb: Wish['verb'], application?: Application) => (
    <button
      key={verb}
      type="button"
      class={verb === 'Remove' ? 'danger-quiet' : ''}
      aria-label={`${verb} ${application?.name ?? 'an application'}`}
      onClick={() => setWish({ verb, application })}
    >
      {verb}
    </button>
  );
  const actions: Column<Application> = {
    label: 'Actions',
    kind: 'row-actions',
    cell: (one) => VERBS[one.state].map((verb) => button(verb, one)),
  };
  const onDone = (answer: Partial<ApplicationAccess>): void => {
    setAccess(answer);
    report.reload();
  };
  return (
    <>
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
          rows={report.answer?.applications ?? []}
          idOf={({ name }) => name}
        />
        {wish && <ApplicationDialog {...wish} onDone={onDone} onClose={() => setWish(undefined)} />}
      </Card>
      {access?.oldConnections?.length ? (
        <Card
          title={`${access.state === 'rotating' ? 'Connections' : 'Closed connections'} with the earlier secret of ${access.name}`}
        >
          <DataTable
            columns={CONNECTION_COLUMNS}
            rows={access.oldConnections}
            idOf={({ node, address }) => `${node} ${address}`}
          />
        </Card>
      ) : null}
      {access?.clientUrl === undefined ? null : (
        <Card title={`The URLs of ${access.name}`}>
          <div class="application-fields">
            <label>
              MEMDB_URL
              <input readOnly value={access.clientUrl} />
            </label>
            <label>
              REDIS_URL
              <input readOnly value={access.redisUrl ?? ''} placeholder="redis.listen is off" />
            </label>
          </div>
        </Card>
      )}
    </>
  );
}
