import { useEffect, useState } from 'preact/hooks';
import { withQuery } from '../api.js';
import { byteTextOf, readableBytes, textOfBytes } from '../byte-text.js';
import { CopyName } from '../components/copy-name.js';
import { type Column, DataTable } from '../components/data-table.js';
import { Card, Pause, ReportState } from '../components/report-card.js';
import type { QueueList } from '../documents.js';
import { showDuration } from '../format.js';
import { nameOfTyped, showName, typedName } from '../key-names.js';
import { useReport } from '../report.js';
import { useCanEdit } from '../role.js';
import { type ApplicationRoute, addressOf, goTo, type JobsRoute } from '../route.js';
import { spaceOf } from './choice.js';
import { StoppedJobs } from './stopped-jobs.js';

type Queue = QueueList['queues'][number];

const REFRESH_MS = 2000;

const COUNTS = [
  ['Waiting', 'waiting', undefined],
  ['Running', 'running', undefined],
  ['Failed', 'failed', 'critical'],
  ['Held', 'held', 'warning'],
] as const;

const FIGURES: readonly Column<Queue>[] = [
  ...COUNTS.map(
    ([label, state, tone]): Column<Queue> => ({
      label,
      kind: 'number',
      cell: (queue) => <span class={queue[state] > 0 ? tone : undefined}>{queue[state].toLocaleString('en')}</span>,
    }),
  ),
  {
    label: 'Age of the oldest',
    kind: 'number',
    cell: ({ oldest }) =>
      oldest === null ? (
        '–'
      ) : (
        <>
          {showDuration(1000 * oldest.seconds)}
          <small>in {showName(spaceOf(oldest))}</small>
        </>
      ),
  },
];

/** The queues of an application or of the whole cluster, and the stopped jobs of one of them. */
export function JobsView({ route }: { readonly route: ApplicationRoute | JobsRoute }) {
  const [isPaused, setIsPaused] = useState(false);
  const scope = { application: route.name, space: route.space && readableBytes(route.space) };
  const report = useReport<QueueList>(withQuery('/queues', scope), isPaused ? undefined : REFRESH_MS);
  const canEdit = useCanEdit();
  const queues = report.answer?.queues ?? [];
  const name: Column<Queue> = {
    label: 'Queue',
    kind: 'wide',
    cell: ({ queue }) => {
      const shown = <code>{showName(byteTextOf(queue))}</code>;
      return (
        <>
          {canEdit ? <a href={addressOf({ ...route, queue })}>{shown}</a> : shown}
          <CopyName name={byteTextOf(queue)} />
        </>
      );
    },
  };
  const open = canEdit ? queues.find(({ queue }) => queue === route.queue) : undefined;
  const choice = open && { ...scope, queue: open.queue };
  return (
    <>
      <Card title="Queues" tools={<Pause isPaused={isPaused} onChange={setIsPaused} />}>
        <SpaceFilter space={route.space} onChoose={(space) => goTo({ ...route, space, key: undefined })} />
        <ReportState report={report} />
        {report.answer && queues.length === 0 ? (
          <p class="muted">No queue has jobs{route.space && ' in this space'}.</p>
        ) : null}
        <DataTable columns={[name, ...FIGURES]} rows={queues} idOf={({ queue }) => queue} />
        {canEdit && !open && queues.length > 0 ? (
          <p class="hint">Open a queue to see its failed and held jobs.</p>
        ) : null}
      </Card>
      {choice && <StoppedJobs key={JSON.stringify(choice)} choice={choice} state="failed" count={open.failed} />}
      {choice && open.held > 0 ? (
        <StoppedJobs key={`held ${JSON.stringify(choice)}`} choice={choice} state="held" count={open.held} />
      ) : null}
    </>
  );
}

interface SpaceFilterProps {
  readonly space: string | undefined;
  readonly onChoose: (space: string | undefined) => void;
}

function SpaceFilter({ space = '', onChoose }: SpaceFilterProps) {
  const shown = textOfBytes(typedName(space)) ?? readableBytes(space);
  const [typed, setTyped] = useState(shown);
  useEffect(() => setTyped(shown), [shown]);
  const submit = (event: Event): void => {
    event.preventDefault();
    onChoose(nameOfTyped(typed) || undefined);
  };
  return (
    <form class="key-form" onSubmit={submit}>
      <input
        aria-label="Space"
        placeholder="All spaces, or one such as tenant › acme"
        autocapitalize="none"
        spellcheck={false}
        value={typed}
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
      <button type="submit">Show</button>
    </form>
  );
}
