import { GENERATOR_CORE } from '../children.js';
import { chosen } from '../choices.js';
import { attempt, type Context, profileFolder } from '../context.js';
import { cpuNanoseconds } from '../cpu-time.js';
import { startGenerator } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { FRESH, type Keys, repeat } from '../generators/load.js';
import { type MemdbPeer, withMemdb } from '../peers/memdb.js';
import { CLIENTS, fillWith, pipelinesTo } from './pipelines.js';
import { SEED, type Side } from './rounds.js';
import { type Rounds, rowOfCpu, type Targets } from './row.js';
import { serialBytesRows } from './serial-bytes.js';
import { plainSet, SERIAL_CHOICES, SERIAL_LOADS, type SerialLoad } from './serial-loads.js';
import { TARGETS } from './targets.js';

interface SetUp {
  readonly title: string;
  readonly nodes: 1 | 3;
  readonly durability: 'none' | 'sync';
  /** Many times the requests in flight, so that few operations share a round. */
  readonly knownKeys: number;
  readonly warmSeconds: number;
  readonly targets: Targets;
}

const ONE_NODE: SetUp = {
  title: '1 node in memory',
  nodes: 1,
  durability: 'none',
  knownKeys: 100_000,
  warmSeconds: 5,
  targets: TARGETS.serialOneNode,
};
const THREE_NODES: SetUp = {
  title: '3 nodes with disks',
  nodes: 3,
  durability: 'sync',
  knownKeys: 20_000,
  warmSeconds: 20,
  targets: TARGETS.serialThreeNodes,
};
/** More than the keys of one round. */
const FRESH_KEYS_APART = 1e8;

interface Trial {
  readonly context: Context;
  readonly setUp: SetUp;
  /** Undefined for `cas`, which is no Redis command. */
  readonly load: SerialLoad | undefined;
  readonly isFresh: boolean;
  readonly depth: number;
}

/** A side that is ready for its rounds. */
interface Contender extends Side {
  run(seconds: number): Promise<RunResult>;
}

/** The CPU time of serial operations over that of a plain SET of the same size, and what a serial key takes. */
export async function serialRows(context: Context): Promise<void> {
  const { choices } = context.options;
  const names = chosen(choices, SERIAL_CHOICES, 'loads');
  for (const depth of chosen(choices, SERIAL_CHOICES, 'depths').map(Number)) {
    const setUp = depth === 64 ? ONE_NODE : THREE_NODES;
    for (const name of names.filter((name) => name !== 'bytes')) {
      for (const keys of chosen(choices, SERIAL_CHOICES, 'keys')) {
        const load: SerialLoad | undefined = SERIAL_LOADS[name];
        const title = `${load?.title ?? name}, ${keys} keys, ${setUp.title}, depth ${depth}`;
        const trial = { context, setUp, load, isFresh: keys === 'fresh', depth };
        await attempt(context, title, async () => {
          context.progress(title);
          const rounds = await trialRounds(trial, `${name}-${keys}-${depth}`);
          context.rows.push(rowOfCpu(title, 'plain SET', rounds, load?.targets ?? setUp.targets));
        });
      }
    }
  }
  const isNarrowed = choices.depths !== undefined || choices.keys !== undefined;
  if (choices.loads?.includes('bytes') ?? !isNarrowed) await serialBytesRows(context);
}

/** The plain SETs have servers of their own, so that they pay for nothing that serial operations left to do. */
async function trialRounds(trial: Trial, folder: string): Promise<Rounds> {
  const { context, setUp, load } = trial;
  const on = (isSerial: boolean, use: (contender: Contender) => Promise<Rounds>): Promise<Rounds> => {
    const profileDirectory = profileFolder(context, isSerial ? folder : `${folder}-plain`);
    const options = { durability: setUp.durability, nodes: setUp.nodes, profileDirectory };
    return withMemdb(context.children, options, async (memdb) => {
      const contender = await (load === undefined
        ? nativeContender(trial, memdb, isSerial)
        : redisContender(trial, load, memdb, isSerial));
      await contender.run(context.options.warmSeconds ?? setUp.warmSeconds);
      const rounds = await use(contender);
      await contender.generator.stop();
      return rounds;
    });
  };
  return await on(false, (plain) => on(true, (serial) => alternate(context, serial, plain)));
}

/** A side also pays for the CPU time that it uses during the next round of the other: that is work which it put off. */
async function alternate({ options }: Context, serial: Contender, plain: Contender): Promise<Rounds> {
  const turn = async (active: Contender, resting: Contender): Promise<[RunResult, restingNs: number]> => {
    const before = cpuNanoseconds(resting.pids);
    return [await active.run(options.seconds), cpuNanoseconds(resting.pids) - before];
  };
  const plus = (run: RunResult, ns: number): RunResult => ({ ...run, serverCpuNs: run.serverCpuNs + ns });
  const rounds = { memdb: [] as RunResult[], peer: [] as RunResult[] };
  // The rest after the warm-up belongs to no round.
  await plain.run(options.seconds);
  for (let round = 0; round < options.rounds; round++) {
    const [ours, plainRestNs] = await turn(serial, plain);
    const [theirs, serialRestNs] = await turn(plain, serial);
    rounds.memdb.push(plus(ours, serialRestNs));
    rounds.peer.push(plus(theirs, plainRestNs));
  }
  return rounds;
}

async function redisContender(trial: Trial, load: SerialLoad, memdb: MemdbPeer, isSerial: boolean): Promise<Contender> {
  const { isFresh, depth, setUp } = trial;
  const side = await pipelinesTo(trial.context, memdb);
  const set = plainSet(load.value);
  const { command, before } = isSerial ? load[isFresh ? 'fresh' : 'known'] : { command: set, before: undefined };
  if (!isFresh) await fillWith(side, setUp.knownKeys, isSerial ? load.fill : set, depth);
  const job = { kind: 'load', depth, serverPids: side.pids } as const;
  let rounds = 0;
  const run = async (seconds: number): Promise<RunResult> => {
    const firstAction = isFresh ? FRESH_KEYS_APART * rounds++ : 0;
    const round = { ...job, seconds, firstAction };
    if (before === undefined) {
      const keys: Keys = isFresh ? FRESH : { order: 'uniform', count: setUp.knownKeys };
      return await side.generator.measure({ ...round, load: repeat(keys, command) });
    }
    // Both go through the same keys in order, and the command ends where `before` did, at the latest.
    const most = isFresh ? FRESH_KEYS_APART : setUp.knownKeys;
    const ready = await side.generator.measure({ ...round, load: repeat(FRESH, before), actions: most });
    return await side.generator.measure({ ...round, load: repeat(FRESH, command), actions: ready.operations });
  };
  return { ...side, run };
}

/** `cas` or `set` over MemDB's own protocol, each sent to any node. */
async function nativeContender(trial: Trial, memdb: MemdbPeer, isSerial: boolean): Promise<Contender> {
  const { context, isFresh, depth, setUp } = trial;
  const wire = `${isSerial ? 'memdb-serial' : 'memdb'}${isFresh ? '-fresh' : ''}` as const;
  const generator = startGenerator(
    context.children,
    wire,
    setUp.nodes === 1 ? GENERATOR_CORE : undefined,
    memdb.credentials,
  );
  await generator.connect(memdb.ports, CLIENTS);
  const first = isSerial ? 'create' : 'set';
  if (!isFresh) await generator.ask({ kind: 'fill', operation: first, first: 0, count: setUp.knownKeys, depth });
  const operation = isSerial && !isFresh ? 'cas' : first;
  await generator.ask({ kind: 'prepare', operation, keyCount: setUp.knownKeys, seed: SEED });
  const { pids } = memdb;
  return { generator, pids, run: (seconds) => generator.measure({ kind: 'closed', depth, seconds, serverPids: pids }) };
}
