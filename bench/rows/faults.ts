import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { chosen } from '../choices.js';
import type { Context, Part } from '../context.js';
import { Burst, CountingConnection, encoded } from '../generators/burst.js';
import { redisPassword } from '../generators/redis-opening.js';
import { CONTENDERS } from '../peers/contenders.js';
import { startEtcd } from '../peers/etcd.js';
import { memdbMetric, withMemdb } from '../peers/memdb.js';
import type { Fault } from '../saboteur.js';
import { Saboteur } from '../saboteur.js';
import { measureBusyLosses } from './busy-loss.js';
import { LOSSES, measureLostNodes } from './lost-node.js';
import { countUnknownWrites } from './shared-keys.js';

const [CALM_MS, GRACE_MS, FAULT_MS, PAUSE_MS] = [6000, 3000, 13_000, 20];
const DATABASE = 16;

/** `p` is the proposer or leader. */
const FAULTS: Readonly<Record<string, (p: number, a: number, b: number) => Fault>> = {
  'cannot-dial': (p, a, b) => ({
    dials: [
      [p, a],
      [p, b],
    ],
  }),
  apart: (p, a) => ({ dials: bothWays(p, a) }),
  'cannot-be-dialled': (p, a, b) => ({
    dials: [
      [a, p],
      [b, p],
    ],
  }),
  lossy: (p, a, b) => ({ dials: [...bothWays(p, a), ...bothWays(p, b)], lostPercent: 20 }),
  'hung-disk': (p) => ({ hungDisk: p }),
};
const [FULL_SPEED, SHARED_KEYS] = ['full-speed', 'shared-keys'];
const CHOICES = {
  loads: [...Object.keys(LOSSES), FULL_SPEED, SHARED_KEYS, ...Object.keys(FAULTS)],
  peers: Object.keys(CONTENDERS),
};

function bothWays(one: number, other: number): [number, number][] {
  return [
    [one, other],
    [other, one],
  ];
}

interface Store {
  readonly name: string;
  readonly faults: readonly string[];
  readonly httpPorts: readonly number[];
  /** The metric that is highest at the proposer, and one that counts changes of proposer. */
  readonly metrics: readonly [string, string];
  /** Resolves with whether a write at this server has succeeded. */
  readonly write: (server: number) => Promise<boolean>;
}

export const faults: Part = {
  about: 'a node that is lost, or fails in part, beside etcd and Valkey; needs root, nftables and a C compiler',
  choices: CHOICES,
  async measure(context) {
    const [names, peers] = (['loads', 'peers'] as const).map((option) =>
      chosen(context.options.choices, CHOICES, option),
    );
    if (process.env.MEMDB_BENCH_OWN_NETWORK === undefined) return measureInOwnNetwork(context, names, peers);
    const [losses, partial] = [LOSSES, FAULTS].map((faults) => names.filter((name) => name in faults));
    if (losses.length !== 0) await measureLostNodes(context, losses, peers);
    if (names.includes(FULL_SPEED) && peers.includes('memdb')) await measureBusyLosses(context);
    if (names.includes(SHARED_KEYS) && peers.includes('memdb')) await countUnknownWrites(context);
    if (partial.length !== 0 && peers.includes('memdb')) await measureMemdb(context, partial);
    // Go does not sync through the C library.
    const ofEtcd = partial.filter((name) => name !== 'hung-disk');
    if (ofEtcd.length !== 0 && peers.includes('etcd')) await measureEtcd(context, ofEtcd);
  },
};

async function measureInOwnNetwork(
  context: Context,
  names: readonly string[],
  peers: readonly string[],
): Promise<void> {
  const { children, options, notes } = context;
  const [file, chart] = ['faults.json', 'faults.svg'].map((name) => join(children.directory, name));
  const { rounds, directory, keys = 300_000 } = options;
  const flags = Object.entries({ loads: names, peers, rounds, keys, directory, json: file, chart });
  const words = [...process.argv.slice(0, 2), 'faults', ...flags.map(([name, value]) => `--${name}=${value}`)];
  const env = { ...process.env, MEMDB_BENCH_OWN_NETWORK: '1' };
  const child = spawn('unshare', ['--net', 'sh', '-c', 'ip link set lo up; exec "$0" "$@"', ...words], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const [code] = await once(child, 'exit');
  if (code !== 0) throw new Error(`the run in its network namespace ended with ${code}`);
  notes.push(...JSON.parse(readFileSync(file, 'utf8')).notes);
  if (names.some((name) => name in LOSSES)) context.chart = readFileSync(chart, 'utf8');
}

function measureMemdb(context: Context, faults: readonly string[]): Promise<void> {
  const saboteur = new Saboteur(context.children);
  const keys = context.options.keys as number;
  const set = (key: number) => encoded('SET', `key:${key}`, 'v'.repeat(100));
  return withMemdb(
    context.children,
    { durability: 'sync', nodes: 3, profileDirectory: undefined },
    async ({ redisPorts, httpPorts, credentials }) => {
      const doors = { ports: redisPorts, password: redisPassword(credentials) };
      await (await Burst.connect(doors, { database: DATABASE, connections: 6, depth: 256, command: set })).run(
        (sent) => sent >= keys,
      );
      const errors = [0, 0, 0];
      const connections = await Promise.all(
        errors.map((_, at) => CountingConnection.open(doors, at, DATABASE, () => errors[at]++)),
      );
      const write = async (at: number): Promise<boolean> => {
        const before = errors[at];
        await connections[at].send([set(Math.floor(Math.random() * keys))]);
        return errors[at] === before;
      };
      await measureStore(context, saboteur, {
        name: 'MemDB',
        faults,
        httpPorts,
        write,
        metrics: ['memdb_journal_replay_steps', 'memdb_journal_replays_total'],
      });
      for (const connection of connections) connection.close();
    },
  );
}

async function measureEtcd(context: Context, faults: readonly string[]): Promise<void> {
  const saboteur = new Saboteur(context.children);
  const etcd = await startEtcd(context.children, ['--pre-vote']);
  const body = JSON.stringify({ key: btoa('key'), value: btoa('v'.repeat(100)) });
  const write = (at: number): Promise<boolean> =>
    fetch(`http://127.0.0.1:${etcd.ports[at]}/v3/kv/put`, { method: 'POST', body, signal: AbortSignal.timeout(2000) })
      .then((response) => response.text().then(() => response.ok))
      .catch(() => false);
  await measureStore(context, saboteur, {
    name: 'etcd',
    faults,
    httpPorts: etcd.ports,
    write,
    metrics: ['etcd_server_is_leader', 'etcd_server_leader_changes_seen_total'],
  });
  await etcd.stop();
}

/** One light client. Its rate and errors are those after the first seconds. */
async function observe(
  write: () => Promise<boolean>,
  ms: number,
): Promise<{ pauseMs: number; rate: number; errors: number }> {
  const beganMs = performance.now();

  let [pauseMs, lastMs, done, errors] = [0, 0, 0, 0];
  for (let nowMs = 0; nowMs < ms; await sleep(PAUSE_MS)) {
    const isDone = await write();
    nowMs = Math.min(ms, performance.now() - beganMs);
    pauseMs = Math.max(pauseMs, nowMs - lastMs);
    if (isDone) lastMs = nowMs;
    if (nowMs > GRACE_MS) [done, errors] = isDone ? [done + 1, errors] : [done, errors + 1];
  }

  return { pauseMs, errors, rate: done / (ms - GRACE_MS) };
}

async function measureStore(
  context: Context,
  saboteur: Saboteur,
  { name, faults, httpPorts, metrics, write }: Store,
): Promise<void> {
  const observeAll = (ms: number) => Promise.all(httpPorts.map((_, at) => observe(() => write(at), ms)));
  const read = (metric: string) => Promise.all(httpPorts.map((port) => memdbMetric(port, metric)));
  const changes = async () => (await read(metrics[1])).reduce((sum, count) => sum + count);
  for (const fault of faults) {
    const calm = await observeAll(CALM_MS);
    const [values, before] = [await read(metrics[0]), await changes()];
    const [p, a, b] = [0, 1, 2].map((step) => (values.indexOf(Math.max(...values)) + step) % 3);
    saboteur.cause(FAULTS[fault](p, a, b));
    const felt = await observeAll(FAULT_MS);
    const cells = [p, a, b].map(
      (at, role) =>
        `${'PAB'[role]} pause ${(felt[at].pauseMs / 1000).toFixed(1)} s, rate ${(felt[at].rate / calm[at].rate).toFixed(2)}, ${felt[at].errors} errors`,
    );
    const line = `${name}, ${fault}: ${cells.join('; ')}; ${metrics[1]} +${(await changes()) - before}`;
    saboteur.cause({});
    context.notes.push(line);
    context.progress(line);
  }
}
