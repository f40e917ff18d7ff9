/** The process that spreads the callers of one load over one or several clusters. */
import { setTimeout as sleep } from 'node:timers/promises';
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

const CONNECTIONS_PER_PROCESS = 16;
const FILL_DEPTH = 16;
const CLIENT_KEYS_PER_PROCESS = 5000;

/** Runs the load, and returns the number of operations. */
type Run = (depth: number, seconds: number) => Promise<number>;
type Cluster = ScaleSetup['clusters'][number];

const { load, firstKey, processes, clusters }: ScaleSetup = JSON.parse(process.env.MEMDB_BENCH_SETUP ?? '');
const connections = CONNECTIONS_PER_PROCESS * processes;

/** Each caller uses keys of all clusters, as it uses keys of all copysets in one cluster. */
async function openClients(): Promise<Run> {
  const length = CLIENT_KEYS_PER_PROCESS * processes * clusters.length;
  const keys = Array.from({ length }, (_, at) => keyText(firstKey + at));
  const calls = await Promise.all(
    clusters.map(async ({ url = '' }) => CLIENT_CALLS[load](await openLibrary('memdb', url), keys)),
  );
  const callsOfKey = keys.map((key) => calls[slotOfKey(key) % calls.length]);
  const store = (key: number): Promise<unknown> => callsOfKey[key].store(key);
  const call = (key: number): Promise<unknown> => callsOfKey[key].call(key);
  const width = connections * clusters.length;
  const atOnce = (depth: number, caller: (first: number, step: number) => Promise<void>): Promise<unknown> =>
    Promise.all(Array.from({ length: depth * width }, (_, at) => caller(at, depth * width)));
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

/** A primary of Valkey Cluster gets only the keys of its slots. */
function keysOfShard(shard: number): (index: number) => number {
  const keys: number[] = [];
  let next = firstKey;
  return (index) => {
    for (; keys.length <= index; next++)
      if (Math.floor((slotOfKey(keyText(next)) * clusters.length) / SLOTS) === shard) keys.push(next);
    return keys[index];
  };
}

async function openRedis({ url, password, redisPorts }: Cluster, shard: number): Promise<Run> {
  const isValkey = url === undefined;
  const generator = new PipelineGenerator(password, isValkey ? keysOfShard(shard) : (index) => firstKey + index);
  const { fill, keys, actions } = WORKLOADS[load];
  const common = { kind: 'load', serverPids: [], waitsForDisks: isValkey, countsLateReplies: true } as const;
  const scaled = (count = 0): number => (count * processes) / 3;
  await generator.run({ kind: 'connect', ports: redisPorts, connections });
  if (fill !== undefined)
    await generator.run({
      ...common,
      load: repeat(FRESH, ...fill.commands),
      depth: FILL_DEPTH,
      actions: scaled(fill.count),
    });
  const larger = { actions, keys: keys.order === 'fresh' ? keys : { ...keys, count: scaled(keys.count) } };
  return async (depth, seconds) => (await generator.run({ ...common, load: larger, depth, seconds }))?.operations ?? 0;
}

let runs: Run[] | undefined;

serveJobs(async (job: Job): Promise<RunResult> => {
  if (job.kind !== 'closed') throw new Error(`this generator does not ${job.kind}`);
  runs ??= await Promise.all(load in CLIENT_CALLS ? [openClients()] : clusters.map(openRedis));
  const [cpu, startMs] = [startCpuMeter(job.serverPids), performance.now()];
  const counts = await Promise.all(runs.map((run) => run(job.depth, job.seconds)));
  const [operations, seconds] = [counts.reduce((sum, count) => sum + count), (performance.now() - startMs) / 1000];
  return { operations, seconds, errors: 0, mismatches: 0, latency: undefined, ...cpu() };
});
