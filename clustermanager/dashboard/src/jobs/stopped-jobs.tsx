import { useEffect, useState } from 'preact/hooks';
import { withQuery } from '../api.js';
import { byteTextOf } from '../byte-text.js';
import { Name } from '../components/copy-name.js';
import { type Column, DataTable } from '../components/data-table.js';
import { Card, ReportState } from '../components/report-card.js';
import type { JobList } from '../documents.js';
import { showMoment, showText } from '../format.js';
import { showName } from '../key-names.js';
import { useReport } from '../report.js';
import { type Choice, type Job, type StoppedState, spaceOf } from './choice.js';
import { AllJobsDialog, JobDialog, type Verb } from './job-dialogs.js';

const ERROR_CHARACTERS_SHOWN = 160;
const RETRY_MS = 2000;

const SPACE: Column<Job> = { label: 'Space', kind: 'wide', cell: (job) => <Name name={spaceOf(job)} /> };
const KEY: Column<Job> = { label: 'Key', cell: ({ key }) => (key === '' ? '–' : <code>{showText(key)}</code>) };

const COLUMNS: Readonly<Record<StoppedState, readonly Column<Job>[]>> = {
  failed: [
    SPACE,
    KEY,
    { label: 'Attempts', kind: 'number', cell: ({ attempts }) => attempts },
    { label: 'Failed', kind: 'number', cell: ({ failedAt }) => failedAt && showMoment(Date.parse(failedAt)) },
    {
      label: 'Error',
      kind: 'wide',
      cell: ({ error }) => showText(error.replace(/\n.*/s, '').slice(0, ERROR_CHARACTERS_SHOWN)),
    },
  ],
  held: [
    SPACE,
    KEY,
    { label: 'First due', kind: 'number', cell: ({ firstDueAt }) => showMoment(Date.parse(firstDueAt)) },
  ],
};

interface StoppedJobsProps {
  readonly choice: Choice;
  readonly state: StoppedState;
  /** As the queue reports it. The jobs are listed again when it changes. */
  readonly count: number;
}

/** The first failed or held jobs of a queue, and what can be done with them. */
export function StoppedJobs({ choice, state, count }: StoppedJobsProps) {
  const report = useReport<JobList>(withQuery('/jobs', { ...choice, state }));
  const [listedCount, setListedCount] = useState(count);
  useEffect(() => {
    if (report.isLoading || (count === listedCount && report.problem === '')) return;
    const timer = setTimeout(
      () => {
        setListedCount(count);
        report.reload();
      },
      report.problem === '' ? 0 : RETRY_MS,
    );
    return () => clearTimeout(timer);
  }, [count, report.isLoading]);
  const [wish, setWish] = useState<{ readonly verb: Verb; readonly job?: Job }>();
  const close = (): void => {
    setWish(undefined);
    report.reload();
  };
  const button = (label: string, verb: Verb, job?: Job) => (
    <button
      type="button"
      class={verb === 'Delete' ? 'danger-quiet' : undefined}
      onClick={() => setWish({ verb, ...(job && { job }) })}
    >
      {label}
    </button>
  );
  const actions: Column<Job> = {
    label: 'Actions',
    kind: 'row-actions',
    cell: (job) => (
      <>
        {button('Open', 'Retry', job)}
        {button('Delete', 'Delete', job)}
      </>
    ),
  };
  const { jobs = [], hasMore = false } = report.answer ?? {};
  const verb = state === 'failed' ? 'Retry' : 'Resume';
  return (
    <Card title={`${state === 'failed' ? 'Failed' : 'Held'} jobs of ${showName(byteTextOf(choice.queue))}`}>
      {count === 0 ? null : (
        <div class="actions">
          <span class="muted lead">
            {state === 'held' ? 'A restore or an import has stored them, so they may have run before. ' : ''}
            {hasMore ? `The first ${jobs.length} of ${count.toLocaleString('en')}; name a space to see its own.` : ''}
          </span>
          {button(`${verb} all`, verb)}
          {button('Delete all', 'Delete')}
        </div>
      )}
      <ReportState report={report} />
      {report.answer && jobs.length === 0 ? <p class="muted">There are none.</p> : null}
      <DataTable
        columns={state === 'failed' ? [...COLUMNS.failed, actions] : COLUMNS.held}
        rows={jobs}
        idOf={({ space, id }) => `${id} ${space}`}
      />
      {wish === undefined ? null : wish.job === undefined ? (
        <AllJobsDialog choice={choice} state={state} verb={wish.verb} onClose={close} />
      ) : (
        <JobDialog choice={choice} job={wish.job} verb={wish.verb} onClose={close} />
      )}
    </Card>
  );
}
