import { chosen } from '../choices.js';
import { attempt, type Context, OTHER, type Part } from '../context.js';
import type { RunResult } from '../generators/jobs.js';
import { threeSentinels } from '../peers/application.js';
import type { MemdbPeer } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { startReplicatedValkey, valkeyVersion } from '../peers/valkey.js';
import { fillWith, onThreeNodes, pipelinesTo, pipelinesToApplication, pipelinesToValkey } from './pipelines.js';
import { inAlternation, joined, type Side } from './rounds.js';
import { atLeast, rowOfRounds } from './row.js';
import { type CountedRound, counted, Traffic } from './traffic.js';
import { WORKLOAD_CHOICES, WORKLOADS, type Workload } from './workload-loads.js';

const FIRST_SECONDS = 20;
const FILL_DEPTH = 16;
/** By then the code is compiled, keys expire, and serial keys forget their operations. */
const WARM_SECONDS = 40;
/** Two builds take turns of this length, also before the rounds. */
const TURN_SECONDS = 2;
const APPLICATION = 'application';

interface Trial {
  readonly context: Context;
  readonly traffic: Traffic;
  readonly name: string;
  readonly workload: Workload;
  readonly depth: number;
  readonly firstSeconds: number;
  readonly warmSeconds: number;
}

/** What a cluster did right after its start, and in the rounds after the warm-up. */
interface Phases {
  readonly first: readonly RunResult[];
  readonly later: readonly CountedRound[];
}

/** A store with its generator. */
interface Loaded extends Side {
  readonly peer: Peer;
}

export const workloads: Part = {
  about: 'what people use Redis for: three nodes beside an equally durable Valkey',
  choices: WORKLOAD_CHOICES,
  takesOther: true,
  measure: workloadRows,
};

/**
 * What people use Redis for, on three nodes with default settings beside a Valkey that is as durable. Valkey runs by itself,
 * since a cluster that rested would do its background work in Valkey's time. Two builds of MemDB alternate, and so share that cost.
 */
async function workloadRows(context: Context): Promise<void> {
  const { choices, warmSeconds = WARM_SECONDS } = context.options;
  const firstSeconds = Math.min(FIRST_SECONDS, warmSeconds);
  context.notes.push(
    `workloads: rates count commands, latency is that of a pipeline; Valkey runs before MemDB, "later" is after ${warmSeconds} s`,
  );
  const traffic = new Traffic();
  for (const name of chosen(choices, WORKLOAD_CHOICES, 'loads')) {
    for (const depth of chosen(choices, WORKLOAD_CHOICES, 'depths').map(Number)) {
      const trial = {
        context,
        traffic,
        name,
        workload: WORKLOADS[name],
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
  for (const database of chosen(choices, WORKLOAD_CHOICES, 'databases')) {
    const title = `${name}, ${database === APPLICATION ? 'in an application' : `database ${database}`}, depth ${depth}`;
    const [ours, other] = await onMemdb(common, database, [undefined, ...(otherCheckout ? [otherCheckout] : [])]);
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
    const targets: Record<string, number | undefined> = {
      0: workload.target ?? 1,
      [APPLICATION]: workload.applicationTarget,
    };
    if (valkey !== undefined) compare('Valkey', valkey, targets[database]);
    if (other !== undefined) compare(OTHER, other);
  }
}

/** Starts a cluster of each checkout beside those that are `started`, and measures them all. */
async function onMemdb(
  trial: Trial,
  database: string,
  checkouts: readonly (string | undefined)[],
  started: readonly Loaded[] = [],
): Promise<Phases[]> {
  if (started.length === checkouts.length) return await phasesOf(trial, started, false);
  const { context, name, depth } = trial;
  const checkout = checkouts[started.length];
  const { ports, setUp } = await threeSentinels();
  const use = async (peer: MemdbPeer): Promise<Phases[]> => {
    const side = await (database === APPLICATION
      ? pipelinesToApplication(context, peer, ports[0], checkout)
      : pipelinesTo(context, peer, Number(database)));
    return await onMemdb(trial, database, checkouts, [...started, { ...side, peer }]);
  };
  return await onThreeNodes(context, `${name}-${database}-${depth}`, checkout, use, { setUp });
}

async function onValkey(trial: Trial): Promise<Phases> {
  const peer = await startReplicatedValkey(trial.context.children);
  const [phases] = await phasesOf(trial, [{ ...(await pipelinesToValkey(trial.context, peer)), peer }], true);
  await peer.stop();
  return phases;
}

async function phasesOf(trial: Trial, sides: readonly Loaded[], waitsForDisks: boolean): Promise<Phases[]> {
  const { workload: load, depth, firstSeconds, warmSeconds } = trial;
  const { rounds, seconds } = trial.context.options;
  const run = ({ generator, pids }: Side, seconds: number): Promise<RunResult> =>
    generator.measure({ kind: 'load', load, depth, seconds, waitsForDisks, serverPids: pids });
  const inTurns = (all: number): Promise<RunResult[][]> => {
    const turns = sides.length === 1 ? 1 : Math.ceil(all / TURN_SECONDS);
    return inAlternation(turns, sides, (side) => run(side, all / turns));
  };
  for (const side of sides)
    for (const command of load.fill?.commands ?? []) await fillWith(side, load.fill?.count ?? 0, command, FILL_DEPTH);
  const first = await inTurns(firstSeconds);
  if (warmSeconds > firstSeconds) await inTurns(warmSeconds - firstSeconds);
  const later = await inAlternation(rounds, sides, (side) => counted(side.peer, () => run(side, seconds)));
  for (const { generator } of sides) await generator.stop();
  return first.map((turns, at) => ({ first: turns.length === 1 ? turns : [joined(turns)], later: later[at] }));
}
