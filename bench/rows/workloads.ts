import { chosen } from '../choices.js';
import { attempt, type Context, profileFolder, skip } from '../context.js';
import { startPipelines } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { withMemdb } from '../peers/memdb.js';
import { startReplicatedValkey, VALKEY_INSTALL, valkeyVersion } from '../peers/redis.js';
import { CLIENTS, fillWith, pipelinesTo } from './pipelines.js';
import type { Side } from './rounds.js';
import { rowOfRounds, type Targets } from './row.js';
import { TARGETS } from './targets.js';
import { WORKLOAD_CHOICES, WORKLOADS, type Workload } from './workload-loads.js';

const FIRST_SECONDS = 20;
/** By then the code is compiled, keys expire, and serial keys forget their operations. */
const WARM_SECONDS = 40;

interface Trial {
  readonly context: Context;
  readonly name: string;
  readonly workload: Workload;
  readonly depth: number;
  readonly firstSeconds: number;
  readonly warmSeconds: number;
}

/** What a cluster did right after its start, and in the rounds after the warm-up. */
interface Phases {
  readonly first: readonly RunResult[];
  readonly later: readonly RunResult[];
}

/**
 * What people use Redis for, on three nodes with default settings beside a Valkey that is as durable. The clusters run one after the
 * other and not in alternation: one that rested would do its background work in the time of the other.
 */
export async function workloadRows(context: Context): Promise<void> {
  const { choices, warmSeconds = WARM_SECONDS } = context.options;
  const firstSeconds = Math.min(FIRST_SECONDS, warmSeconds);
  context.notes.push(
    `workloads: rates count commands, latency is that of a pipeline; the clusters run one after the other, "later" is after ${warmSeconds} s`,
  );
  for (const name of chosen(choices, WORKLOAD_CHOICES, 'loads')) {
    for (const depth of chosen(choices, WORKLOAD_CHOICES, 'depths').map(Number)) {
      const trial = { context, name, workload: WORKLOADS[name], depth, firstSeconds, warmSeconds };
      const title = `${name}, depth ${depth}`;
      await attempt(context, title, () => trialRows(trial, title));
    }
  }
}

async function trialRows(trial: Trial, title: string): Promise<void> {
  const { context } = trial;
  const { otherCheckout } = context.options;
  const first = `first ${trial.firstSeconds} s`;
  context.progress(title);
  const ours = await onMemdb(trial, undefined);
  const compare = (peer: string, measure: () => Promise<Phases>, targets: Targets): Promise<void> =>
    attempt(context, `${title}, on ${peer}`, async () => {
      const theirs = await measure();
      context.rows.push(
        rowOfRounds(`${title}, ${first} / ${peer}`, peer, { memdb: ours.first, peer: theirs.first }, targets),
        rowOfRounds(`${title}, later / ${peer}`, peer, { memdb: ours.later, peer: theirs.later }, targets),
      );
    });
  const firstBesideEach = { memdb: ours.later.map(() => ours.first[0]), peer: ours.later };
  context.rows.push(rowOfRounds(`${title}, ${first} / later`, 'MemDB later', firstBesideEach, TARGETS.firstSeconds));
  if (valkeyVersion() === undefined) skip(context, 'valkey-server', VALKEY_INSTALL);
  else await compare('Valkey', () => onValkey(trial), TARGETS.workload);
  if (otherCheckout !== undefined) await compare('other checkout', () => onMemdb(trial, otherCheckout), {});
}

async function onMemdb(trial: Trial, checkout: string | undefined): Promise<Phases> {
  const { context, name, depth } = trial;
  const profileDirectory = profileFolder(context, `${name}-${depth}${checkout === undefined ? '' : '-other'}`);
  const options = { durability: 'sync', nodes: 3, checkout, hasRedis: true, profileDirectory } as const;
  return await withMemdb(context.children, options, async (memdb) =>
    phasesOf(trial, await pipelinesTo(context, memdb), false),
  );
}

async function onValkey(trial: Trial): Promise<Phases> {
  const { children } = trial.context;
  const valkey = await startReplicatedValkey(children);
  const generator = startPipelines(children, undefined);
  await generator.connect(valkey.ports, CLIENTS);
  const phases = await phasesOf(trial, { generator, pids: valkey.pids }, true);
  await valkey.stop();
  return phases;
}

async function phasesOf(trial: Trial, side: Side, waitsForDisks: boolean): Promise<Phases> {
  const { workload: load, depth, firstSeconds, warmSeconds } = trial;
  const { rounds, seconds } = trial.context.options;
  const run = (seconds: number): Promise<RunResult> =>
    side.generator.measure({ kind: 'load', load, depth, seconds, waitsForDisks, serverPids: side.pids });
  if (load.fill !== undefined) await fillWith(side, load.fill.count, load.fill.command, depth);
  const first = [await run(firstSeconds)];
  if (warmSeconds > firstSeconds) await run(warmSeconds - firstSeconds);
  const later: RunResult[] = [];
  for (let round = 0; round < rounds; round++) later.push(await run(seconds));
  await side.generator.stop();
  return { first, later };
}
