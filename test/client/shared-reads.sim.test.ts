import type { Client } from '@memdb/client';
import test from 'ava';
import type { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { ZonesStage } from '../harness/simulator/world/zones-stage.js';
import { clientOn, pass, withClient } from './support/client-stage.js';

const KEYS = Array.from({ length: 20 }, (_, at) => `key-${at}`);
const TURNS = 6;

/** How many requests of an operation each node gets while `program` runs, the highest count first. */
async function requestsDuring(cluster: SimCluster, operation: string, program: () => Promise<unknown>) {
  const count = (name: string): number =>
    ['one', 'quorum', 'all'].reduce(
      (sum, consistency) =>
        sum + (cluster.ports(name).telemetry.metric('operations_total', { operation, consistency }) ?? 0),
      0,
    );
  const before = cluster.names.map(count);
  await program();
  return cluster.names.map((name, at) => count(name) - before[at]).sort((a, b) => b - a);
}

const BURST = Array.from({ length: 3 * 128 }, (_, at) => `burst-${at}`);

const changeReader = (db: Client) => Promise.all(BURST.slice(0, 129).map((key) => db.contains(key)));

/** With `db`, each turn has another reader. */
const inTurns = (call: (key: string) => Promise<unknown>, db?: Client) => async () => {
  for (let turn = 0; turn < TURNS; turn++) {
    if (db !== undefined) await changeReader(db);
    await Promise.all(KEYS.map(call));
  }
};

test('writes go to the first replica, and quorum reads to one replica for a while, unless they come in a burst', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    t.deepEqual(
      await requestsDuring(
        cluster,
        'set',
        inTurns((key) => db.set(key, 'v'), db),
      ),
      [120, 0, 0],
    );
    t.deepEqual(await requestsDuring(cluster, 'get', () => Promise.all(KEYS.map((key) => db.get(key)))), [20, 0, 0]);
    t.deepEqual(
      await requestsDuring(
        cluster,
        'get',
        inTurns((key) => db.get(key)),
      ),
      [120, 0, 0],
    );
    t.deepEqual(
      await requestsDuring(
        cluster,
        'quorumGet',
        inTurns((key) => db.quorumGet(key)),
      ),
      [120, 0, 0],
    );
    const changing = inTurns((key) => db.get(key), db);
    t.deepEqual(await requestsDuring(cluster, 'get', changing), [40, 40, 40]);
    const burst = () => Promise.all(BURST.map((key) => db.get(key)));
    t.true((await requestsDuring(cluster, 'get', burst))[2] > 100);
  }));

test('a read stays with the first replica if it is at one, if its client writes at one, or if it could take a serial key', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    const atOne = { consistency: 'one' } as const;
    t.deepEqual(
      await requestsDuring(
        cluster,
        'get',
        inTurns((key) => db.get(key, atOne), db),
      ),
      [120, 0, 0],
    );
    await Promise.all(KEYS.map((key) => db.cas(key, undefined, 'v')));
    t.deepEqual(
      await requestsDuring(
        cluster,
        'quorumGet',
        inTurns((key) => db.quorumGet(key), db),
      ),
      [120, 0, 0],
    );
    const writes = [(one: Client) => one.set('k', 'v', atOne), (one: Client) => one.setMany([['k', 'v']], atOne)];
    for (const [at, write] of writes.entries()) {
      const other = await clientOn(cluster, `other${at}`);
      await write(other);
      t.deepEqual(
        await requestsDuring(
          cluster,
          'get',
          inTurns((key) => other.get(`${key}+`), other),
        ),
        [120, 0, 0],
      );
    }
  }));

test('a read at a slow replica does not see a later write, and misses no earlier one', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    const [first] = cluster.topology?.owners ?? [];
    const others = cluster.names.filter((name) => name !== cluster.nameOf(first));
    const writes: Record<string, (key: string) => Promise<unknown>> = {
      set: (key) => db.set(key, 'new'),
      setMany: (key) => db.setMany([[key, 'new']]),
      cas: (key) => db.cas(key, 'old', 'new'),
    };
    for (const [name, write] of Object.entries(writes))
      for (const turn of [1, 2, 3]) {
        const [key, other] = [`${name}${turn}`, `${name}${turn}+`];
        await Promise.all([db.set(key, 'old'), db.set(other, 'old')]);
        await changeReader(db);
        for (const slow of others) cluster.world.network.link('client', slow).detour(300);
        const startMs = cluster.world.nowMs;
        const [before, again] = await Promise.all([db.get(key), db.get(key), write(key)]);
        t.deepEqual([before, again], ['old', 'old'], key);
        t.true(cluster.world.nowMs - startMs < 200, key);
        cluster.world.heal();
        await pass(cluster, 400);
        cluster.world.network.link('client', cluster.nameOf(first) as string).detour(100);
        t.is((await Promise.all([write(other), db.get(other)]))[1], 'new', other);
        cluster.world.heal();
      }
  }));

test('a client shares its reads only within its nearest zone', async (t) => {
  const stage = new ZonesStage(40, { nodes: 3, hasOneOrder: true });
  const db = await stage.client('b');
  const reads = requestsDuring(
    stage.cluster,
    'get',
    inTurns((key) => db.get(key), db),
  );
  t.deepEqual(await stage.settle(reads), [120, 0, 0]);
});

test('a read whose replica dies is repeated at the first one, ahead of a later write', (t) =>
  withClient({ hasOneOrder: true }, async (db, cluster) => {
    const [, second, third] = [...(cluster.topology?.owners ?? [])].map((number) => cluster.nameOf(number) as string);
    for (const slow of [second, third]) cluster.world.network.link('client', slow).detour(400);
    const reads: Promise<unknown>[] = [];
    for (const key of ['a', 'b', 'c']) {
      reads.push(db.get(key));
      for (const other of BURST.slice(0, 127)) void db.get(key + other);
    }
    await pass(cluster, 1);
    cluster.crash(third, {});
    while (db.stats.retries === 0) await pass(cluster, 1);
    await Promise.all(['a', 'b', 'c'].map((key) => db.set(key, 'later')));
    t.deepEqual(await Promise.all(reads), [undefined, undefined, undefined]);
  }));

test('no read is shared to a connection that is full', (t) =>
  withClient(
    { hasOneOrder: true },
    async (db, cluster) => {
      const burst = () => Promise.all(BURST.map((key) => db.get(key)));
      t.deepEqual(await requestsDuring(cluster, 'get', burst), [BURST.length - 2, 1, 1]);
    },
    { maxInFlight: 1, silentAfterMs: 60_000 },
  ));

test('a burst of reads of one key that fills its connection is sent once', (t) =>
  withClient(
    { hasOneOrder: true },
    async (db, cluster) => {
      for (let turn = 0; turn < 3; turn++) {
        await changeReader(db);
        const burst = () => Promise.all(KEYS.map(() => db.get('hot')));
        t.deepEqual(await requestsDuring(cluster, 'get', burst), [KEYS.length, 0, 0]);
      }
    },
    { maxInFlight: 4 },
  ));
