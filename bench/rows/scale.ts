import { setTimeout as sleep } from 'node:timers/promises';
import { type Bar, panelsOf } from '../chart.js';
import { chosen } from '../choices.js';
import { attempt, type Context, OTHER, type Part } from '../context.js';
import { CpuLimits } from '../control-groups.js';
import { CLIENT_CALLS } from '../generators/client-calls.js';
import { type GeneratorHandle, startClient, startScaleLoad } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { type Fleet, type FleetShape, startMemdbFleet, startValkeyFleet } from '../peers/fleet.js';
import { aligned } from '../report.js';
import { type Spread, spread } from '../statistics.js';
import { cpuNanoseconds, sentTcpSegments, startCpuMeter } from '../usage.js';
import { inAlternation, joined } from './rounds.js';
import { atMost, rowOfCpu } from './row.js';

const [OURS, BASELINE, VALKEY] = ['MemDB', 'clusters of three', 'Valkey Cluster'];
/** The cluster of `OURS`, when each of its generators uses the keys of all copysets. */
const SCATTERED = 'MemDB, scattered keys';
const CHOICES = {
  loads: ['set', 'get', 'quorum-get', 'mixed', 'cas', 'add', 'cache', 'limiter', 'session', 'rest'],
  nodes: ['3', '6', '12', '3x3'],
  depths: ['1', '16'],
  cores: ['all', '0.3', '0.1'],
  peers: ['scattered', 'threes', 'valkey'],
};
/** V8 compiles a function after so many calls, not after so much time. */
const WARM_CALLS_PER_PROCESS = 200_000;
/** The sides warm up in turns, so that none has rested for longer than the others when the rounds begin. */
const WARM_SLICE_SECONDS = 2;
/** Before each round, so that the nodes have ended their rest. */
const LEAD_SECONDS = 0.3;
const [SETTLE_SECONDS, REST_SECONDS] = [15, 15];
/** Each generator has so many key numbers to itself. */
const KEYS_OF_GENERATOR = 100_000_000;
const GENERATORS_OF_LOAD = 100;

/** A fleet with a generator for each of its targets. */
export interface Loaded extends Fleet {
  readonly generators: readonly GeneratorHandle[];
}

interface Round extends RunResult {
  readonly messages: number;
  readonly syncs: number;
  /** Of proposers. A node that pauses at its limit of CPU time may be taken for lost. */
  readonly moves: number;
}

/** The rounds of one fleet under one load. */
interface Line {
  readonly load: string;
  readonly nodes: string;
  readonly cores: string;
  readonly fleet: string;
  readonly rounds: readonly Round[];
}

export const scale: Part = {
  about:
    '3 to 12 processes in one cluster, beside clusters of three and a durable Valkey Cluster (--cores is that of a server, and needs root; 3x3 has three processes on each server)',
  choices: CHOICES,
  takesOther: true,
  async measure(context) {
    const lines: Line[] = [];
    const all = chosen(context.options.choices, CHOICES, 'loads');
    const loads = all.filter((load) => load !== 'rest');
    for (const nodes of chosen(context.options.choices, CHOICES, 'nodes')) {
      if (loads.length > 0) await attempt(context, `${nodes} nodes`, () => measureLoads(context, nodes, loads, lines));
      if (all.includes('rest')) await attempt(context, `${nodes} nodes at rest`, () => measureRest(context, nodes));
    }
    if (lines.length === 0) return;
    context.notes.push('', ...tableOf(lines));
    context.chart = chartOf(lines);
  },
};

/** The cluster of this checkout, and that of the other, by name. */
function buildsOf({ options }: Context, nodes: string): [string, FleetShape][] {
  const [servers, processes = 1] = nodes.split('x').map(Number);
  const [shape, checkout] = [{ clusters: 1, servers, processes }, options.otherCheckout];
  const builds: [string, FleetShape][] = [[OURS, shape]];
  return checkout === undefined ? builds : [...builds, [OTHER, { ...shape, checkout }]];
}

async function measureLoads(context: Context, nodes: string, loads: readonly string[], lines: Line[]): Promise<void> {
  const peers = chosen(context.options.choices, CHOICES, 'peers');
  const fleets: Fleet[] = [];
  for (const [name, shape] of buildsOf(context, nodes)) fleets.push(await startMemdbFleet(context, name, shape));
  const clusters = fleets[0].targets.length;
  if (peers.includes('threes') && clusters > 1)
    fleets.push(await startMemdbFleet(context, BASELINE, { clusters, servers: 3, processes: 1 }));
  if (peers.includes('valkey') && loads.some((load) => !(load in CLIENT_CALLS)))
    fleets.push(await startValkeyFleet(context, VALKEY, clusters));
  for (const load of loads) {
    const able = fleets.filter(({ name }) => name !== VALKEY || !(load in CLIENT_CALLS));
    const targets = fleets[0].targets.map((target) => ({ ...target, share: undefined }));
    if (peers.includes('scattered') && clusters > 1 && load in CLIENT_CALLS)
      able.push({ ...fleets[0], name: SCATTERED, targets });
    lines.push(...(await measureLoad(context, nodes, load, able)));
  }
  for (const fleet of fleets) await fleet.stop();
}

async function measureLoad(context: Context, nodes: string, name: string, fleets: readonly Fleet[]): Promise<Line[]> {
  const { choices, rounds: count, seconds } = context.options;
  const depths = chosen(choices, CHOICES, 'depths').map(Number);
  let generator = GENERATORS_OF_LOAD * CHOICES.loads.indexOf(name);
  context.progress(`${name}, ${nodes} nodes`);
  const sides = fleets.map((fleet): Loaded => {
    const setups = fleet.targets.map((target) => ({
      ...target,
      load: name,
      firstKey: KEYS_OF_GENERATOR * generator++,
    }));
    return { ...fleet, generators: setups.map((setup) => startScaleLoad(context.children, setup)) };
  });
  await warmUp(context, sides, depths);
  const lines: Line[] = [];
  for (const cores of chosen(choices, CHOICES, 'cores')) {
    for (const depth of depths) {
      const load = `${name}, depth ${depth}`;
      // The sides that wait are not frozen. To a cluster that is a fault, and the next round would measure its recovery.
      const rounds = await inAlternation(count, sides, (side) => runRound(side, depth, seconds, cores));
      for (const [at, { name: fleet }] of sides.entries()) {
        lines.push({ load, nodes, cores, fleet, rounds: rounds[at] });
        if (at === 0 || cores !== 'all') continue;
        const target = fleet === BASELINE ? atMost(name in CLIENT_CALLS ? 1.2 : 1.7) : undefined;
        context.rows.push(
          rowOfCpu(`CPU time of ${load}, ${nodes} nodes`, fleet, { memdb: rounds[0], peer: rounds[at] }, target),
        );
      }
    }
  }
  for (const one of sides.flatMap(({ generators }) => generators)) await one.stop();
  return lines;
}

/** Goes on until each of MemDB's processes has had its calls, or for the seconds of `--warm`. */
async function warmUp({ options }: Context, sides: readonly Loaded[], depths: readonly number[]): Promise<void> {
  const { warmSeconds } = options;
  const compiling = sides.filter(({ name }) => name !== VALKEY && name !== SCATTERED);
  const left = new Map(compiling.map((side) => [side, WARM_CALLS_PER_PROCESS * side.servers.flat().length]));
  const isWarm = (slices: number): boolean =>
    warmSeconds === undefined ? Math.max(...left.values()) <= 0 : slices * WARM_SLICE_SECONDS >= warmSeconds;
  for (let slice = 0; !isWarm(slice); slice++)
    for (const side of slice === 0 ? sides : compiling) {
      const { operations } = await closedLoops(side, depths[slice % depths.length], WARM_SLICE_SECONDS);
      left.set(side, (left.get(side) ?? 0) - operations);
    }
}

/** Runs all generators at once. The rate of the result is the sum of theirs, and its busiest server counts with all its processes. */
export async function closedLoops({ generators, servers }: Loaded, depth: number, seconds: number): Promise<RunResult> {
  const before = servers.map(cpuNanoseconds);
  const runs = await Promise.all(
    generators.map((one) => one.measure({ kind: 'closed', depth, seconds, serverPids: [] })),
  );
  const used = servers.map((pids, at) => cpuNanoseconds(pids) - before[at]);
  const all = joined(runs);
  const rate = runs.reduce((sum, run) => sum + run.operations / run.seconds, 0);
  const serverCpuNs = used.reduce((sum, ns) => sum + ns);
  return { ...all, seconds: all.operations / rate, serverCpuNs, busiestCpuNs: Math.max(...used) };
}

export async function runRound(side: Loaded, depth: number, seconds: number, cores: string): Promise<Round> {
  await closedLoops(side, depth, LEAD_SECONDS);
  const totals = () =>
    Promise.all([side.total('memdb_log_sync_seconds_count'), side.total('memdb_proposer_moves_total')]);
  const [before, segments] = [await totals(), sentTcpSegments()];
  const limits = new CpuLimits(cores === 'all' ? Number.POSITIVE_INFINITY : Number(cores));
  for (const [first, ...others] of side.servers) limits.add(first, ...others);
  const result = await closedLoops(side, depth, seconds).finally(limits.lift);
  const messages = sentTcpSegments() - segments;
  const [syncs, moves] = (await totals()).map((total, at) => total - before[at]);
  return { ...result, messages, syncs, moves };
}

async function measureRest(context: Context, nodes: string): Promise<void> {
  for (const [name, shape] of buildsOf(context, nodes)) {
    context.progress(`rest, ${nodes} nodes`);
    const { servers, targets, stop } = await startMemdbFleet(context, name, shape);
    const pids = servers.flat();
    for (const count of [0, context.options.keys ?? 1_000_000]) {
      const client = startClient(context.children, 'memdb', undefined, targets[0].url ?? '');
      await client.ask({ kind: 'fill', first: 0, count, depth: 1024 });
      await client.stop();
      await sleep(1000 * (context.options.warmSeconds ?? SETTLE_SECONDS));
      const [cpu, segments] = [startCpuMeter(pids), sentTcpSegments()];
      await sleep(1000 * REST_SECONDS);
      const [percent, messages] = [cpu().serverCpuNs / 1e7, sentTcpSegments() - segments].map(
        (sum) => sum / REST_SECONDS / pids.length,
      );
      context.notes.push(
        `${nodes} nodes at rest with ${count} keys, ${name}: each takes ${percent.toFixed(2)} % of a core, and sends ${messages.toFixed(0)} messages a second`,
      );
    }
    await stop();
  }
}

function rateOf({ rounds }: Line): Spread {
  return spread(rounds.map(({ operations, seconds }) => operations / seconds));
}

function tableOf(lines: readonly Line[]): string[] {
  const body = lines.map((line) => {
    const each = (field: 'serverCpuNs' | 'busiestCpuNs' | 'generatorCpuNs' | 'messages' | 'syncs'): number =>
      spread(line.rounds.map((round) => round[field] / round.operations)).median;
    const { median, min, max } = rateOf(line);
    const costs = [
      ...(['serverCpuNs', 'busiestCpuNs', 'generatorCpuNs'] as const).map((ns) => (each(ns) / 1000).toFixed(1)),
      each('messages').toFixed(3),
      each('syncs').toFixed(3),
      `${line.rounds.reduce((sum, { moves }) => sum + moves, 0)}`,
    ];
    return [
      line.load,
      line.nodes,
      line.cores,
      line.fleet,
      ...[median, min, max].map((rate) => Math.round(rate).toLocaleString('en')),
      ...costs.map((cost) => cost.replace('NaN', '')),
    ];
  });
  return aligned([
    [
      'for one operation',
      'nodes',
      'cores',
      '',
      'rate',
      'least',
      'greatest',
      'CPU µs',
      'busiest server',
      'generators',
      'messages',
      'syncs',
      'moves in all',
    ],
    ...body,
  ]);
}

function chartOf(lines: readonly Line[]): string {
  const { cores } = lines[lines.length - 1];
  const bars = lines
    .filter((line) => line.cores === cores)
    .map((line): Bar => ({ panel: line.load, group: line.nodes, series: line.fleet, value: rateOf(line) }));
  const share = cores === 'all' ? 'which share all cores' : `with ${cores} cores for each server`;
  return panelsOf(`Operations a second, by the number of processes, ${share}`, bars);
}
