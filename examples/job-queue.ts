/**
 * Runs BullMQ jobs in a running development cluster while each node in turn is killed and started again, and checks that every
 * acknowledged job is done.
 *
 *     npm start                                          # in one terminal
 *     node examples/job-queue.ts                         # in another
 *
 * Options: --jobs N (default 20000), --data DIR (default .memdb), --json. The exit code is 1 if a job is lost.
 */
import { parseArgs } from 'node:util';
import { JobLedger } from './job-ledger.ts';
import { explainFailures, RunningCluster } from './running-cluster.ts';

const atomicDatabase = 16;

explainFailures('job-queue', 'usage: job-queue.ts [--jobs N] [--data DIR] [--json]\n');
const { values: options } = parseArgs({
  options: {
    jobs: { type: 'string', default: '20000' },
    data: { type: 'string', default: '.memdb' },
    json: { type: 'boolean', default: false },
  },
});
const jobs = Number(options.jobs);
if (!Number.isSafeInteger(jobs) || jobs < 1) refuse(`--jobs needs a positive integer, not "${options.jobs}"`);
const cluster = new RunningCluster('job-queue', options.data);
const { sentinelOptions } = cluster;
const nodes = sentinelOptions.sentinels.length;
if (nodes < 3) refuse('it needs three nodes with Sentinel ports, so that one may die: use `npm start`');

await cluster.startStopped();
const ledger = new JobLedger({ ...sentinelOptions, db: atomicDatabase });
const killed: (string | null)[] = [];
for (let turn = 0; turn < nodes; turn++) {
  // Each turn adds its share of the jobs. The node is down during the second third of it.
  const jobsAt = (part: number): number => Math.round((jobs * (turn + part)) / nodes);
  const adding = ledger.addUpTo(jobsAt(1));
  await ledger.untilAcknowledged(jobsAt(1 / 3));
  killed.push(cluster.kill(turn));
  say(`killed ${killed[turn]}`);
  await ledger.untilAcknowledged(jobsAt(2 / 3));
  await cluster.startStopped();
  say(`started ${killed[turn]} again`);
  await adding;
}
const report = await ledger.finish();
const summary = `${report.acknowledged} jobs acknowledged, ${report.done} done, ${report.lost} lost, ${report.doneAgain} done more than once`;
process.stdout.write(`${options.json ? JSON.stringify({ ...report, killed }) : summary}\n`);
process.exitCode = report.lost === 0 ? 0 : 1;

function say(event: string): void {
  if (!options.json) process.stdout.write(`${event}: ${ledger.acknowledged} jobs acknowledged, ${ledger.done} done\n`);
}

function refuse(reason: string): never {
  process.stderr.write(`job-queue: ${reason}\n`);
  process.exit(2);
}
