import { databaseKeyPrefix, MemDbError, parseUrl, viewOf } from '@memdb/protocol';
import test from 'ava';
import { rootKeyOf } from '../../src/model/root-keys.js';
import { findApplication } from '../../src/provisioning/application-registry.js';
import { Applications } from '../../src/provisioning/applications.js';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { applicationClient, operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { createApplication, operatorOf } from './staged-applications.js';

const memory = '1MiB';

staged('the fifteenth application is told how to make room, and then a hundred work', {}, async (t, stage) => {
  const operator = operatorOf(stage);
  const names = Array.from({ length: 100 }, (_, at) => `app${at}`);
  for (const name of names.slice(0, 14)) await operator.create(name, { memory });
  await t.throwsAsync(operator.create('more', { memory }), {
    code: 'no-free-databases',
    message: /empty ones back, as with memdb app set app0 --databases 1/,
  });
  for (const name of names.slice(0, 14))
    t.like(await operator.set(name, { databases: 2 }), { databases: 2, warnings: [] });
  await t.throwsAsync(operator.create('more', { memory }), { message: /ask for fewer with --databases 14/ });
  for (const name of names.slice(14)) await operator.create(name, { memory, databases: 2 });
  for (const name of names) {
    await using db = applicationClient(stage.cluster, stage.ports, await operator.show(name));
    for (const store of [db, db.atomic(0), db.atomic(1)]) {
      await store.set(name, 'v');
      t.deepEqual(await Array.fromAsync(store.keys()), [name]);
    }
  }
});

staged('only empty databases are given back, and free ones can be taken again', { nodes: 3 }, async (t, stage) => {
  const operator = operatorOf(stage);
  const db = await createApplication(stage, 'shop', { memory, databases: 4 });
  await Promise.all([db.atomic(0).set('k', 'stays'), db.atomic(2).set('k', 'v')]);
  await t.throwsAsync(operator.set('shop', { databases: 1, memory: '2MiB' }), {
    code: 'database-in-use',
    message: /keys in database 2. Delete them, or keep 3/,
  });
  for (const databases of [0, 17, 1.5, Number.NaN])
    await t.throwsAsync(operator.set('shop', { databases }), { code: 'usage' });
  const {
    revision,
    all: [held],
  } = (await operator.registry.read()).newest;
  for (const next of [
    { ...held, count: 1 },
    { ...held, shrinking: { count: 1, stage: 'checking' } as const },
  ])
    await t.throwsAsync(stage.adminClient().admin.change({ kind: 'application', revision, name: 'shop', next }), {
      message: /keeps its databases/,
    });
  await db.atomic(2).delete('k');
  t.like(await operator.set('shop', { databases: 1 }), {
    databases: 1,
    limitBytes: 2 ** 20,
    returningDatabases: undefined,
  });
  await t.throwsAsync(db.atomic(2).get('k'), { code: 'not-permitted' });
  await stage.db.database(35).set('k', 'of another');
  await t.throwsAsync(operator.set('shop', { databases: 4 }), { code: 'no-free-databases' });
  const later = applicationClient(stage.cluster, stage.ports, await operator.show('shop'));
  await later.atomic(0).get('k');
  await operator.set('shop', { databases: 3 });
  await stage.pause(3000);
  await t.throwsAsync(later.atomic(2).get('k'), { message: /0 to 0/ });
  await stage.pause(100);
  for (const client of [db, later]) await client.atomic(2).set('k', 'again');
  t.is(await db.atomic(0).get('k'), 'stays');
});

staged('an empty database stays while a program has selected it', { redis: true }, async (t, stage) => {
  const operator = operatorOf(stage);
  const { secret } = parseUrl((await operator.create('shop', { memory, databases: 3 })).clientUrl);
  await new RedisConnection(stage.ports, 'n1', [
    ['AUTH', redisPassword(secret)],
    ['SELECT', '1'],
  ]).settled;
  await t.throwsAsync(operator.set('shop', { databases: 1 }), { message: /from \S+ has selected database 1\./ });
  t.like(await operator.set('shop', { databases: 2 }), { databases: 2 });
});

staged('no database is given back while a live node does not list its connections', { nodes: 3 }, async (t, stage) => {
  await operatorOf(stage).create('shop', { memory, databases: 2 });
  const options = operatorOptions(stage.cluster, stage.ports, 10_000);
  const { admin } = options.client;
  const [connections, status] = [admin.connections.bind(admin), admin.status.bind(admin)];
  const silence = (): Promise<never> => Promise.reject(new MemDbError('timeout', 'No answer came.'));
  const refusal = { code: 'nodes-missing', message: /keeps its databases, because node 2 has not listed/ };
  admin.connections = (node, given) => (node === 2 ? silence() : connections(node, given));
  await t.throwsAsync(new Applications(options).set('shop', { databases: 1 }), refusal);
  // Only the other nodes hear it now.
  admin.status = (node, given) => (node === 2 ? silence() : status(node, given));
  await t.throwsAsync(new Applications(options).set('shop', { databases: 1 }), refusal);
  t.like(await operatorOf(stage).show('shop'), { databases: 2 });
});

staged('a write that comes just before the closing keeps its database', { nodes: 3 }, async (t, stage) => {
  const db = await createApplication(stage, 'shop', { memory, databases: 2 });
  const refused = t.throwsAsync(operatorOf(stage).set('shop', { databases: 1 }), {
    message: /has written to one of them meanwhile/,
  });
  while (stage.cluster.names.every((name) => stage.cluster.node(name).reconfigurer?.waiting.length === 0))
    await stage.pause(1);
  await db.atomic(1).set('k', 'late');
  await refused;
  await stage.pause(3000);
  t.is(await db.atomic(1).get('k'), 'late');
});

staged(
  'databases stay closed while a node is away, and then refuse what was sent before',
  { nodes: 3 },
  async (t, stage) => {
    const [operator, { cluster }] = [operatorOf(stage), stage];
    await operator.create('shop', { memory, databases: 2 });
    const { epoch = 0, hashSeed = 0 } = cluster.topology ?? {};
    const isBusy = (): boolean =>
      cluster.names.some((name) => cluster.node(name).replication?.keys.isBusyWith(rootKeyOf(32, hashSeed).hash));
    const seen = new Set([isBusy()]);
    for (
      const write = stage.db
        .database(32)
        .set('k', 'v')
        .then(() => true);
      !(await Promise.race([write, stage.pause(1)]));
    )
      seen.add(isBusy());
    t.deepEqual([...seen], [false, true], 'a stage would wait for that write');
    cluster.crash('n3');
    t.like(await operator.set('shop', { databases: 1 }), { databases: 1, returningDatabases: 1 });
    await stage.pause(10_000);
    await t.throwsAsync(stage.db.database(33).set('k', 'v'), { message: /gives it back/ });
    cluster.start(['n3']);
    await operator.registry.until((view) => findApplication(view, 'shop')?.count === 1, 60_000);
    await stage.pause(500);
    await stage.db.database(33).set('k', 'v');
    const root = databaseKeyPrefix(33);
    t.truthy(
      cluster
        .node('n1')
        .replication?.applications.refusalOfWrite('no-value', 0, viewOf(root), 0, root.length, epoch, false),
    );
  },
);

test.serial('an application that gives databases back can be backed up, restored and removed', async (t) => {
  const [from, to] = [3, 1].map((nodes) => new BackupStage(nodes, { awaits: true, nodes }));
  await from.settle(createApplication(from, 'shop', { memory, databases: 2 }).then((db) => db.atomic().set('k', 'v')));
  from.cluster.crash('n3');
  await from.settle(operatorOf(from).set('shop', { databases: 1 }));
  await from.backup();
  t.deepEqual((await to.restore({ target: from.target(), client: await to.admin() })).shortfalls, []);
  t.like(await to.settle(operatorOf(to).show('shop')), { databases: 2 });
  t.like(await from.settle(operatorOf(from).remove('shop')), { state: 'removing', databases: 2 });
});
