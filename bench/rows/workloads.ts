import { chosen } from '../choices.js';
import { attempt, type Context, OTHER, type Part } from '../context.js';
import type { RunResult } from '../generators/jobs.js';
import type { Peer } from '../peers/peer.js';
import { startReplicatedValkey, valkeyVersion } from '../peers/valkey.js';
import { fillWith, onThreeNodes, pipelinesTo, pipelinesToValkey } from './pipelines.js';
import { inRounds, type Side } from './rounds.js';
import { atLeast, rowOfRounds } from './row.js';
import { type CountedRound, counted, Traffic } from './traffic.js';
import { WORKLOAD_CHOICES, WORKLOADS, type Workload } from './workload-loads.js';

const FIRST_SECONDS = 20;
const FILL_DEPTH = 16;
/** By then the code is compiled, keys expire, and serial keys forget their operations. */
const WARM_SECONDS = 40;

interface Trial {
  readonly context: Context;
  readonly traffic: Traffic;
  readonly name: string;
  readonly workload: Workload;
  readonly database: number;
  readonly depth: number;
  readonly firstSeconds: number;
  readonly warmSeconds: number;
}

/** What a cluster did right after its start, and in the rounds after the warm-up. */
interface Phases {
  readonly first: readonly RunResult[];
  readonly later: readonly CountedRound[];
}

export const workloads: Part = {
  about: 'what people use Redis for: three nodes beside an equally durable Valkey',
  choices: WORKLOAD_CHOICES,
  takesOther: true,
  measure: workloadRows,
};

/**
 * What people use Redis for, on three nodes with default settings beside a Valkey that is as durable. The clusters run one after the
 * other and not in alternation: one that rested would do its background work in the time of the other.
 */
async function workloadRows(context: Context): Promise<void> {
  const { choices, warmSeconds = WARM_SECONDS } = context.options;
  const firstSeconds = Math.min(FIRST_SECONDS, warmSeconds);
  context.notes.push(
    `workloads: rates count commands, latency is that of a pipeline; the clusters run one after the other, "later" is after ${warmSeconds} s`,
  );
  if (context.options.hasOneEntry) context.notes.push('workloads: all connections go to one node');
  const traffic = new Traffic();
  for (const name of chosen(choices, WORKLOAD_CHOICES, 'loads')) {
    for (const depth of chosen(choices, WORKLOAD_CHOICES, 'depths').map(Number)) {
      const trial = {
        context,
        traffic,
        name,
        workload: WORKLOADS[name],
        database: 0,
        depth,
        firstSeconds,
        warmSeconds,
      };
      await attempt(context, `${name}, depth ${depth}`, () => trialRows(trial));
    }
  }
  context.notes.push(...traffic.notes);
}

/** One run of Valkey serves all databases. */
async function trialRows(common: Trial): Promise<void> {
  const { context, name, depth, workload } = common;
  const { otherCheckout, choices } = context.options;
  const first = `first ${common.firstSeconds} s`;
  context.progress(`${name}, depth ${depth}`);
  const valkey = valkeyVersion() === undefined ? undefined : await onValkey(common);
  if (valkey === undefined) context.notes.push(`${name}, depth ${depth}: valkey-server is not on the PATH`);
  for (const database of chosen(choices, WORKLOAD_CHOICES, 'databases').map(Number)) {
    const trial = { ...common, database };
    const title = `${name}, database ${database}, depth ${depth}`;
    const ours = await onMemdb(trial, undefined);
    common.traffic.add(title, 'MemDB', ours.later);
    const compare = (peer: string, theirs: Phases, least?: number): void => {
      common.traffic.add(title, peer, theirs.later);
      context.rows.push(
        rowOfRounds(`${title}, ${first} / ${peer}`, peer, { memdb: ours.first, peer: theirs.first }),
        rowOfRounds(
          `${title}, later / ${peer}`,
          peer,
          { memdb: ours.later, peer: theirs.later },
          least === undefined ? undefined : atLeast(least),
        ),
      );
    };
    const firstBesideEach = { memdb: ours.later.map(() => ours.first[0]), peer: ours.later };
    context.rows.push(rowOfRounds(`${title}, ${first} / later`, 'MemDB later', firstBesideEach, atLeast(0.8)));
    if (valkey !== undefined)
      compare('Valkey', valkey, database === 0 ? (workload.target ?? 1) : workload.atomicTarget);
    if (otherCheckout !== undefined)
      await attempt(context, `${title}, on the other checkout`, async () =>
        compare(OTHER, await onMemdb(trial, otherCheckout)),
      );
  }
}

async function onMemdb(trial: Trial, checkout: string | undefined): Promise<Phases> {
  const { context, name, database, depth } = trial;
  return await onThreeNodes(context, `${name}-${database}-${depth}`, checkout, async (memdb) => {
    const redisPorts = context.options.hasOneEntry ? memdb.redisPorts.slice(0, 1) : memdb.redisPorts;
    return await phasesOf(trial, memdb, await pipelinesTo(context, { ...memdb, redisPorts }, database), false);
  });
}

async function onValkey(trial: Trial): Promise<Phases> {
  const { children } = trial.context;
  const valkey = await startReplicatedValkey(children);
  const phases = await phasesOf(trial, valkey, await pipelinesToValkey(trial.context, valkey), true);
  await valkey.stop();
  return phases;
}

async function phasesOf(trial: Trial, peer: Peer, side: Side, waitsForDisks: boolean): Promise<Phases> {
  const { workload: load, depth, firstSeconds, warmSeconds } = trial;
  const run = (seconds: number): Promise<RunResult> =>
    side.generator.measure({ kind: 'load', load, depth, seconds, waitsForDisks, serverPids: side.pids });
  for (const command of load.fill?.commands ?? []) await fillWith(side, load.fill?.count ?? 0, command, FILL_DEPTH);
  const first = [await run(firstSeconds)];
  if (warmSeconds > firstSeconds) await run(warmSeconds - firstSeconds);
  const later = await inRounds(trial.context, (seconds) => counted(peer, () => run(seconds)));
  await side.generator.stop();
  return { first, later };
}
