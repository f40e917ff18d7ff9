/** The process with the callers of one copyset. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@memdb/client';
import { copysetsOf, counterHash, keyHash, partitionOfHash, viewOf } from '@memdb/protocol';
import slotOfKey from 'cluster-key-slot';
import { WORKLOADS } from '../rows/workload-loads.js';
import { startCpuMeter } from '../usage.js';
import { CLIENT_CALLS } from './client-calls.js';
import { openLibrary } from './client-libraries.js';
import type { Job, RunResult, ScaleSetup } from './jobs.js';
import { keyText, SLOTS } from './key-space.js';
import { FRESH, repeat } from './load.js';
import { PipelineGenerator } from './pipeline-generator.js';
import { serveJobs } from './serve-jobs.js';

const CONNECTIONS = 48;
const FILL_DEPTH = 16;
const CLIENT_KEYS = 15_000;

/** Runs the load, and returns the number of operations. */
type Run = (depth: number, seconds: number) => Promise<number>;

const { load, firstKey, url, password, redisPorts, share }: ScaleSetup = JSON.parse(
  process.env.MEMDB_BENCH_SETUP ?? '',
);

/** Gives the number of the first, second, … key that is this generator's. */
function keysWhere(isOwn: (key: string) => boolean): (index: number) => number {
  const keys: number[] = [];
  let next = firstKey;
  return (index) => {
    for (; keys.length <= index; next++) if (isOwn(keyText(next))) keys.push(next);
    return keys[index];
  };
}

async function keysOfCopyset(url: string): Promise<(index: number) => number> {
  if (share === undefined) return (index) => firstKey + index;
  const db = await connect(url);
  const topology = await db.admin.topology();
  await db.close();
  const { hashSeed, owners, partitions, replicas } = topology;
  const copysets = copysetsOf(topology);
  if (copysets.length !== share.of) throw new Error(`the cluster has ${copysets.length} copysets, not ${share.of}`);
  return keysWhere((key) => {
    const bytes = Buffer.from(key);
    const hash = (load === 'add' ? counterHash : keyHash)(bytes, viewOf(bytes), 0, bytes.length, hashSeed);
    return copysets[share.index].includes(owners[partitionOfHash(hash, partitions) * replicas]);
  });
}

async function openClient(url: string): Promise<Run> {
  const keyAt = await keysOfCopyset(url);
  const keys = Array.from({ length: CLIENT_KEYS }, (_, at) => keyText(keyAt(at)));
  const { store, call } = CLIENT_CALLS[load](await openLibrary('memdb', url), keys);
  const atOnce = (depth: number, caller: (first: number, step: number) => Promise<void>): Promise<unknown> =>
    Promise.all(Array.from({ length: depth * CONNECTIONS }, (_, at) => caller(at, depth * CONNECTIONS)));
  await atOnce(FILL_DEPTH, async (first, step) => {
    for (let key = first; key < keys.length; key += step) await store(key);
  });
  return async (depth, seconds) => {
    let [isOn, operations] = [true, 0];
    // Each caller has keys of its own, so that no `cas` fails.
    const callers = atOnce(depth, async (first, step) => {
      for (; isOn; operations++) await call(first + step * Math.floor(Math.random() * Math.floor(keys.length / step)));
    });
    await Promise.race([callers, sleep(1000 * seconds)]);
    isOn = false;
    await callers;
    return operations;
  };
}

async function openRedis(): Promise<Run> {
  const isValkey = url === undefined;
  const keyAt =
    isValkey && share !== undefined
      ? keysWhere((key) => Math.floor((slotOfKey(key) * share.of) / SLOTS) === share.index)
      : (index: number): number => firstKey + index;
  const generator = new PipelineGenerator(password, keyAt);
  const { fill, keys, actions } = WORKLOADS[load];
  const common = { kind: 'load', serverPids: [], waitsForDisks: isValkey, countsLateReplies: true } as const;
  await generator.run({ kind: 'connect', ports: redisPorts, connections: CONNECTIONS });
  if (fill !== undefined)
    await generator.run({ ...common, load: repeat(FRESH, ...fill.commands), depth: FILL_DEPTH, actions: fill.count });
  return async (depth, seconds) =>
    (await generator.run({ ...common, load: { keys, actions }, depth, seconds }))?.operations ?? 0;
}

let run: Run | undefined;

serveJobs(async (job: Job): Promise<RunResult> => {
  if (job.kind !== 'closed') throw new Error(`this generator does not ${job.kind}`);
  run ??= await (load in CLIENT_CALLS ? openClient(url ?? '') : openRedis());
  const [cpu, startMs] = [startCpuMeter(job.serverPids), performance.now()];
  const operations = await run(job.depth, job.seconds);
  const seconds = (performance.now() - startMs) / 1000;
  return { operations, seconds, errors: 0, mismatches: 0, latency: undefined, ...cpu() };
});
