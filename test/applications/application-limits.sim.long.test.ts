import type { Client } from '@memdb/client';
import { clusterHealth, type NodeHealth } from '@memdb/protocol';
import type { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { createApplication, isRefused, operatorOf, usedAt } from '../provisioning/staged-applications.js';

const LIMIT = 256 * 1024;
const SMALL = { memory: LIMIT, databases: 2 };
const VALUE = 'x'.repeat(4096);

async function warningsOf({ cluster, world }: BackupStage, admin: Client): Promise<readonly string[]> {
  const nodes = new Map<number, NodeHealth>();
  for (const { number } of cluster.names.filter((name) => world.isRunning(name)).map((name) => cluster.node(name)))
    nodes.set(number, { limits: [], ...(await admin.admin.status(number)), serves: true, missing: [] });
  return clusterHealth(cluster.topology as NonNullable<typeof cluster.topology>, nodes).warnings;
}

const ABSENCES: Record<string, (stage: BackupStage) => void> = {
  'a node is dead': ({ cluster }) => cluster.crash('n3'),
  'a disk hangs': ({ world }) => {
    world.disk('n3').behaviour.isHung = true;
  },
};

for (const [absence, cause] of Object.entries(ABSENCES))
  staged(`expired values of every kind make room while ${absence}`, { nodes: 3 }, async (t, stage) => {
    const db = await createApplication(stage, 'shop', SMALL);
    const admin = stage.adminClient();
    cause(stage);
    await db.set('first', 'v').catch(() => {});
    await stage.pause(3000);
    for (let at = 0; at < 120; at++) {
      await Promise.all([
        db.set(`plain${at}`, VALUE, { ttlMs: 300 }),
        db.set(`serial${at}`, VALUE, { ttlMs: 300, consistency: 'serial' }),
        db.hash(`hash${at}`).set('field', VALUE),
        ...[1, 2, 3, 4, 5, 6].map((part) => db.set(`small${at}.${part}`, 'x'.repeat(200), { ttlMs: 300 })),
      ]);
      await stage.call(0, 'pexpire', `shop:hash${at}`, '300');
      await stage.pause(200);
    }
    const forecast =
      /at the present rate .*the limit of application shop \(256 KiB\) is reached in \d+ (seconds|minutes)/;
    t.regex((await warningsOf(stage, admin)).join(), forecast);
    await stage.pause(5000);
    t.true(usedAt(stage, 'n1', 'shop') < 0.4 * LIMIT, `${usedAt(stage, 'n1', 'shop')}`);
  });

staged(
  'a watch does not keep so many deletions and expired counters that they fill the limit',
  {},
  async (t, stage) => {
    const db = await createApplication(stage, 'shop', SMALL);
    for (const counters of [false, true]) void Array.fromAsync(db.watch({ counters })).catch(() => {});
    const writes = [
      (key: string) => db.set(key, 'v').then(() => db.delete(key)),
      (key: string) => db.counter(key, { ttlMs: 100 }).add(1n),
      (key: string) => db.cas(key, undefined, 'v').then(() => db.delete(key)),
    ];
    for (const [kind, write] of writes.entries())
      for (let at = 0; at < 200; at++) {
        await write(`${kind}.${at}`.padEnd(1500, '.'));
        await stage.pause(100);
      }
    t.true(usedAt(stage, 'n1', 'shop') < LIMIT);
    await db.close();
  },
);

staged('a neighbour that is merely full leaves a watch its minute', {}, async (t, stage) => {
  const [db, full] = [await createApplication(stage, 'shop', SMALL), await createApplication(stage, 'full', SMALL)];
  for (let at = 0; !(await isRefused(full.set(`k${at}`, VALUE)));) at++;
  const watch = db.watch({ from: 'now' });
  const { token } = (await watch.next()).value as { token: string };
  await watch.return?.();
  await db.set('k', 'v').then(() => db.delete('k'));
  await full.delete('absent');
  await stage.pause(30_000);
  t.like((await db.watch({ from: token }).next()).value, { kind: 'delete', key: 'k' });
});

for (const store of ['leaderless store', 'Redis'])
  staged(`the empty elements of a list count in an application's ${store}`, {}, async (t, stage) => {
    const db = await createApplication(stage, 'shop', SMALL);
    const list = (store === 'Redis' ? db.atomic() : db).list('list');
    let pushed = 0;
    while (pushed < 2 * LIMIT && !(await isRefused(list.pushLast(Array(4000).fill(''))))) pushed += 4000;
    await stage.pause(3000);
    const { liveBytes = 0 } = stage.cluster.node('n1').store?.stats() ?? {};
    t.true(liveBytes > 0.8 * LIMIT && liveBytes < 1.3 * LIMIT, `${pushed} elements take ${liveBytes} bytes`);
    t.is(await list.popFirst(), '');
  });

const CACHE = { eviction: 'allkeys-lru', entriesMax: 100 } as const;

staged("a node's eviction takes keys only of an application that evicts any key", CACHE, async (t, stage) => {
  const policies = ['noeviction', 'volatile-lru', 'allkeys-lru'] as const;
  const dbs: Client[] = [];
  for (const eviction of policies) dbs.push(await createApplication(stage, eviction, { ...SMALL, eviction }));
  const fillCache = async (): Promise<number[]> => {
    for (let round = 0; round < 10; round++) {
      await Promise.all(Array.from({ length: 100 }, (_, at) => stage.db.set(`page${round}.${at}`, 'v')));
      await stage.pause(300);
    }
    return Promise.all(dbs.map(async (db) => (await Array.fromAsync(db.keys())).length));
  };
  for (const db of dbs)
    for (let at = 0; at < 10; at++)
      await Promise.all([db.set(`plain${at}`, 'v'), db.cas(`serial${at}`, undefined, 'v')]);
  t.deepEqual(await fillCache(), [20, 20, 0]);
  await operatorOf(stage).set('noeviction', { eviction: 'allkeys-lru' });
  t.deepEqual(await fillCache(), [0, 20, 0]);
});

staged(
  'a node with only the keys of applications refuses a write, and does not wait for eviction',
  CACHE,
  async (t, stage) => {
    const db = await createApplication(stage, 'shop', SMALL);
    let stored = 0;
    while (stored < 1000 && !(await isRefused(db.set(`k${stored}`, 'v')))) stored++;
    t.true(stored < 1000);
    t.is((await Array.fromAsync(db.keys())).length, stored);
  },
);

for (const nodes of [1, 6])
  staged(
    `on ${nodes} nodes the databases of a cache give up a lowered limit once`,
    { nodes, partitions: 16 },
    async (t, stage) => {
      const db = await createApplication(stage, 'cache', { memory: 2 * LIMIT, databases: 8, eviction: 'allkeys-lru' });
      const databases = Array.from({ length: 8 }, (_, at) => db.atomic(at));
      const entries = Array.from({ length: 50 }, (_, at): [string, string] => [`k${at}`, 'x'.repeat(1060)]);
      const sizes = (): Promise<number[]> =>
        Promise.all(databases.map(async (one) => (await Array.fromAsync(one.keys())).length));
      for (const database of databases) await database.setMany(entries);
      await stage.pause(1000);
      t.deepEqual(await sizes(), Array(8).fill(50));
      await operatorOf(stage).set('cache', { memory: Math.round(1.6 * LIMIT) });
      await stage.pause(2000);
      for (const size of await sizes()) t.true(size >= 39 && size <= 43, `${size}`);
    },
  );

staged('a database that cannot evict leaves the others only what is free', {}, async (t, stage) => {
  const db = await createApplication(stage, 'cache', { ...SMALL, eviction: 'volatile-lru' });
  for (let at = 0; at < 50; at++) await db.atomic(0).set(`k${at}`, VALUE);
  for (let at = 0; at < 50; at++) await db.atomic(1).set(`k${at}`, VALUE, { ttlMs: 60_000 });
  t.true(usedAt(stage, 'n1', 'cache') < LIMIT);
  await db.set('plain', 'v');
});

staged('status, log and a metric warn from 80 % of a limit, whichever door has written', {}, async (t, stage) => {
  const admin = stage.adminClient();
  const { telemetry } = stage.cluster.ports('n1');
  const writes: Record<string, (db: Client, key: string) => Promise<unknown>> = {
    plain: (db, key) => db.set(key, VALUE),
    redis: (db, key) => db.atomic(key.length % 2).set(key, VALUE),
    cache: (db, key) => db.atomic().set(key, VALUE),
  };
  const dbs = new Map<string, Client>();
  for (const name of Object.keys(writes))
    dbs.set(
      name,
      await createApplication(stage, name, { ...SMALL, eviction: name === 'cache' ? 'allkeys-lru' : 'noeviction' }),
    );
  const fillTo = async (keys: number): Promise<readonly string[]> => {
    for (const [name, db] of dbs) for (let at = 0; at < keys; at++) await isRefused(writes[name](db, `k${at}`));
    await stage.pause(200);
    return (await warningsOf(stage, admin)).map((text) => text.split(',')[0]).sort();
  };
  const states = (): unknown[] =>
    [...dbs.keys()].map((application) => telemetry.metric('application_limit_state', { application }));
  t.deepEqual(await fillTo(48), []);
  t.deepEqual(await fillTo(52), [
    'application plain has reached 82 % of its limit',
    'application redis has reached 82 % of its limit',
  ]);
  t.deepEqual(states(), [1, 1, 0]);
  t.is((await fillTo(70))[0], 'application plain has reached its limit');
  t.deepEqual(states(), [2, 1, 0]);
  t.like(await operatorOf(stage).show('plain'), { limitState: 'reached' });
  t.deepEqual(
    telemetry.lines.filter(({ event }) => event === 'limit-near').map(({ fields }) => fields.application),
    ['plain', 'redis'],
  );
});

for (const isRestarted of [false, true])
  staged(
    `a node that is ${isRestarted ? 'restarted' : 'left'} alone with its clock ahead deletes no value`,
    { nodes: 3 },
    async (t, stage) => {
      const { cluster, world } = stage;
      const db = await createApplication(stage, 'shop', SMALL);
      for (let at = 0; at < 40; at++) await db.set(`k${at}`, VALUE, { ttlMs: 600_000, consistency: 'all' });
      for (const name of isRestarted ? cluster.names : ['n1', 'n2']) cluster.crash(name);
      await stage.pause(3000);
      world.jumpWallClock('n3', 3_600_000);
      if (isRestarted) cluster.start(['n3']);
      await stage.pause(8000);
      cluster.start(['n1', 'n2']);
      await stage.pause(8000);
      t.is((await Array.fromAsync(db.keys())).length, 40);
    },
  );
