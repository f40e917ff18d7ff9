import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '@memdb/client';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { freePort } from '../children.js';
import type { Context, Part } from '../context.js';
import { Distance } from '../distance.js';
import { keyText } from '../generators/key-space.js';
import { redisPassword } from '../generators/redis-opening.js';
import { commandFor, isReady, type MemdbPeer, memdbMetric, startMemdb } from '../peers/memdb.js';

const ROUND_TRIP_MS = 70;
const ZONES = ['home-1', 'home-2', 'standby', 'new-1', 'new-2'];
const [HOME, STANDBY, NEW] = [[0, 1], 2, [3, 4]];
const [KEYS, BATCH, VALUE] = [1_000_000, 500, 'v'.repeat(100)];
/** How long the programs write before the home is lost, and how long the operator waits after that. */
const [LOAD_MS, DECISION_MS] = [10_000, 3000];
const WAIT_MS_MAX = 300_000;

export const promotion: Part = {
  about:
    'the loss of the home region under BullMQ, the promotion of its standby, and the growth back to three replicas',
  measure,
};

/** Makes one write after the other, and notes when each was acknowledged. */
class Writer {
  readonly acknowledgedMs: Map<string, number> = new Map();
  #isStopped = false;
  readonly #ended: Promise<void>;

  constructor(write: (id: string) => Promise<unknown>) {
    const run = async (): Promise<void> => {
      for (let count = 0; !this.#isStopped; count++)
        await write(`write-${count}`).then(
          () => this.acknowledgedMs.set(`write-${count}`, performance.now()),
          () => sleep(20),
        );
    };
    this.#ended = run();
  }

  firstAfter(ms: number): number | undefined {
    return [...this.acknowledgedMs.values()].find((atMs) => atMs > ms);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#ended;
  }

  report(name: string, kept: ReadonlySet<string>, cutMs: number, commandMs: number): string {
    const lost = [...this.acknowledgedMs].flatMap(([id, atMs]) => (kept.has(id) ? [] : [atMs]));
    if (lost.some((atMs) => atMs > commandMs)) throw new Error(`${name}: a write after the promotion is lost`);
    const before = [...this.acknowledgedMs.values()].filter((atMs) => atMs < commandMs).length;
    const first = seconds((this.firstAfter(commandMs) ?? Number.NaN) - commandMs);
    return `${name}: first write ${first} after the command; ${lost.length} of ${before} acknowledged writes lost, from the last ${Math.round(cutMs - Math.min(cutMs, ...lost))} ms`;
  }
}

async function measure(context: Context): Promise<void> {
  const { children, options, notes } = context;
  const distance = new Distance(children, ROUND_TRIP_MS);
  const sentinels = await Promise.all(ZONES.map(async () => ({ host: '127.0.0.1', port: await freePort() })));
  const setUp = async (ports: readonly number[]) => {
    await distance.open(ports);
    return ZONES.map((zone, at) => ({
      settings: { 'node.zone': zone, 'redis.sentinel_listen': `127.0.0.1:${sentinels[at].port}` },
      environment: distance.environmentFor(ports.filter((_, other) => HOME.includes(other) !== HOME.includes(at))),
    }));
  };
  const nodes = await startMemdb(children, {
    durability: 'sync',
    nodes: 3,
    spares: NEW.length,
    profileDirectory: undefined,
    setUp,
  });
  const db = await connect(nodes.url, { zone: ZONES[0] });
  const password = redisPassword(nodes.credentials);
  const connection = new Redis({
    name: `memdb.${ZONES[0]}`,
    sentinels,
    password,
    sentinelPassword: password,
    db: 16,
    maxRetriesPerRequest: null,
  }).on('error', () => {});
  const queue = new Queue('jobs', { connection }).on('error', () => {});
  const worker = new Worker('jobs', async () => {}, { connection, concurrency: 8 }).on('error', () => {});
  const writers: Writer[] = [];
  try {
    const keys = options.keys ?? KEYS;
    await inBatches(keys, (batch) =>
      db.setMany(
        batch.map((key) => [key, VALUE]),
        { timeoutMs: 30_000 },
      ),
    );
    await until(
      'the standby has all keys',
      async () => (await memdbMetric(nodes.httpPorts[STANDBY], 'memdb_keys')) >= keys,
    );
    writers.push(new Writer((id) => db.set(id, VALUE)), new Writer((jobId) => queue.add('job', {}, { jobId })));
    await sleep(LOAD_MS);
    const cutMs = performance.now();
    distance.cut();
    for (const at of HOME) process.kill(nodes.pids[at], 'SIGKILL');
    await sleep(DECISION_MS);
    const commandMs = performance.now();
    await promote(context, nodes, distance);
    await until('the programs write again', () =>
      writers.every((writer) => writer.firstAfter(commandMs) !== undefined),
    );
    await growBack(context, nodes, db);
    await Promise.all(writers.map((writer) => writer.stop()));
    await until('all jobs are done', async () => (await queue.getJobCountByTypes('wait', 'active')) === 0);
    const kept = new Set<string>();
    for await (const key of db.keys()) kept.add(key);
    for (let at = 0; at < keys; at++) if (!kept.has(keyText(at))) throw new Error(`${keyText(at)} is lost`);
    notes.push(
      writers[0].report("MemDB's client", kept, cutMs, commandMs),
      writers[1].report('BullMQ', new Set(await connection.zrange(queue.toKey('completed'), 0, -1)), cutMs, commandMs),
      `all ${keys} earlier keys are there; a round trip to the standby took ${distance.roundTripMs.toFixed(0)} ms`,
    );
  } finally {
    for (const writer of writers) void writer.stop();
    await Promise.all([worker.close(true), queue.close(), db.close()]);
    connection.disconnect();
    await children.killAll();
  }
}

/** Runs the command at the standby, where the home is silent. */
async function promote({ children, progress }: Context, nodes: MemdbPeer, distance: Distance): Promise<void> {
  const env = { ...distance.environmentFor(HOME.map((at) => nodes.ports[at])), MEMDB_URL: nodes.adminUrl };
  const command = children.start('promote', commandFor(undefined)[0], ['promote', '--zone', ZONES[STANDBY], '--yes'], {
    env,
  });
  await command.ended;
  if (command.process.exitCode !== 0) throw new Error(command.tail());
  progress(command.tail());
}

async function growBack({ notes }: Context, nodes: MemdbPeer, db: Client): Promise<void> {
  const beganMs = performance.now();
  for (const at of NEW) nodes.launch(at);
  for (const at of NEW) await until('the new nodes are ready', () => isReady(nodes.httpPorts[at]));
  notes.push(
    `${(await db.admin.topology()).replicas} replicas ${seconds(performance.now() - beganMs)} after the start of two new nodes`,
  );
}

async function inBatches(keys: number, use: (batch: string[]) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < keys; first += BATCH)
    await use(Array.from({ length: Math.min(BATCH, keys - first) }, (_, at) => keyText(first + at)));
}

async function until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + WAIT_MS_MAX; !(await isDone()); await sleep(200))
    if (performance.now() > endMs) throw new Error(`waited in vain until ${what}`);
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
