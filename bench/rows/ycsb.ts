import { chosen } from '../choices.js';
import { attempt, type Context, profileFolder, skip } from '../context.js';
import { startEtcdPipelines, startPipelines } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { ETCD_INSTALL, etcdVersion, startEtcd } from '../peers/etcd.js';
import { withMemdb } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { startReplicatedValkey, VALKEY_INSTALL, valkeyVersion } from '../peers/redis.js';
import { CLIENTS, fillWith, pipelinesTo } from './pipelines.js';
import type { Side } from './rounds.js';
import { rowOfFigures } from './row.js';
import { YCSB_CHOICES, YCSB_LOADS, YCSB_RECORDS, YCSB_UPDATE } from './ycsb-loads.js';

/** From a caller for each node to more than any of the systems needs to be saturated. */
const STEPS = [
  { connections: 3, depth: 1 },
  { connections: 6, depth: 1 },
  { connections: 12, depth: 1 },
  { connections: 24, depth: 1 },
  { connections: CLIENTS, depth: 1 },
  { connections: 12, depth: 16 },
  { connections: CLIENTS, depth: 16 },
] as const;
const P99_MS_MAX = 10;
const WARM_SECONDS = 20;

/** By load, a run for each of `STEPS`. */
type Runs = ReadonlyMap<string, readonly RunResult[]>;

/** YCSB's workloads on three default nodes, on the Valkey of `workloads`, and on three members of etcd; one after the other. */
export async function ycsbRows(context: Context): Promise<void> {
  const { children } = context;
  context.notes.push('YCSB: records have 1,000 bytes; rates count commands; the systems run one after the other');
  const options = { durability: 'sync', nodes: 3, profileDirectory: profileFolder(context, 'ycsb') } as const;
  const ours = await withMemdb(children, options, async (memdb) =>
    runsOf(context, 'MemDB', await pipelinesTo(context, memdb)),
  );
  const compare = (name: 'Valkey' | 'etcd', start: () => Promise<Peer>): Promise<void> =>
    attempt(context, `YCSB on ${name}`, async () => {
      const peer = await start();
      const generator = name === 'etcd' ? startEtcdPipelines(children) : startPipelines(children, undefined);
      await generator.connect(peer.ports, CLIENTS);
      addRows(context, name, ours, await runsOf(context, name, { generator, pids: peer.pids }));
      await peer.stop();
    });
  if (valkeyVersion() === undefined) skip(context, 'valkey-server', VALKEY_INSTALL);
  else await compare('Valkey', () => startReplicatedValkey(children));
  if (etcdVersion() === undefined) skip(context, 'etcd', ETCD_INSTALL);
  else await compare('etcd', () => startEtcd(children));
}

async function runsOf({ options, progress }: Context, system: string, side: Side): Promise<Runs> {
  const { choices, rounds, seconds, warmSeconds = WARM_SECONDS } = options;
  const job = { kind: 'load', waitsForDisks: system === 'Valkey', serverPids: side.pids } as const;
  await fillWith(side, YCSB_RECORDS, YCSB_UPDATE, 4);
  await side.generator.measure({ ...job, load: YCSB_LOADS.a, depth: 4, seconds: warmSeconds });
  const runs = new Map<string, RunResult[]>();
  for (const name of chosen(choices, YCSB_CHOICES, 'loads')) {
    progress(`YCSB ${name.toUpperCase()} on ${system}`);
    const results: RunResult[] = [];
    for (const step of STEPS)
      results.push(
        await side.generator.measure({ ...job, ...step, load: YCSB_LOADS[name], seconds: rounds * seconds }),
      );
    runs.set(name, results);
  }
  await side.generator.stop();
  return runs;
}

function addRows({ rows, notes }: Context, peer: string, ours: Runs, theirs: Runs): void {
  for (const [name, runs] of ours) {
    for (const p99MsMax of [P99_MS_MAX, Number.POSITIVE_INFINITY]) {
      const how = p99MsMax === P99_MS_MAX ? `p99 within ${P99_MS_MAX} ms` : 'saturated';
      const title = `YCSB ${name.toUpperCase()}, ${how} / ${peer}`;
      const [memdb, other] = [highestRate(runs, p99MsMax), highestRate(theirs.get(name) ?? [], p99MsMax)];
      if (other > 0) rows.push(rowOfFigures(title, 'ops/s', peer, memdb, other, {}));
      else notes.push(`${title}: ${peer} was slower at every step; MemDB reached ${Math.round(memdb)}/s`);
    }
  }
}

/** The highest rate of the runs whose 99th percentile is within the bound; 0 if there is none. */
export function highestRate(runs: readonly RunResult[], p99MsMax: number): number {
  const within = runs.filter(({ latency }) => latency !== undefined && latency.p99Ms <= p99MsMax);
  return Math.max(0, ...within.map(({ operations, seconds }) => operations / seconds));
}
