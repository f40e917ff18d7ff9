import { setTimeout as sleep } from 'node:timers/promises';
import { type Bar, panelsOf } from '../chart.js';
import { chosen } from '../choices.js';
import { attempt, type Context, OTHER, type Part } from '../context.js';
import { CpuLimits } from '../control-groups.js';
import { CLIENT_CALLS } from '../generators/client-calls.js';
import { startClient, startScaleLoad } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { type Fleet, type FleetShape, startMemdbFleet, startValkeyFleet } from '../peers/fleet.js';
import { aligned } from '../report.js';
import { type Spread, spread } from '../statistics.js';
import { sentTcpSegments, startCpuMeter } from '../usage.js';
import { closedLoop, type Side } from './rounds.js';
import { atMost, rowOfCpu } from './row.js';

const [OURS, BASELINE, VALKEY] = ['MemDB', 'clusters of three', 'Valkey Cluster'];
const CHOICES = {
  loads: [...Object.keys(CLIENT_CALLS), 'cache', 'limiter', 'session', 'rest'],
  nodes: ['3', '6', '12', '3x4'],
  depths: ['1', '16'],
  cores: ['all', '0.1'],
  peers: ['threes', 'valkey'],
};
const WARM_SECONDS_PER_PROCESS = 2;
/** The sides warm up in turns, so that none has rested for longer than the others when the rounds begin. */
const WARM_SLICE_SECONDS = 2;
/** Before each round, so that the nodes have ended their rest. */
const LEAD_SECONDS = 0.3;
const [SETTLE_SECONDS, REST_SECONDS] = [15, 15];
/** Each load has so many key numbers to itself. */
const KEYS_OF_LOAD = 100_000_000;

interface Round extends RunResult {
  readonly messages: number;
  readonly syncs: number;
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
    '3 to 12 processes in one cluster, beside clusters of three and a durable Valkey Cluster (--cores 0.1 needs root)',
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
  const clusters = fleets[0].pids.length / 3;
  if (peers.includes('threes') && clusters > 1)
    fleets.push(await startMemdbFleet(context, BASELINE, { clusters, servers: 3, processes: 1 }));
  if (peers.includes('valkey') && loads.some((load) => !(load in CLIENT_CALLS)))
    fleets.push(await startValkeyFleet(context, VALKEY, clusters));
  for (const load of loads) {
    const able = fleets.filter(({ name }) => name !== VALKEY || !(load in CLIENT_CALLS));
    lines.push(...(await measureLoad(context, nodes, load, able)));
  }
  for (const fleet of fleets) await fleet.stop();
}

async function measureLoad(context: Context, nodes: string, name: string, fleets: readonly Fleet[]): Promise<Line[]> {
  const { choices, warmSeconds = WARM_SECONDS_PER_PROCESS * fleets[0].pids.length } = context.options;
  const depths = chosen(choices, CHOICES, 'depths').map(Number);
  const firstKey = KEYS_OF_LOAD * CHOICES.loads.indexOf(name);
  context.progress(`${name}, ${nodes} nodes`);
  const sides = fleets.map((fleet) => {
    const { clusters, pids } = fleet;
    const setup = { load: name, firstKey, clusters, processes: pids.length / clusters.length };
    return { ...fleet, generator: startScaleLoad(context.children, setup) };
  });
  for (let slice = 0; slice < warmSeconds / WARM_SLICE_SECONDS; slice++)
    for (const side of sides.filter((one) => slice === 0 || one.name !== VALKEY))
      await closedLoop(side, depths[slice % depths.length], WARM_SLICE_SECONDS);
  const lines: Line[] = [];
  for (const cores of chosen(choices, CHOICES, 'cores')) {
    for (const depth of depths) {
      const load = `${name}, depth ${depth}`;
      const rounds = await alternate(context, sides, depth, cores);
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
  for (const { generator } of sides) await generator.stop();
  return lines;
}

/** The sides that wait are not frozen. To a cluster that is a fault, and the next round would measure its recovery. */
async function alternate(
  context: Context,
  sides: readonly (Side & Fleet)[],
  depth: number,
  cores: string,
): Promise<Round[][]> {
  const rounds = sides.map((): Round[] => []);
  for (let round = 0; round < context.options.rounds; round++)
    for (const [at, side] of sides.entries())
      rounds[at].push(await runRound(side, depth, context.options.seconds, cores));
  return rounds;
}

async function runRound(side: Side & Fleet, depth: number, seconds: number, cores: string): Promise<Round> {
  await closedLoop(side, depth, LEAD_SECONDS);
  const [syncs, segments] = [await side.syncs(), sentTcpSegments()];
  const limits = new CpuLimits(cores === 'all' ? Number.POSITIVE_INFINITY : Number(cores));
  for (const pid of side.pids) limits.add(pid);
  const result = await closedLoop(side, depth, seconds).finally(limits.lift);
  return { ...result, messages: sentTcpSegments() - segments, syncs: (await side.syncs()) - syncs };
}

async function measureRest(context: Context, nodes: string): Promise<void> {
  for (const [name, shape] of buildsOf(context, nodes)) {
    context.progress(`rest, ${nodes} nodes`);
    const { pids, clusters, stop } = await startMemdbFleet(context, name, shape);
    for (const count of [0, context.options.keys ?? 1_000_000]) {
      const client = startClient(context.children, 'memdb', undefined, clusters[0].url ?? '');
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
    const each = (field: 'serverCpuNs' | 'messages' | 'syncs'): number =>
      spread(line.rounds.map((round) => round[field] / round.operations)).median;
    const { median, min, max } = rateOf(line);
    const costs = [(each('serverCpuNs') / 1000).toFixed(1), each('messages').toFixed(3), each('syncs').toFixed(3)];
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
    ['for one operation', 'nodes', 'cores', '', 'rate', 'least', 'greatest', 'CPU µs', 'messages', 'syncs'],
    ...body,
  ]);
}

function chartOf(lines: readonly Line[]): string {
  const { cores } = lines[lines.length - 1];
  const bars = lines
    .filter((line) => line.cores === cores)
    .map((line): Bar => ({ panel: line.load, group: line.nodes, series: line.fleet, value: rateOf(line) }));
  const share = cores === 'all' ? 'which share all cores' : `each with ${cores} cores`;
  return panelsOf(`Operations a second, by the number of processes, ${share}`, bars);
}
