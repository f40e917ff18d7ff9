/** The process that builds the Java client, and lets `JavaCallers.java` run the rounds. */
import { execFileSync, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { cpuNanoseconds, startCpuMeter } from '../usage.js';
import type { CallsSetup, Job, RunResult } from './jobs.js';
import { serveJobs } from './serve-jobs.js';

const inCheckout = (path: string): string => join(import.meta.dirname, '../../..', path);

const { url, call, callers }: CallsSetup = JSON.parse(process.env.MEMDB_BENCH_SETUP ?? '');
const jar = execFileSync(inCheckout('clients/java/build.sh'), [process.argv[2]], { encoding: 'utf8' }).trim();
const java = spawn('java', ['-cp', jar, inCheckout('bench/generators/JavaCallers.java'), call, `${callers}`], {
  env: { ...process.env, MEMDB_URL: url },
  stdio: ['pipe', 'pipe', 'inherit'],
});
const counts = createInterface(java.stdout)[Symbol.asyncIterator]();

async function callFor(ms: number): Promise<number> {
  java.stdin.write(`${Math.round(ms)}\n`);
  const { done, value } = await counts.next();
  if (done === true) throw new Error('the Java program has ended');
  return Number(value);
}

const started = callFor(0);

serveJobs(async (job: Job): Promise<RunResult> => {
  if (job.kind !== 'closed') throw new Error(`this generator does not ${job.kind}`);
  await started;
  const javaNs = (): number => cpuNanoseconds([java.pid as number]);
  const [cpu, beforeNs, startMs] = [startCpuMeter(job.serverPids), javaNs(), performance.now()];
  const operations = await callFor(1000 * job.seconds);
  const seconds = (performance.now() - startMs) / 1000;
  const generatorCpuNs = javaNs() - beforeNs;
  return { operations, seconds, errors: 0, mismatches: 0, latency: undefined, ...cpu(), generatorCpuNs };
});
