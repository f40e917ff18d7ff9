import { chosen } from '../choices.js';
import { attempt, type Context, profileFolder, skip } from '../context.js';
import { startPipelines } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { withMemdb } from '../peers/memdb.js';
import { startReplicatedValkey, VALKEY_INSTALL, valkeyVersion } from '../peers/redis.js';
import { spread } from '../statistics.js';
import { CLIENTS, fillWith, pipelinesTo } from './pipelines.js';
import type { Side } from './rounds.js';
import { atLeast, type Rounds, rowOfRounds, type Targets } from './row.js';
import { TARGETS } from './targets.js';
import { WORKLOAD_CHOICES, WORKLOADS, type Workload } from './workload-loads.js';

const FIRST_SECONDS = 20;
const FILL_DEPTH = 16;
/** By then the code is compiled, keys expire, and serial keys forget their operations. */
const WARM_SECONDS = 40;

interface Trial {
  readonly context: Context;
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
      const trial = { context, name, workload: WORKLOADS[name], database: 0, depth, firstSeconds, warmSeconds };
      await attempt(context, `${name}, depth ${depth}`, () => trialRows(trial));
    }
  }
}

/** One run of Valkey serves all databases. */
async function trialRows(common: Trial): Promise<void> {
  const { context, name, depth, workload } = common;
  const { otherCheckout, choices } = context.options;
  const first = `first ${common.firstSeconds} s`;
  context.progress(`${name}, depth ${depth}`);
  const valkey = valkeyVersion() === undefined ? undefined : await onValkey(common);
  if (valkey === undefined) skip(context, 'valkey-server', VALKEY_INSTALL);
  for (const database of chosen(choices, WORKLOAD_CHOICES, 'databases').map(Number)) {
    const trial = { ...common, database };
    const title = `${name}, database ${database}, depth ${depth}`;
    const ours = await onMemdb(trial, undefined);
    const compare = (peer: string, theirs: Phases, targets: Targets): void => {
      context.rows.push(
        rowOfRounds(`${title}, ${first} / ${peer}`, peer, { memdb: ours.first, peer: theirs.first }, targets),
        rowOfRounds(`${title}, later / ${peer}`, peer, withoutStalledPeer(ours.later, theirs.later), targets),
      );
    };
    const firstBesideEach = { memdb: ours.later.map(() => ours.first[0]), peer: ours.later };
    context.rows.push(rowOfRounds(`${title}, ${first} / later`, 'MemDB later', firstBesideEach, TARGETS.firstSeconds));
    if (valkey !== undefined) compare('Valkey', valkey, { target: atLeast(workload.target ?? 1) });
    if (otherCheckout !== undefined)
      await attempt(context, `${title}, on the other checkout`, async () =>
        compare('other checkout', await onMemdb(trial, otherCheckout), {}),
      );
  }
}

/** Leaves out the rounds in which the peer stayed below half of its median, since those would flatter MemDB. */
function withoutStalledPeer(memdb: readonly RunResult[], peer: readonly RunResult[]): Rounds {
  const rates = peer.map(({ operations, seconds }) => operations / seconds);
  const isKept = (_run: RunResult, at: number): boolean => rates[at] >= spread(rates).median / 2;
  return { memdb: memdb.filter(isKept), peer: peer.filter(isKept) };
}

async function onMemdb(trial: Trial, checkout: string | undefined): Promise<Phases> {
  const { context, name, database, depth } = trial;
  const profileDirectory = profileFolder(
    context,
    `${name}-${database}-${depth}${checkout === undefined ? '' : '-other'}`,
  );
  const options = { durability: 'sync', nodes: 3, checkout, hasRedis: true, profileDirectory } as const;
  return await withMemdb(context.children, options, async (memdb) =>
    phasesOf(trial, await pipelinesTo(context, memdb, database), false),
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
  for (const command of load.fill?.commands ?? []) await fillWith(side, load.fill?.count ?? 0, command, FILL_DEPTH);
  const first = [await run(firstSeconds)];
  if (warmSeconds > firstSeconds) await run(warmSeconds - firstSeconds);
  const later: RunResult[] = [];
  for (let round = 0; round < rounds; round++) later.push(await run(seconds));
  await side.generator.stop();
  return { first, later };
}
