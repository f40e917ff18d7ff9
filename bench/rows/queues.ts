import { chosen } from '../choices.js';
import { attempt, type Context, profileFolder, skip } from '../context.js';
import { type GeneratorHandle, startBullMq } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { type MemdbPeer, withMemdb } from '../peers/memdb.js';
import { startValkey, VALKEY_INSTALL, valkeyVersion } from '../peers/redis.js';
import { MILLION } from './collection-loads.js';
import { QUEUE_CHOICES } from './queue-loads.js';
import { sentinelNotes } from './queue-sentinel.js';
import { ResourceSampler } from './resource-sampler.js';
import { closedRounds, type Side } from './rounds.js';
import { rowOfRounds } from './row.js';
import { TARGETS } from './targets.js';

const ATOMIC_DATABASE = 16;
const WORKERS = 3;
/** The jobs that each worker does at once. */
const CONCURRENCY = 32;
const WARM_SECONDS = 20;

/** BullMQ in an atomic database of three nodes with default settings. One operation is one job added and one done. */
export async function queueRows(context: Context): Promise<void> {
  const parts = { rate: rateRows, backlog: backlogRows, steady: steadyRows, sentinel: sentinelNotes };
  for (const name of chosen(context.options.choices, QUEUE_CHOICES, 'loads')) {
    context.progress(`queues: ${name}`);
    await attempt(context, `queues: ${name}`, () => parts[name as keyof typeof parts](context));
  }
}

/** Gives the queue one job for each place of its workers. */
async function withJobs(generator: GeneratorHandle, ports: readonly number[], pids: readonly number[]): Promise<Side> {
  await generator.connect(ports, WORKERS);
  await addJobs(generator, WORKERS * CONCURRENCY);
  return { generator, pids };
}

async function addJobs(generator: GeneratorHandle, count: number): Promise<void> {
  await generator.ask({ kind: 'fill', first: 0, count, depth: 1 });
}

function work({ generator, pids }: Side, seconds: number): Promise<RunResult> {
  return generator.measure({ kind: 'closed', depth: CONCURRENCY, seconds, serverPids: pids });
}

function onThreeNodes(
  context: Context,
  name: string,
  use: (side: Side, memdb: MemdbPeer) => Promise<void>,
): Promise<void> {
  const options = { durability: 'sync', nodes: 3, profileDirectory: profileFolder(context, `queues-${name}`) } as const;
  return withMemdb(context.children, options, async (memdb) => {
    const generator = startBullMq(context.children, ATOMIC_DATABASE, memdb.credentials);
    await use(await withJobs(generator, memdb.redisPorts, memdb.pids), memdb);
    await generator.stop();
  });
}

async function rateRows(context: Context): Promise<void> {
  if (valkeyVersion() === undefined) return skip(context, 'valkey-server', VALKEY_INSTALL);
  const { warmSeconds = WARM_SECONDS } = context.options;
  await onThreeNodes(context, 'rate', async (ours) => {
    const valkey = await startValkey(context.children, 'always');
    const theirs = await withJobs(startBullMq(context.children, 0), valkey.ports, valkey.pids);
    const rounds = await closedRounds(context, ours, theirs, CONCURRENCY, CONCURRENCY, warmSeconds);
    await theirs.generator.stop();
    await valkey.stop();
    context.rows.push(rowOfRounds('BullMQ jobs, added and done', 'Valkey', rounds, TARGETS.jobs));
  });
}

async function backlogRows(context: Context): Promise<void> {
  const { rounds, seconds, warmSeconds = WARM_SECONDS } = context.options;
  await onThreeNodes(context, 'backlog', async (side) => {
    const measure = async (): Promise<RunResult[]> => {
      await work(side, warmSeconds);
      const results: RunResult[] = [];
      while (results.length < rounds) results.push(await work(side, seconds));
      return results;
    };
    const without = await measure();
    context.progress('queues: adding a million jobs');
    await addJobs(side.generator, MILLION);
    const both = { memdb: await measure(), peer: without };
    context.rows.push(rowOfRounds('BullMQ jobs behind a million others', 'no backlog', both, TARGETS.jobsWithBacklog));
  });
}

async function steadyRows(context: Context): Promise<void> {
  const sampler = new ResourceSampler(context, 'steady BullMQ jobs', 'jobs done');
  try {
    await onThreeNodes(context, 'steady', (side, memdb) =>
      sampler.underLoad(memdb, async (seconds) => (await work(side, seconds)).operations),
    );
  } finally {
    sampler.noteSamples();
  }
}
