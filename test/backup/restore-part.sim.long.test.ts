import test from 'ava';
import { type PartOptions, RestorePart } from '../../src/backup/contents/restore-part.js';
import { intercepted } from '../harness/support/intercepted-client.js';
import { BackupStage } from './backup-stage.js';

const part = (options: PartOptions) => ({ part: new RestorePart(options) });
/** Too many for one step, so that the list is built under a staging key. */
const ELEMENTS = Array.from({ length: 2100 }, (_, at) => `${at}`);
const SHOP = { 'shop:0': 'v', 'shop:1': 'v', 'shop:list': ELEMENTS.length };
const ALL = { ...SHOP, mail0: 'v' };

async function backedUp(...databases: number[]): Promise<BackupStage> {
  const stage = new BackupStage();
  for (const database of databases) {
    await stage.fill(database, 'shop:', 2);
    await stage.fill(database, 'mail', 1);
    await stage.run(database, 'rpush', 'shop:list', ...ELEMENTS);
  }
  await stage.backup();
  return stage;
}

for (const [database, as] of [
  [0, 5],
  [3, 0],
  [18, 19],
]) {
  test(`database ${database} is restored as ${as} beside all others, by a key with rights only there`, async (t) => {
    const stage = await backedUp(database, 7, 30);
    await stage.run(database, 'set', 'mail0', 'later');
    await stage.run(7, 'del', 'mail0');
    await stage.run(30, 'flushdb');
    const options = { ...part({ database, as }), client: await stage.restricted({ databases: [as], flush: false }) };
    t.like(await stage.restore(options), { keys: 4, written: 4, databases: { [database]: 4 } });
    const found = [
      await stage.contents(as),
      await stage.contents(database),
      await stage.contents(7),
      await stage.contents(30),
    ];
    t.deepEqual(found, [ALL, { ...ALL, mail0: 'later' }, SHOP, {}]);
    await t.throwsAsync(stage.restore(options), { message: new RegExp(`has keys in database ${as}`) });
  });
}

test('a prefix is restored into databases in use, which serve meanwhile, by a key with rights only to it', async (t) => {
  const stage = await backedUp(3, 18);
  await stage.fill(40, 'shop:', 1);
  const writer = await stage.restricted({ write: ['shop:'], databases: [3, 18] });
  const client = intercepted(writer, async () => t.is(await stage.call(18, 'get', 'mail0'), 'later'));
  for (const database of [3, 18]) {
    await stage.run(database, 'set', 'mail0', 'later');
    await t.throwsAsync(stage.restore(part({ prefix: 'shop:' })), {
      message: new RegExp(`begin with "shop:" in database ${database}`),
    });
    for (const name of Object.keys(SHOP)) await stage.run(database, 'del', name);
  }
  t.like(await stage.restore({ ...part({ prefix: 'shop:' }), client }), { written: 6 });
  for (const database of [3, 18]) t.deepEqual(await stage.contents(database), { ...ALL, mail0: 'later' });

  await stage.run(18, 'mset', 'shop:0', 'changed', 'shop:new', 'new');
  await stage.restore({ ...part({ prefix: 'shop:', database: 18 }), client, existing: 'overwrite' });
  t.deepEqual(await stage.contents(18), { ...ALL, mail0: 'later', 'shop:new': 'new' });
});

test('a part has the counters of database 0 that begin with its prefix, and other parts have none', async (t) => {
  const [stage, fresh] = [new BackupStage(1), new BackupStage(2)];
  for (const name of ['shop:sold', 'mails']) await stage.settle(stage.db.counter(name).add(5n));
  await stage.backup();
  const counters = async (options: PartOptions) =>
    (await fresh.restore({ ...part(options), target: stage.target() })).countersWritten;
  t.deepEqual(
    [await counters({ database: 1 }), await counters({ database: 0, as: 1 }), await counters({ prefix: 'shop:' })],
    [0, 0, 1],
  );
  t.deepEqual(await fresh.settle(Promise.all(['shop:sold', 'mails'].map((name) => fresh.db.getQuorumCounter(name)))), [
    5n,
    0n,
  ]);
});

test('a merge into an atomic database keeps a key that a client writes after it was found missing', async (t) => {
  const stage = await backedUp(18);
  await stage.run(18, 'flushdb');
  const client = intercepted(stage.db, async (names) => {
    t.is(typeof (await stage.call(18, 'dbsize')), 'number');
    if (names.includes('mset')) await stage.call(18, 'set', 'shop:1', 'its own');
    if (names.includes('copy')) await stage.call(18, 'rpush', 'shop:list', 'its own');
  });
  t.like(await stage.restore({ ...part({ database: 18 }), client, existing: 'merge' }), { written: 2, kept: 2 });
  t.deepEqual(await stage.contents(18), { ...ALL, 'shop:1': 'its own', 'shop:list': 1 });
});

test('a database that gets a key after it was found empty is neither flushed nor locked', async (t) => {
  const [from, stage] = [await backedUp(18), new BackupStage(2)];
  const client = intercepted(
    stage.db,
    (names) => names.includes('memdb.versions') && stage.call(18, 'set', 'job', 'new'),
  );
  const options = { ...part({ database: 18 }), target: from.target() };
  await t.throwsAsync(stage.restore({ ...options, client }), { code: 'cluster-not-empty' });
  t.deepEqual(await stage.contents(18), { job: 'new' });
  t.like(await stage.restore({ target: from.target(), existing: 'merge' }), { databasesKept: [18] });
  await stage.run(18, 'flushdb');
  await stage.restore(options);
  t.deepEqual(await stage.contents(18), ALL);
});

test('a merge completes the interrupted restore of one database', async (t) => {
  const stage = await backedUp(18);
  const options = part({ database: 18, as: 19 });
  const client = intercepted(stage.db, (names) => names.includes('rpush') && Promise.reject(new Error('killed')));
  await t.throwsAsync(stage.restore({ ...options, client }), { message: 'killed' });
  await t.throwsAsync(stage.restore(options), { message: /LOADING.*--merge/ });
  await stage.restore({ ...options, existing: 'merge' });
  t.deepEqual(await stage.contents(19), ALL);
});

test('a merge amid writes and dying nodes loses no write of a client, and brings back every other key', async (t) => {
  for (let seed = 1; seed <= 3; seed++) {
    const stage = new BackupStage(seed, { nodes: 3 });
    const { world, cluster } = stage;
    const names = Array.from({ length: 1500 }, (_, at) => `k${at}`);
    await stage.run(18, 'mset', ...names.flatMap((name) => [name, 'old']));
    await stage.backup();
    await stage.run(18, 'flushdb');
    const written = new Set<string>();
    let steps = 0;
    const client = intercepted(stage.db, async () => {
      if (++steps === 2 + seed) cluster.crash(`n${seed}`, { powerLoss: true });
      const name = world.random.pick(names);
      if (steps < 60) await stage.call(18, 'set', name, 'new').then(() => written.add(name));
    });
    await stage.restore({ ...part({ database: 18 }), client, existing: 'merge' });
    t.true(written.size > 10);
    t.deepEqual(
      await stage.contents(18),
      Object.fromEntries(names.map((name) => [name, written.has(name) ? 'new' : 'old'])),
    );
  }
});

test('a name that would lead from database 0 into another is refused before the first write', async (t) => {
  const stage = new BackupStage();
  await stage.fill(3, 'k', 5);
  await stage.run(3, 'set', '\xffdb\x05name', 'v');
  await stage.backup();
  await t.throwsAsync(stage.restore(part({ database: 3, as: 0 })), { message: /database 0 cannot have a key named/ });
  t.deepEqual([await stage.contents(0), await stage.contents(5)], [{}, {}]);
});

test('options of a part that do not go together are refused', (t) => {
  t.throws(() => part({ as: 19 }), { message: /--as needs --database/ });
  t.throws(() => part({ database: 18, as: 3 }), { message: /is atomic/ });
  t.throws(() => part({ database: 3, as: 18 }), { message: /is not atomic/ });
  t.throws(() => part({ prefix: '' }), { message: /--prefix is empty/ });
});
