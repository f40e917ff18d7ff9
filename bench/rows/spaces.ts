import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '@memdb/client';
import { WebSocket } from 'ws';
import { freePorts } from '../children.js';
import { type Context, type Part, partOfLoads } from '../context.js';
import { type Caller, inTurns, roundsOf } from '../generators/callers.js';
import { CLIENT_CALLS } from '../generators/client-calls.js';
import { openLibrary } from '../generators/client-libraries.js';
import { transferOf } from '../generators/coordination-libraries.js';
import { startScaleLoad } from '../generators/generator-handle.js';
import { keyText } from '../generators/key-space.js';
import { SMALL_TENANT, TENANT } from '../generators/tenant-calls.js';
import { withCluster } from '../peers/cluster-client.js';
import { type Fleet, startMemdbFleet } from '../peers/fleet.js';
import { type MemdbPeer, memdbMetric, memdbTotal } from '../peers/memdb.js';
import { startReplicatedValkey } from '../peers/valkey.js';
import { startCpuMeter } from '../usage.js';
import { inAlternation } from './rounds.js';
import { atLeast, atMost, rowOfCpu, rowOfFigures, rowOfRounds } from './row.js';
import { closedLoops, type Loaded, runRound } from './scale.js';

const [TENANTS, IDLE_TENANTS] = [1000, 1_000_000];
const CALLERS = 64;
/** So many keys are being stored at once. */
const FILLED_KEYS = 5000;
const WARM_SECONDS = 10;
/** Those of each node in the row for twelve. */
const CORES = '0.1';
/** A limited node stands still for 90 ms at a time, so it needs longer rounds, and many callers. */
const [LIMITED_SECONDS_MIN, LIMITED_DEPTH] = [2, 16];
const KEYS_OF_GENERATOR = 100_000_000;

const nameOf = (tenant: number): string => `tenant:${tenant}`;

const LOADS = {
  size: measureSize,
  transactions: measureTransactions,
  idle: measureIdle,
  growth: measureGrowth,
  pages: measurePages,
};

export const spaces: Part = {
  ...partOfLoads(
    'a space for each tenant: its bytes, transactions beside an atomic database and Valkey, idle spaces, and twelve nodes (growth needs root)',
    LOADS,
  ),
  takesOther: false,
};

function tenantsOf({ options }: Context): number {
  return Math.min(TENANTS, options.keys ?? TENANTS);
}

function createTenants(db: Client, count: number, keys: typeof TENANT): Promise<void> {
  return inTurns(count, (tenant) => db.space(nameOf(tenant)).setMany(keys), FILLED_KEYS / keys.length);
}

function warmed(context: Context): Context {
  return { ...context, options: { ...context.options, warmSeconds: context.options.warmSeconds ?? WARM_SECONDS } };
}

function measureSize(context: Context): Promise<void> {
  assert.equal(SMALL_TENANT.flat().join('').length, 102);
  return withCluster(context, 'spaces-size', async (db, memdb) => {
    const count = tenantsOf(context);
    const live = () => memdbTotal(memdb, 'record_bytes{use="live"}');
    const before = await live();
    await createTenants(db, count, SMALL_TENANT);
    // The third replica may be behind.
    while ((await memdbTotal(memdb, 'serial_keys')) < count * memdb.pids.length) await sleep(100);
    const bytes = ((await live()) - before) / memdb.pids.length / count;
    context.rows.push(
      rowOfFigures('a tenant with five keys, at one replica', 'bytes/key', 'its target', bytes, 255, atMost(1)),
    );
  });
}

/** No two transfers of one tenant overlap, so that none meets a conflict. */
function transfersOf(count: number, pids: readonly number[], transfer: (name: string) => Promise<unknown>): Caller {
  const free = Array.from({ length: count }, (_, tenant) => nameOf(tenant));
  const call = async (): Promise<void> => {
    const at = Math.floor(Math.random() * free.length);
    const name = free[at];
    free[at] = free[free.length - 1];
    free.pop();
    await transfer(name);
    free.push(name);
  };
  return { pids, call };
}

async function measureTransactions(context: Context): Promise<void> {
  const count = Math.max(CALLERS, tenantsOf(context));
  const valkey = await startReplicatedValkey(context.children);
  const redis = await openLibrary('ioredis', `redis://127.0.0.1:${valkey.ports[0]}`);
  const keysOf = (name: string) => TENANT.map(([key, value]) => [`${name}:${key}`, value] as const);
  await inTurns(
    count,
    (tenant) => Promise.all(keysOf(nameOf(tenant)).map(([key, value]) => redis.set(key, value))),
    FILLED_KEYS / TENANT.length,
  );
  const [memdb, atomic, peer] = await withCluster(context, 'spaces-transactions', (db, { pids }) =>
    withCluster(context, 'spaces-atomic', async (other, { pids: otherPids }) => {
      await createTenants(db, count, TENANT);
      await inTurns(count, (tenant) => other.atomic().setMany(keysOf(nameOf(tenant))), FILLED_KEYS / TENANT.length);
      const sides = [
        transfersOf(count, pids, (name) => db.space(name).transaction(transferOf('checking', 'savings'))),
        transfersOf(count, otherPids, (name) =>
          other.atomic().transaction(transferOf(`${name}:checking`, `${name}:savings`)),
        ),
        transfersOf(count, valkey.pids, async (name) =>
          redis.structures?.transfer(`${name}:checking`, `${name}:savings`),
        ),
      ];
      const rounds = await roundsOf(warmed(context), sides, CALLERS);
      await inTurns(count, async (tenant) => {
        const [checking, savings] = await db.space(nameOf(tenant)).getMany(['checking', 'savings']);
        assert.equal(Number(checking.value) + Number(savings.value), 200_000);
      });
      return rounds;
    }),
  ).finally(() => redis.close?.());
  await valkey.stop();
  const title = `a transaction of two keys in ${count.toLocaleString('en')} spaces`;
  context.rows.push(
    rowOfCpu(`CPU time of ${title}`, 'one atomic database', { memdb, peer: atomic }, atMost(1.6)),
    rowOfRounds(title, 'Valkey', { memdb, peer }, atLeast(1.2)),
  );
}

/** Beside it rests a cluster that has each tenant as one value. */
async function measureIdle(context: Context): Promise<void> {
  const { keys: count = IDLE_TENANTS, warmSeconds = WARM_SECONDS } = context.options;
  const addresses = (await freePorts(6)).map((port) => `127.0.0.1:${port}`);
  const inspectors = [addresses.slice(0, 3), addresses.slice(3)];
  const [ownSetup, otherSetup] = inspectors.map((own) => ({
    setUp: async () => own.map((address) => ({ settings: {}, environment: { NODE_OPTIONS: `--inspect=${address}` } })),
  }));
  return withCluster(
    context,
    'spaces-idle',
    (db, ofSpaces) =>
      withCluster(
        context,
        'spaces-idle-values',
        async (other, ofValues) => {
          const value = JSON.stringify(Object.fromEntries(SMALL_TENANT));
          await inTurns(count, (tenant) => other.set(nameOf(tenant), value));
          await createTenants(db, count, SMALL_TENANT);
          await sleep(2000 * warmSeconds);
          const meters = [ofSpaces, ofValues].map(({ pids }) => startCpuMeter(pids));
          await sleep(1000 * warmSeconds);
          const [ours, theirs] = meters.map((meter) => meter().serverCpuNs / 1e6 / warmSeconds);
          const [heap, heapOfValues] = await Promise.all(
            [ofSpaces, ofValues].map((memdb, at) => largestHeapOf(memdb, inspectors[at])),
          );
          const title = `${count.toLocaleString('en')} idle spaces of five keys`;
          context.rows.push(
            rowOfFigures(`${title}: CPU time in a second`, 'milliseconds', 'as many values', ours, theirs, atMost(1.2)),
            rowOfFigures(`${title}: the largest heap`, 'MiB', 'as many values', heap, heapOfValues, atMost(1.2)),
          );
        },
        otherSetup,
      ),
    ownSetup,
  );
}

/** In MiB, after a full garbage collection, which a node at rest has no reason to make by itself. */
async function largestHeapOf({ httpPorts }: MemdbPeer, inspectors: readonly string[]): Promise<number> {
  const heaps: number[] = [];
  for (const [at, address] of inspectors.entries()) {
    const [target] = (await (await fetch(`http://${address}/json`)).json()) as { webSocketDebuggerUrl: string }[];
    const session = new WebSocket(target.webSocketDebuggerUrl);
    await once(session, 'open');
    session.send(JSON.stringify({ id: 1, method: 'HeapProfiler.collectGarbage' }));
    await once(session, 'message');
    session.close();
    heaps.push(await memdbMetric(httpPorts[at], 'memdb_process_heap_used_bytes'));
  }
  return Math.max(...heaps) / 2 ** 20;
}

/** As in `scale`, each copyset has a generator that uses its spaces. On the third side, each generator uses those of all copysets. */
async function measureGrowth(context: Context): Promise<void> {
  const { rounds, seconds, warmSeconds = WARM_SECONDS } = context.options;
  const start = (servers: number) =>
    startMemdbFleet(context, `${servers} nodes`, { clusters: 1, servers, processes: 1 });
  const [three, twelve] = [await start(3), await start(12)];
  const scattered = { ...twelve, targets: twelve.targets.map((target) => ({ ...target, share: undefined })) };
  let generator = 0;
  const sides = [three, twelve, scattered].map((fleet: Fleet): Loaded => {
    const setups = fleet.targets.map((target) => ({
      ...target,
      load: 'space-transaction',
      firstKey: KEYS_OF_GENERATOR * generator++,
    }));
    return { ...fleet, generators: setups.map((setup) => startScaleLoad(context.children, setup)) };
  });
  for (const [at, side] of sides.entries()) await closedLoops(side, LIMITED_DEPTH, warmSeconds * [1, 2, 0.5][at]);
  const [peer, memdb, ofScattered] = await inAlternation(rounds, sides, (side) =>
    runRound(side, LIMITED_DEPTH, Math.max(seconds, LIMITED_SECONDS_MIN), CORES),
  );
  for (const one of sides.flatMap(({ generators }) => generators)) await one.stop();
  await Promise.all([three.stop(), twelve.stop()]);
  const title = `transactions in spaces of two keys on twelve nodes with ${CORES} cores each`;
  context.rows.push(
    rowOfRounds(`${title}, a client for each copyset`, 'three nodes', { memdb, peer }, atLeast(3.4)),
    rowOfRounds(`${title}, each client in all spaces`, 'three nodes', { memdb: ofScattered, peer }),
  );
}

/** One client reads the pages of all spaces. */
function measurePages(context: Context): Promise<void> {
  const count = tenantsOf(context);
  const names = Array.from({ length: count }, (_, at) => keyText(at));
  const pagesOf = async (db: Client, { pids }: MemdbPeer): Promise<Caller> => {
    const { store, call } = CLIENT_CALLS['space-page'](db, names);
    await inTurns(count, store);
    // The first read of a new space takes a round.
    await inTurns(count, call);
    return { pids, call: () => call(Math.floor(Math.random() * count)) };
  };
  return withCluster(context, 'spaces-pages-3', (...three) =>
    withCluster(
      context,
      'spaces-pages-12',
      async (...twelve) => {
        const sides = [await pagesOf(...twelve), await pagesOf(...three)];
        const [memdb, peer] = await roundsOf(warmed(context), sides, 1);
        context.rows.push(
          rowOfCpu('CPU time of a page of ten rows on twelve nodes', 'three nodes', { memdb, peer }, atMost(1.2)),
        );
      },
      { nodes: 12 },
    ),
  );
}
