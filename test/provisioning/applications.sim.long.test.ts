import type { Client } from '@memdb/client';
import { isBalanced, parseUrl, type WireTopology } from '@memdb/protocol';
import test from 'ava';
import { Applications, type WithUrls } from '../../src/provisioning/applications.js';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { applicationClient, operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { crowdingApplications, operatorOf } from './staged-applications.js';

const LIMIT = 256 * 1024;
const SMALL = { memory: LIMIT, databases: 2 };
const VALUE = 'x'.repeat(4096);

const clientOf = ({ cluster, ports }: BackupStage, access: WithUrls): Client =>
  applicationClient(cluster, ports, access);

staged(
  'with a node down, two applications get every call of the client, and do not meet',
  { nodes: 3 },
  async (t, stage) => {
    stage.cluster.crash('n1');
    const made = await Promise.all(['shop', 'shop2'].map((name) => operatorOf(stage).create(name, SMALL)));
    t.regex(made[0].warnings[0], /is away/);
    for (const db of made.map((one) => clientOf(stage, one))) {
      const watch = db.watch({ from: 'now' });
      await watch.next();
      t.true(await db.cas('k', undefined, '1'));
      t.like((await watch.next()).value, { kind: 'put', key: 'k' });
      t.like(await db.quorumGet('k'), { value: '1' });
      t.is(await db.counter('visits').add(1n, { consistency: 'serial' }), 1n);
      t.truthy(await db.tryLock('report'));
      t.is(await db.atomic().get('a'), undefined);
      await db.atomic().set('a', '1');
      await t.throwsAsync(db.atomic(2).get('a'), { message: /0 to 1/ });
      t.is((await db.admin.status()).applications, undefined);
    }
    const bare = applicationClient(stage.cluster, stage.ports, made[0], { keyPrefix: '' });
    t.deepEqual((await Array.fromAsync(bare.keys())).filter((key) => key.startsWith('shop')).sort(), [
      'shop:k',
      'shop:report',
    ]);
    await t.throwsAsync(bare.get('shop2:k'), { code: 'not-permitted', message: /begin with "shop:"/ });
    await t.throwsAsync(bare.counter('shop2:visits').get(), { code: 'not-permitted' });
    await t.throwsAsync(bare.database(1).get('shop:k'), { code: 'not-permitted' });
  },
);

staged(
  'create refuses a name that is bad, taken or has data, and passes over databases in use',
  {},
  async (t, stage) => {
    const operator = operatorOf(stage);
    await Promise.all([stage.db.set('a:1', ''), stage.db.counter('b:1').add(1n), stage.db.database(33).set('k', '')]);
    await operator.create('c', SMALL);
    for (const name of ['a', 'b', 'c']) await t.throwsAsync(operator.create(name, SMALL), { code: 'name-in-use' });
    await t.throwsAsync(operator.create('d:e', SMALL), { code: 'usage' });
    await t.throwsAsync(operator.create('d', { memory: 'much' }), { code: 'usage' });
    t.like((await operator.registry.read()).newest.all, [{ name: 'c', first: 34 }]);
    const stranger = new Applications({
      ...operatorOptions(stage.cluster, stage.ports, 1000),
      root: () => new Uint8Array(32),
    });
    await t.throwsAsync(stranger.create('d', SMALL), { code: 'no-root-secret' });
  },
);

for (const nodes of [1, 6])
  staged(
    `on ${nodes} nodes one limit covers every kind of data, and deletions and renewals go on`,
    { nodes, partitions: 16 },
    async (t, stage) => {
      const operator = operatorOf(stage);
      const db = clientOf(stage, await operator.create('shop', SMALL));
      const lock = await db.lock('report', { leaseMs: 3000 });
      const writes = [
        (key: string) => db.set(key, VALUE),
        (key: string) => db.cas(key, undefined, VALUE),
        (key: string) => db.hash('h').set(key, VALUE),
        (key: string) => db.atomic(0).set(key, VALUE),
        (key: string) => db.atomic(1).set(key, VALUE),
      ];
      let stored = 0;
      for (let at = 0; at < 75; at++) {
        stored += await writes[at % 5](`k${at}`).then(
          () => 1,
          () => 0,
        );
        await stage.pause(100);
      }
      t.true(stored >= 58 && stored <= 66, `${stored}`);
      for (const write of [...writes, (key: string) => db.counter(key).add(1n)])
        await t.throwsAsync(write('more'), { code: 'memory-full' });
      t.true(await db.cas('k1', VALUE, VALUE));
      await stage.pause(15_000);
      t.false(lock.signal.aborted);
      await Promise.all([db.delete('k0'), db.delete('h'), db.atomic(0).delete('k3')]);
      await stage.pause(500);
      for (const [at, write] of writes.entries()) await write(`again${at}`);
    },
  );

staged(
  'the databases of an application that evicts share its limit, and leave room for plain keys',
  {},
  async (t, stage) => {
    const operator = operatorOf(stage);
    const db = clientOf(stage, await operator.create('cache', SMALL));
    await operator.set('cache', { eviction: 'allkeys-lru' });
    for (let at = 0; at < 300; at++) await db.atomic(at < 100 ? 0 : at % 2).set(`k${at}`, VALUE);
    await db.set('plain', VALUE);
    t.true((await operator.show('cache')).usedBytes <= LIMIT);
    t.true((await Array.fromAsync(db.atomic(1).keys())).length > 15);
  },
);

staged('limits that do not fit a node get a warning', { memoryBytesMax: 2 ** 24 }, async (t, stage) => {
  t.deepEqual((await operatorOf(stage).create('a', { memory: Math.floor(2 ** 25 / 3) })).warnings, []);
  t.regex((await operatorOf(stage).create('b', SMALL)).warnings[0], /add up to/);
});

staged('both secrets work until a rotation is finished', { nodes: 3 }, async (t, stage) => {
  const operator = operatorOf(stage);
  const old = clientOf(stage, await operator.create('shop', SMALL));
  await t.throwsAsync(operator.finishRotation('shop'), { code: 'not-rotating' });
  const second = await operator.rotate('shop');
  const db = clientOf(stage, second);
  await old.set('k', 'old');
  await db.ready();
  await stage.pause(500);
  const before = (await operator.show('shop')).oldConnections?.map(({ address }) => address);
  t.is(before?.length, 3, 'one to each node');
  const finished = operator.finishRotation('shop');
  for (let at = 0; at < 40; at++) t.is(await stage.pause(100).then(() => db.get('k')), 'old');
  t.is((await finished).state, 'active');
  t.deepEqual((await finished).oldConnections?.map(({ address }) => address).sort(), before?.sort());
  await t.throwsAsync(old.get('k'));
});

staged('a rotation ends when the connections of the earlier secret have closed', { redis: true }, async (t, stage) => {
  const operator = operatorOf(stage);
  const access = await operator.create('shop', SMALL);
  await clientOf(stage, access).set('k', 'v');
  await new RedisConnection(stage.ports, 'n1', [['AUTH', redisPassword(parseUrl(access.clientUrl).secret)]]).settled;
  await operator.rotate('shop');
  const { admin } = stage.adminClient();
  const { oldConnections, warnings } = await operator.finishRotation('shop');
  t.deepEqual(
    (await admin.connections(1)).filter(({ clientKey }) => clientKey === access.keyId),
    [],
  );
  t.deepEqual([oldConnections?.length, warnings], [2, []]);
});

staged('the end of a rotation names a connection that comes late, and warns if it stays open', {}, async (t, stage) => {
  const options = operatorOptions(stage.cluster, stage.ports, 10_000);
  const [operator, { admin }] = [new Applications(options), options.client];
  await clientOf(stage, await operator.create('shop', SMALL)).set('k', 'v');
  await operator.rotate('shop');
  const open = await admin.connections(1);
  let listings = 0;
  admin.connections = async () => (listings++ === 0 ? [] : open);
  const { oldConnections = [], warnings } = await operator.finishRotation('shop');
  t.is(oldConnections.length, 1);
  t.regex(warnings.join(), /node 1 has not yet closed all connections/);
});

staged(
  'a removal waits for a node that is away, and a later application inherits nothing',
  { nodes: 3 },
  async (t, stage) => {
    const operator = operatorOf(stage);
    const old = clientOf(stage, await operator.create('shop', SMALL));
    await Promise.all([
      old.set('k', 'v'),
      old.counter('c').add(1n),
      old.counter('c').add(1n, { consistency: 'serial' }),
      old.atomic(1).set('a', 'v'),
    ]);
    stage.cluster.crash('n3');
    await operator.remove('shop');
    await stage.pause(15_000);
    t.deepEqual([await Array.fromAsync(stage.db.keys()), await Array.fromAsync(stage.db.counters())], [[], []]);
    await t.throwsAsync(stage.db.set('shop:k', ''), { code: 'not-permitted' });
    await t.throwsAsync(operator.create('shop', SMALL), { message: /is back or removed/ });
    stage.cluster.start(['n3']);
    while (stage.cluster.node('n1').topology?.applications?.all.length !== 0) await stage.pause(1000);
    const db = clientOf(stage, await operator.create('shop', SMALL));
    await t.throwsAsync(old.set('k', 'late'));
    t.deepEqual(
      [await db.get('k'), await db.counter('c').get(), await db.atomic(1).get('a')],
      [undefined, 0n, undefined],
    );
  },
);

test.serial(
  'a whole restore brings applications back with their secrets, and gives nobody the data of another',
  async (t) => {
    const [from, to, taken] = [1, 2, 3].map((seed) => new BackupStage(seed, { awaits: true }));
    const access = await from.settle(operatorOf(from).create('shop', SMALL));
    await from.settle(clientOf(from, access).atomic().set('a', 'v'));
    await from.backup();
    const target = from.target();
    t.regex((await to.restore({ target })).shortfalls[0], /admin key/);
    t.deepEqual(
      (await to.restore({ target, existing: 'merge', client: await to.admin(), keepsSecrets: true })).shortfalls,
      [],
    );
    t.is(await to.settle(clientOf(to, access).atomic().get('a')), 'v');
    await taken.settle(operatorOf(taken).create('blog', SMALL));
    await t.throwsAsync(taken.restore({ target }), { message: /application blog has other databases/ });
  },
);

staged(
  'tombstones of absent keys do not pile up beyond the limit while a node is away',
  { nodes: 3 },
  async (t, stage) => {
    const operator = operatorOf(stage);
    const db = clientOf(stage, await operator.create('shop', { memory: '64KiB' }));
    await db.set('there', 'v');
    stage.cluster.crash('n3');
    const deleteMany = async (): Promise<void> => {
      for (let at = 0; at < 100; at++) await db.delete(`${at}`.padEnd(900));
    };
    await t.throwsAsync(deleteMany, { code: 'memory-full', message: /tombstone/ });
    await db.delete('there');
  },
);

test.serial('a restore that an application would evict is refused, or says so', async (t) => {
  const stage = new BackupStage(1, { awaits: true });
  const operator = operatorOf(stage);
  await stage.settle(operator.create('cache', SMALL));
  await stage.fill(32, 'k', 40, VALUE);
  await stage.backup();
  await stage.run(32, 'flushdb');
  await stage.settle(operator.set('cache', { memory: '64KiB', eviction: 'allkeys-lru' }));
  await t.throwsAsync(stage.restore(), { message: /application cache would hold/ });
  t.regex((await stage.restore({ skipsSizeCheck: true })).shortfalls[0], /evicts what exceeds/);
});

test.serial(
  'a whole restore spreads the applications before their data, and brings back one that was overfull',
  async (t) => {
    const [from, to] = [1, 6].map((nodes) => new BackupStage(nodes, { awaits: true, nodes, partitions: 16 }));
    const operator = operatorOf(from);
    for (const one of crowdingApplications(to.cluster.topology as WireTopology, 2, LIMIT)) {
      await from.settle(operator.registry.change(one.name, () => one));
      await from.fill(one.first, 'k', 10, VALUE);
      for (let at = 0; at < 50; at++) await from.run(0, 'hset', `${one.name}:h${at}`, 'f', VALUE);
      await from.settle(operator.set(one.name, { memory: '64KiB' }));
    }
    await from.backup();
    let whenWriting = to.cluster.topology as WireTopology;
    const onWriting = (): void => {
      whenWriting = to.cluster.topology as WireTopology;
    };
    t.like(await to.restore({ target: from.target(), client: await to.admin(), onWriting, keepsSecrets: true }), {
      shortfalls: [],
      written: 120,
    });
    t.deepEqual([whenWriting.applications?.all.length, isBalanced(whenWriting)], [2, true]);
    t.deepEqual(to.cluster.topology?.applications?.all, from.cluster.topology?.applications?.all);
  },
);

test.serial(
  'a whole restore is judged by the placement to come, and enters no application if it does not fit',
  async (t) => {
    const from = new BackupStage(1, { awaits: true });
    const [small, enough] = [2, 4].map(
      (mebibytes) =>
        new BackupStage(6, { awaits: true, nodes: 6, partitions: 16, memoryBytesMax: mebibytes * 2 ** 20 }),
    );
    for (const one of crowdingApplications(small.cluster.topology as WireTopology, 2, 2 ** 22)) {
      await from.settle(operatorOf(from).registry.change(one.name, () => one));
      await from.fill(one.first, 'k', 64, 'x'.repeat(30_000));
    }
    await from.backup();
    await t.throwsAsync(small.restore({ target: from.target(), client: await small.admin() }), {
      code: 'does-not-fit',
    });
    t.is(small.cluster.topology?.applications, undefined);
    t.like(await enough.restore({ target: from.target(), client: await enough.admin() }), { written: 128 });
  },
);

staged('a new application has no database in use', {}, async (t, stage) => {
  await operatorOf(stage).create('shop', { memory: LIMIT });
  await stage.pause(1500);
  t.deepEqual((await stage.db.admin.status()).databases, []);
});
