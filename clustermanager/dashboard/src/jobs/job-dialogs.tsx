import { call, notApplied, withQuery } from '../api.js';
import { byteTextOf } from '../byte-text.js';
import { ConfirmDialog, whyNotKnown } from '../components/confirm-dialog.js';
import { JsonView } from '../components/json-view.js';
import { Problem } from '../components/problem.js';
import type { ChangedJobs, JobCount, JobList } from '../documents.js';
import { showMoment, showNumberOf, showText } from '../format.js';
import { isJsonContainer } from '../json-lines.js';
import { showName } from '../key-names.js';
import { useReport } from '../report.js';
import { useLiveCount } from '../steps.js';
import { type Choice, type Job, type StoppedState, spaceOf } from './choice.js';

export type Verb = keyof typeof VERBS;

const REFRESH_MS = 2000;
const VERBS = {
  Retry: { done: 'Retried', effect: 'A job that is retried gets all its attempts again.' },
  Resume: { done: 'Resumed', effect: 'A job that ran after its backup or export was made runs again.' },
  Delete: { done: 'Deleted', effect: 'A job that is deleted never runs. This cannot be undone.' },
};
const LATE = 'first due over seven days ago, so job.once would fail with too-late.';

/** `options` choose the jobs. Returns what has happened. */
async function send(verb: Verb, state: StoppedState, options: Choice & { readonly id?: string }): Promise<string> {
  const { jobs, missing } = await (verb === 'Delete'
    ? call<ChangedJobs>('DELETE', withQuery('/jobs', { ...options, state }))
    : call<ChangedJobs>('POST', withQuery(`/jobs/${verb.toLowerCase()}`, options)));
  const left = missing.map(({ node }) => ` Node ${node} has not answered, so some may be left.`).join('');
  if (jobs === 0) throw notApplied(`No such job was found among the ${state} ones.${left}`);
  return `${VERBS[verb].done} ${showNumberOf(jobs, 'job')}.${options.id === undefined ? left : ''}`;
}

interface JobDialogProps {
  readonly choice: Choice;
  readonly job: Job;
  readonly verb: Verb;
  readonly onClose: () => void;
}

/** A failed job with its error and data, and the button that retries or deletes it. */
export function JobDialog({ choice, job: listed, verb, onClose }: JobDialogProps) {
  // Without its space, a job is looked for in all that have failed ones.
  const own = { ...choice, space: listed.spaceBase64 === undefined ? listed.space : undefined, id: listed.id };
  const report = useReport<JobList>(withQuery('/jobs', { ...own, state: 'failed' }), REFRESH_MS);
  const { id, key, attempts, firstDueAt, failedAt, isLate, error, data } = report.answer?.jobs[0] ?? listed;
  const facts = [
    ['Queue', showName(byteTextOf(choice.queue))],
    ['Space', showName(spaceOf(listed))],
    ['Key', showText(key) || '–'],
    ['Attempts', `${attempts}`],
    ['First due', showMoment(Date.parse(firstDueAt))],
    ['Failed', failedAt && showMoment(Date.parse(failedAt))],
    ['Id', id],
  ];
  return (
    <ConfirmDialog
      title={verb === 'Delete' ? 'Delete this job?' : 'A failed job'}
      label={`${verb} the job ${id}`}
      action={verb}
      tone={verb === 'Delete' ? 'danger' : 'primary'}
      whyNot={
        whyNotKnown(report) ?? (report.answer?.jobs.length === 0 ? 'It was retried or deleted meanwhile.' : undefined)
      }
      onConfirm={() => send(verb, 'failed', own)}
      onClose={onClose}
    >
      <dl class="facts job">
        {facts.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <section class="value critical" aria-label="Error">
        <code>{showText(error)}</code>
      </section>
      {data === undefined ? null : (
        <section class="value" aria-label="Data">
          {isJsonContainer(data) ? <JsonView json={data} /> : <code>{showText(data)}</code>}
        </section>
      )}
      <p>{VERBS[verb].effect}</p>
      {isLate && verb !== 'Delete' ? <p class="warning">It was {LATE}</p> : null}
      <Problem text={report.problem} />
    </ConfirmDialog>
  );
}

interface AllJobsDialogProps extends Omit<JobDialogProps, 'job'> {
  readonly state: StoppedState;
}

export function AllJobsDialog({ choice, state, verb, onClose }: AllJobsDialogProps) {
  const count = useLiveCount<Pick<JobCount, 'jobs' | 'late'>>({
    path: withQuery('/jobs/count', { ...choice, state }),
    nothing: { jobs: 0, late: 0 },
  });
  const { answer } = count;
  const where = choice.space === undefined ? 'all spaces' : `the space ${showName(byteTextOf(choice.space))}`;
  const queue = showName(byteTextOf(choice.queue));
  return (
    <ConfirmDialog
      title={`${verb} the ${state} jobs of ${queue}?`}
      action={answer === undefined ? verb : `${verb} ${showNumberOf(answer.jobs, 'job')}`}
      tone={verb === 'Delete' ? 'danger' : 'primary'}
      whyNot={whyNotKnown(count) ?? (answer?.jobs === 0 ? 'There are none.' : undefined)}
      onConfirm={() => send(verb, state, choice)}
      onClose={onClose}
    >
      <p>
        This takes those of {where}. {VERBS[verb].effect}
      </p>
      {answer?.late && verb !== 'Delete' ? (
        <p class="warning">
          {showNumberOf(answer.late, 'job')} {answer.late === 1 ? 'was' : 'were'} {LATE}
        </p>
      ) : null}
      <Problem text={count.problem} />
    </ConfirmDialog>
  );
}
