import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { startDev, stopDev } from './dev-process.js';
import { Program, repository, temporaryDirectory } from './memdb-process.js';

/** Runs `examples/job-queue.ts` in a fresh cluster, and asserts that it kills each node and loses no job. */
export async function assertNoJobIsLost(t: ExecutionContext, jobs: number): Promise<void> {
  const dev = await startDev(t, temporaryDirectory(t));
  const example = join(repository, 'examples/job-queue.ts');
  const words = ['--jobs', String(jobs), '--json'];
  const { code, stdout, stderr } = await new Program(t, example, words, dev).ended;
  t.is(code, 0, `${stdout}${stderr}`);
  const report = JSON.parse(stdout.toString());
  t.log(report);
  t.like(report, { acknowledged: jobs, done: jobs, completed: jobs, lost: 0 });
  const addresses = dev.cluster().nodes.map(({ address }) => address);
  t.deepEqual(report.killed.toSorted(), addresses.toSorted());
  t.is(await stopDev(dev), 0);
}
