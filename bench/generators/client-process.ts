/**
 * The process that calls a client library through its public interface, `client-process.js LIBRARY`: `depth` callers,
 * each of which awaits its answer before it asks again. It speaks the generator's jobs.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { startCpuMeter } from '../usage.js';
import type { Job, RunResult } from './jobs.js';
import { keyText, randomOrder, valueText } from './key-space.js';
import type { Operation } from './request-pool.js';
import { serveJobs } from './serve-jobs.js';
import { skewedOrder } from './skewed-keys.js';

const POOL_REQUESTS = 131_072;
const LEAD_MS = 100;
/** Every so many-th value is compared in full. */
const COMPARED = 64;

interface Library {
  get(key: string): Promise<string | null | undefined>;
  set(key: string, value: string | Buffer): Promise<unknown>;
}

/** Loads only the library that is measured. */
async function open(name: string | undefined, url: string): Promise<Library> {
  if (name === 'memdb') return await (await import('@memdb/client')).connect(url);
  if (name !== 'ioredis') throw new Error(`no such library: ${name}`);
  const { Redis } = await import('ioredis');
  const redis = new Redis(url, { enableAutoPipelining: true });
  await redis.ping();
  return { get: (key) => redis.get(key), set: (key, value) => redis.set(key, value) };
}

const library = await open(process.argv[2], process.env.MEMDB_BENCH_URL ?? '');
let operation: Operation = 'get';
let keys: string[] = [];
let values: (string | Buffer)[] = [];
let cursor = 0;
let operations = 0;
let mismatches = 0;
let running = false;
let orderOf = randomOrder;
let valueFor: (index: number) => string | Buffer = valueText;

function prepare(next: Operation, keyCount: number, seed: number): void {
  const order = orderOf(POOL_REQUESTS, keyCount, seed);
  operation = next;
  keys = Array.from(order, keyText);
  values = Array.from(order, valueFor);
  cursor = 0;
}

/** Each value is made once, however often its key is drawn. */
function skew(valueBytes: number): void {
  const made: Buffer[] = [];
  orderOf = skewedOrder;
  valueFor = (index) => (made[index] ??= Buffer.alloc(valueBytes, valueText(index), 'latin1'));
}

async function fill(first: number, count: number, depth: number): Promise<void> {
  let next = first;
  const storer = async (): Promise<void> => {
    while (next < first + count) {
      const index = next++;
      await library.set(keyText(index), valueFor(index));
    }
  };
  await Promise.all(Array.from({ length: depth }, () => storer()));
}

async function caller(): Promise<void> {
  while (running) {
    const at = cursor++ % POOL_REQUESTS;
    if (operation === 'set') await library.set(keys[at], values[at]);
    else {
      const value = await library.get(keys[at]);
      if (value?.length !== values[at].length || (at % COMPARED === 0 && value !== values[at])) mismatches++;
    }
    operations++;
  }
}

async function measure(job: Job & { kind: 'closed' }): Promise<RunResult> {
  running = true;
  const callers = Promise.all(Array.from({ length: job.depth }, () => caller()));
  // A caller that fails ends the job at once.
  await Promise.race([callers, sleep(LEAD_MS)]);
  const cpu = startCpuMeter(job.serverPids);
  const before = { atMs: performance.now(), operations, mismatches };
  await Promise.race([callers, sleep(job.seconds * 1000)]);
  const result: RunResult = {
    operations: operations - before.operations,
    seconds: (performance.now() - before.atMs) / 1000,
    errors: 0,
    mismatches: mismatches - before.mismatches,
    ...cpu(),
    latency: undefined,
  };
  running = false;
  await callers;
  return result;
}

async function run(job: Job): Promise<RunResult | undefined> {
  if (job.kind === 'closed') return await measure(job);
  if (job.kind === 'fill') await fill(job.first, job.count, job.depth);
  else if (job.kind === 'prepare') prepare(job.operation, job.keyCount, job.seed);
  else if (job.kind === 'skew') skew(job.valueBytes);
  else throw new Error(`a client library does not ${job.kind}`);
  return undefined;
}

serveJobs(run);
