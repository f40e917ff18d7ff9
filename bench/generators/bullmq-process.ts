/**
 * The process that works on one BullMQ queue, with a worker for each connection. Each job adds its successor, so the queue keeps
 * its length, and one operation is one job added and one done. It speaks the generator's jobs.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { startCpuMeter } from '../usage.js';
import type { Job, QueueSetup, RunResult } from './jobs.js';
import { serveJobs } from './serve-jobs.js';
import { waitForDisks } from './wait-for-disks.js';

const QUEUE = 'bench';
const DATA = { to: 'ada@example.com', template: 'welcome', attempt: 1 };
const LEAD_MS = 200;

let queues: Queue[] = [];
let clients: Redis[] = [];
let workers: Worker[] = [];
let operations = 0;
let errors = 0;
/** Between two measurements the active jobs wait for this, and leave the machine to the other side. */
let gate = Promise.resolve();

function countError(error: Error): void {
  if (errors++ === 0) console.error(error);
}

function connect(ports: readonly number[], connections: number): void {
  const {
    masterName: name,
    username,
    password,
    waitsForDisks,
  }: QueueSetup = JSON.parse(process.env.MEMDB_BENCH_SETUP ?? '');
  const sentinels = ports.map((port) => ({ host: '127.0.0.1', port }));
  const place =
    name === undefined ? sentinels[0] : { name, sentinels, sentinelUsername: username, sentinelPassword: password };
  clients = Array.from(
    { length: connections },
    () => new Redis({ ...place, username, password, maxRetriesPerRequest: null }),
  );
  if (waitsForDisks) clients.forEach(waitForDisks);
  const defaultJobOptions = { removeOnComplete: true };
  queues = clients.map((connection) => new Queue(QUEUE, { connection, defaultJobOptions }).on('error', countError));
}

function startWorker(at: number, concurrency: number): Worker {
  const work = async (): Promise<void> => {
    await gate;
    await queues[at].add('mail', DATA);
  };
  return new Worker(QUEUE, work, { connection: clients[at], concurrency })
    .on('completed', () => operations++)
    .on('failed', (_job, error) => countError(error))
    .on('error', countError);
}

let openGate = (): void => undefined;

async function measure({ depth, seconds, serverPids }: Job & { kind: 'closed' }): Promise<RunResult> {
  if (workers.length === 0) workers = clients.map((_, at) => startWorker(at, depth));
  openGate();
  await sleep(LEAD_MS);
  const cpu = startCpuMeter(serverPids);
  const before = { atMs: performance.now(), operations };
  await sleep(seconds * 1000);
  const result: RunResult = {
    operations: operations - before.operations,
    seconds: (performance.now() - before.atMs) / 1000,
    errors,
    mismatches: 0,
    ...cpu(),
    latency: undefined,
  };
  gate = new Promise((resolve) => {
    openGate = resolve;
  });
  await untilIdle();
  return result;
}

async function untilIdle(): Promise<void> {
  for (let seen = -1; seen !== operations; await sleep(LEAD_MS)) seen = operations;
}

async function run(job: Job): Promise<RunResult | undefined> {
  if (job.kind === 'closed') return await measure(job);
  if (job.kind === 'connect') connect(job.ports, job.connections);
  else if (job.kind === 'fill') for (let added = 0; added < job.count; added++) await queues[0].add('mail', DATA);
  else throw new Error(`BullMQ does not ${job.kind}`);
  return undefined;
}

serveJobs(run);
