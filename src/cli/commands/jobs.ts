import { ClusterJobs, type QueueFacts, type StoppedJob, type StoppedState } from '@memdb/client/tools';
import { JOB_STATES, keyPrefixOf } from '@memdb/protocol';
import { type Command, Option } from 'commander';
import { countWithNoun } from '../../migrate/omissions.js';
import { knownApplications } from '../../migrate/target/known-applications.js';
import { quoteText } from '../../model/control-characters.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { textTable } from '../../terminal/text-table.js';
import { showValue } from '../../terminal/value-text.js';
import { keyPrefixOfClient } from '../cluster/client-views.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import { type CliContext, confirm } from '../context/cli-context.js';
import { addMainStoreOptions, spaceOption } from './database-option.js';
import { ageText, limitOption, noteMissing } from './report-text.js';

interface JobsOptions extends DataOptions {
  readonly queue?: string;
  readonly space?: string;
  readonly limit?: number;
  readonly all?: true;
  readonly failed?: true;
  readonly held?: true;
  readonly dryRun?: true;
  readonly yes?: true;
}

/** What `retry`, `resume` and `delete` do. */
interface Change {
  readonly state: StoppedState;
  readonly id?: string | undefined;
  readonly verb: 'Retry' | 'Resume' | 'Delete';
  readonly run: (jobs: ClusterJobs) => Promise<number>;
}

const TIMEOUT_MS = 10_000;
const LISTED_BY_DEFAULT = 100;
const DONE = { Retry: 'retried', Resume: 'resumed', Delete: 'deleted' } as const;

/** `memdb jobs [queues|failed|held|show|retry|resume|delete]`. */
export function registerJobs(program: Command, context: CliContext): void {
  const group = program.command('jobs').description('show the queues of jobs, and deal with failed and held ones');
  const subcommand = (name: string, description: string): Command =>
    addDataOptions(addMainStoreOptions(group.command(name, { isDefault: name === 'queues' }), 'jobs'), {
      timeout: '10s',
    })
      .description(description)
      .option('--queue <name>', 'only this queue')
      .addOption(spaceOption('only in this space'));
  const changing = (name: string, description: string): Command =>
    subcommand(name, description).option('--dry-run', 'only count the jobs').option('--yes', 'do not ask');

  subcommand('queues', "print each queue's waiting, running, failed and held jobs; this is the default").action(
    (options: JobsOptions) => printQueues(options, context),
  );
  for (const state of ['failed', 'held'] as const)
    subcommand(state, `list the ${state} jobs`)
      .addOption(limitOption(`stop after so many (default: ${LISTED_BY_DEFAULT})`))
      .action((options: JobsOptions) => printJobs(state, options, context));
  subcommand('show', 'print a failed job with its data and error; exits with 3 if there is none')
    .argument('<id>', 'of the job')
    .action((id: string, options: JobsOptions) =>
      withJobs(options, context, async (jobs) => {
        const job = await requireFailed(jobs, id);
        context.report.result(job, jobText(job));
      }),
    );

  const retry: Command = changing('retry', 'give a failed job, or all of them, all attempts again')
    .argument('[id]', 'of the job')
    .option('--all', 'all failed jobs')
    .action((id: string | undefined, options: JobsOptions) => {
      if ((id === undefined) === (options.all === undefined))
        retry.error('error: give either the id of a job or --all');
      return change({ state: 'failed', id, verb: 'Retry', run: (jobs) => jobs.retry(id) }, options, context);
    });
  changing('resume', 'let the jobs run that a restore or an import has held').action((options: JobsOptions) =>
    change({ state: 'held', verb: 'Resume', run: (jobs) => jobs.resume() }, options, context),
  );
  const remove: Command = changing('delete', 'delete a failed job, or all failed or held ones after a confirmation')
    .argument('[id]', 'of the job')
    .option('--failed', 'all failed jobs')
    .addOption(new Option('--held', 'all held jobs').conflicts('failed'))
    .action((id: string | undefined, options: JobsOptions) => {
      const { failed, held } = options;
      if ((id === undefined) === ((failed ?? held) === undefined))
        remove.error('error: give either the id of a job, or --failed, or --held');
      const run = (jobs: ClusterJobs): Promise<number> => (held ? jobs.deleteHeld() : jobs.deleteFailed(id));
      return change({ state: held ? 'held' : 'failed', id, verb: 'Delete', run }, options, context);
    });
}

/** `work` also gets a function that names the application of a queue. */
function withJobs(
  options: JobsOptions,
  context: CliContext,
  work: (jobs: ClusterJobs, ownerOf: (queue: string) => string | null) => Promise<void>,
): Promise<void> {
  const { queue, space, timeout: timeoutMs = TIMEOUT_MS } = options;
  // A script with an unset variable must not reach all queues.
  if (queue === '') throw new CliError('usage', ExitCode.usage, '--queue is empty; leave it out for all queues');
  return withClient(context, options, async (client) => {
    const keyPrefix = Buffer.from(keyPrefixOfClient(client), 'latin1').toString();
    const jobs = new ClusterJobs(client, { keyPrefix, queue, space, timeoutMs, nowMs: () => context.io.nowMs() });
    const { all } = await knownApplications(client);
    try {
      await work(jobs, (name) => all.find((one) => (keyPrefix + name).startsWith(keyPrefixOf(one.name)))?.name ?? null);
    } finally {
      noteMissing(context.report, jobs.missing);
    }
  });
}

function printQueues(options: JobsOptions, context: CliContext): Promise<void> {
  return withJobs(options, context, async (jobs, ownerOf) => {
    const queues = (await jobs.queues()).map((facts) => ({ application: ownerOf(facts.queue), ...facts }));
    const cellsOf = ({
      application,
      queue,
      oldest,
      ...counts
    }: QueueFacts & { application: string | null }): string[] => [
      application ?? '-',
      ...JOB_STATES.map((state) => `${counts[state]}`),
      oldest === null ? '-' : ageText(oldest.seconds),
      quoteText(queue),
    ];
    const head = ['APPLICATION', ...JOB_STATES.map((state) => state.toUpperCase()), 'OLDEST', 'QUEUE'];
    context.report.result({ queues, missing: jobs.missing }, textTable([head, ...queues.map(cellsOf)]));
  });
}

function printJobs(state: StoppedState, options: JobsOptions, context: CliContext): Promise<void> {
  const { report } = context;
  return withJobs(options, context, async (jobs) => {
    const rows = [['ID', 'FIRST_DUE', 'ATTEMPTS', 'QUEUE', 'SPACE', 'ERROR']];
    let [count, complete] = [0, true];
    report.beginList('jobs');
    for await (const job of jobs.list(state)) {
      complete = count < (options.limit ?? LISTED_BY_DEFAULT);
      if (!complete) break;
      const { id, firstDueAt, attempts, queue, space, error } = job;
      const reason = error === '' ? '-' : showValue(Buffer.from(error.split('\n')[0]), 60);
      count++;
      if (report.json) report.listItem(job, '');
      else rows.push([id, firstDueAt.replace(/\.\d+/, ''), `${attempts}`, quoteText(queue), quoteText(space), reason]);
    }
    report.endList({ count, complete, missing: jobs.missing });
    report.result({}, textTable(rows));
    if (!complete && !report.json)
      report.note('memdb: there are more; raise --limit, or choose with --queue and --space');
  });
}

async function requireFailed(jobs: ClusterJobs, id: string): Promise<StoppedJob> {
  const job = await jobs.find(id);
  if (job !== undefined) return job;
  throw new CliError('no-such-job', ExitCode.notFound, `there is no failed job ${id}; memdb jobs failed lists them`);
}

function jobText(job: StoppedJob): string {
  const { id, queue, space, key, attempts, firstDueAt, failedAt, isLate, data, dataBase64, error } = job;
  const facts = textTable([
    ['id', id],
    ['queue', quoteText(queue)],
    ['space', quoteText(space)],
    ...(key === '' ? [] : [['key', quoteText(key)]]),
    ['attempts', `${attempts}`],
    ['first due', `${firstDueAt}${isLate ? ', which is too long ago for once' : ''}`],
    ['failed', `${failedAt}`],
  ]);
  const indented = (text: string): string => `  ${text.replaceAll('\n', '\n  ')}\n`;
  return `${facts}data\n${indented(dataBase64 ? `base64:${dataBase64}` : data)}error\n${indented(error)}`;
}

/** It asks before it deletes many jobs, and before it lets any run whose `once` would fail. */
function change({ state, id, verb, run }: Change, options: JobsOptions, context: CliContext): Promise<void> {
  const { report } = context;
  return withJobs(options, context, async (jobs) => {
    const counted =
      id === undefined ? await jobs.count(state) : { jobs: 1, late: Number((await requireFailed(jobs, id)).isLate) };
    const describe = (count: number): string => countWithNoun(count, `${state} job`);
    const finish = (done: number, text: string): void =>
      report.result(
        { counted: counted.jobs, late: counted.late, [DONE[verb]]: done, missing: jobs.missing },
        `${text}\n`,
      );
    const hasLate = counted.late > 0 && verb !== 'Delete';
    if (hasLate)
      report.note(
        `memdb: warning: ${counted.late} of ${describe(counted.jobs)} ${counted.late === 1 ? 'was' : 'were'} first due over seven days ago. If such a job calls once, it fails with too-late: see docs/reference/operating-jobs.md`,
      );
    if (options.dryRun || counted.jobs === 0) return finish(0, `${describe(counted.jobs)}; nothing was ${DONE[verb]}`);
    if (hasLate || (verb === 'Delete' && id === undefined))
      await confirm(`${verb} ${describe(counted.jobs)}?`, options.yes === true, context);
    context.mayWrite = true;
    context.partlyDone = `Some of the jobs may be ${DONE[verb]}; run the command again for the others.`;
    const done = await run(jobs);
    finish(done, `${DONE[verb]} ${describe(done)}`);
  });
}
