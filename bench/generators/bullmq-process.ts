/**
 * The process that works on one BullMQ queue, with a worker for each connection. Each job adds its successor, so the queue keeps
 * its length, and one operation is one job added and one done. It speaks the generator's jobs.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { cpuNanoseconds } from '../cpu-time.js';
import type { Job, RunResult } from './jobs.js';
import { serveJobs } from './serve-jobs.js';

const QUEUE = 'bench';
const DATA = { to: 'ada@example.com', template: 'welcome', attempt: 1 };
const LEAD_MS = 200;
const FILL_BATCH = 200;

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
  const { MEMDB_BENCH_PASSWORD: password, MEMDB_BENCH_DATABASE: db } = process.env;
  clients = Array.from({ length: connections }, (_, at) => {
    const port = ports[at % ports.length];
    return new Redis({ host: '127.0.0.1', port, password, db: Number(db), maxRetriesPerRequest: null });
  });
  const defaultJobOptions = { removeOnComplete: true };
  queues = clients.map((connection) => new Queue(QUEUE, { connection, defaultJobOptions }).on('error', countError));
}

/** Adds one job through BullMQ and copies its hash, which is several times faster than a script for each job. */
async function fill(count: number): Promise<void> {
  const [[queue], [redis]] = [queues, clients];
  const waitingBefore = await queue.getWaitingCount();
  const { id = '' } = await queue.add('mail', DATA);
  const fields = await redis.hgetall(queue.toKey(id));
  for (let left = count - 1; left > 0; left -= FILL_BATCH) {
    const size = Math.min(left, FILL_BATCH);
    const last = await redis.incrby(queue.toKey('id'), size);
    const ids = Array.from({ length: size }, (_, at) => String(last - size + 1 + at));
    const batch = redis.multi();
    for (const copy of ids) batch.hset(queue.toKey(copy), fields);
    const replies = await batch.lpush(queue.toKey('wait'), ...ids).exec();
    for (const [error] of replies ?? []) if (error !== null) throw error;
  }
  const added = (await queue.getWaitingCount()) - waitingBefore;
  if (added !== count) throw new Error(`BullMQ sees ${added} of the ${count} jobs that were added`);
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
  const cpu = { own: cpuNanoseconds([process.pid]), server: cpuNanoseconds(serverPids) };
  const before = { atMs: performance.now(), operations };
  await sleep(seconds * 1000);
  const result: RunResult = {
    operations: operations - before.operations,
    seconds: (performance.now() - before.atMs) / 1000,
    errors,
    mismatches: 0,
    serverCpuNs: cpuNanoseconds(serverPids) - cpu.server,
    generatorCpuNs: cpuNanoseconds([process.pid]) - cpu.own,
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
  else if (job.kind === 'fill') await fill(job.count);
  else throw new Error(`BullMQ does not ${job.kind}`);
  return undefined;
}

serveJobs(run);
