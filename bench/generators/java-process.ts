/**
 * `java-process.js JAR STYLE DIRECTORY` does the generator's jobs with the Java client: it starts Callers.java, which inherits its
 * core and ends with it, and measures that process.
 */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { cpuNanoseconds } from '../cpu-time.js';
import type { Job, RunResult } from './jobs.js';
import { keyText, randomOrder, valueText } from './key-space.js';
import { serveJobs } from './serve-jobs.js';

const SOURCE = fileURLToPath(new URL('../../../bench/generators/Callers.java', import.meta.url));
/** Both as in client-process.ts. */
const POOL_REQUESTS = 131_072;
const LEAD_MS = 100;

const [jar, style, directory] = process.argv.slice(2);
const java = spawn('java', ['-cp', jar, SOURCE, style], { stdio: ['pipe', 'pipe', 'inherit'] });
const answers = createInterface({ input: java.stdout })[Symbol.asyncIterator]();
// The harness shows the end of the log, where the program has said why it ended.
java.once('exit', () => process.exit(1));

async function ask(line: string): Promise<{ operations: number; mismatches: number }> {
  java.stdin.write(`${line}\n`);
  const [operations, mismatches] = String((await answers.next()).value)
    .split(' ')
    .map(Number);
  return { operations, mismatches };
}

async function measure({ depth, seconds, serverPids }: Job & { kind: 'closed' }): Promise<RunResult> {
  const sample = async () => ({
    ...(await ask('count')),
    atMs: performance.now(),
    own: cpuNanoseconds([java.pid ?? 0]),
    server: cpuNanoseconds(serverPids),
  });
  await ask(`start ${depth}`);
  await setTimeout(LEAD_MS);
  const before = await sample();
  await setTimeout(seconds * 1000);
  const after = await sample();
  await ask('stop');
  return {
    operations: after.operations - before.operations,
    seconds: (after.atMs - before.atMs) / 1000,
    errors: 0,
    mismatches: after.mismatches - before.mismatches,
    serverCpuNs: after.server - before.server,
    generatorCpuNs: after.own - before.own,
    latency: undefined,
  };
}

async function run(job: Job): Promise<RunResult | undefined> {
  if (job.kind === 'closed') return await measure(job);
  if (job.kind !== 'prepare') throw new Error(`the Java client does not ${job.kind}`);
  const order = randomOrder(POOL_REQUESTS, job.keyCount, job.seed);
  const file = join(directory, 'requests.txt');
  writeFileSync(file, Array.from(order, (index) => `${keyText(index)} ${valueText(index)}\n`).join(''));
  await ask(`prepare ${job.operation} ${file}`);
  return undefined;
}

serveJobs(run);
