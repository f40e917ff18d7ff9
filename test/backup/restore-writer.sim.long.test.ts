import test from 'ava';
import { RestorePart } from '../../src/backup/contents/restore-part.js';
import { applySettings } from '../../src/backup/restore/restore-settings.js';
import { restoreMarginOf } from '../../src/migrate/target/raise-stamps.js';
import { intercepted } from '../harness/support/intercepted-client.js';
import { BackupStage, stopAt } from './backup-stage.js';

const MIB: number = 2 ** 20;
const LONG = 'x'.repeat(10_000);

async function backedUp(fill: (stage: BackupStage) => Promise<unknown>): Promise<BackupStage> {
  const stage = new BackupStage();
  await fill(stage);
  await stage.backup();
  return stage;
}

async function fillTwoDatabases(stage: BackupStage): Promise<void> {
  for (const database of [32, 48]) await stage.fill(database, 'k', 5);
}

function setMany(stage: BackupStage, prefix: string, length: number, value: string): Promise<unknown> {
  return stage.settle(stage.db.setMany(Array.from({ length }, (_, at) => [prefix + at, value])));
}

async function configure(stage: BackupStage, settings: Record<string, string>): Promise<void> {
  const options = {
    client: await stage.admin(),
    timeoutMs: 5000,
    nowMs: () => stage.world.nowMs,
    pause: (ms: number) => stage.pause(ms),
  };
  const { error } = await stage.settle(
    applySettings(
      Object.entries(settings).map(([name, value]) => ({ name, value })),
      options,
    ),
  );
  if (error !== undefined) throw error;
}

test('all atomic databases are LOADING before the download, and a resumed restore knows which were complete', async (t) => {
  const [from, to] = [await backedUp(fillTwoDatabases), new BackupStage(2)];
  const { gate, reached, resume } = stopAt((_, name) => name.startsWith('data/'));
  const client = intercepted(
    to.db,
    (names, database) => database === 48 && names.includes('mset') && Promise.reject(new Error('killed')),
  );
  const first = to.beginRestore({ target: from.target(gate), client });
  await to.settle(reached);
  for (const database of [32, 48]) t.regex(JSON.stringify(await to.run(database, 'set', 'heartbeat', '1')), /LOADING/);
  resume();
  await t.throwsAsync(to.settle(first), { message: 'killed' });
  t.true(Number(await to.run(32, 'memdb.versions', 'k1')) > restoreMarginOf(1));
  t.is(await to.run(32, 'del', 'k0', 'k1', 'k2', 'k3', 'k4'), 5);
  const other = await to.restore({
    target: (await backedUp((stage) => stage.fill(0, 'k', 1))).target(),
    existing: 'merge',
  });
  t.regex(other.shortfalls.join(), /database 48 stays LOADING/);
  const again = { target: from.target(), existing: 'merge' } as const;
  await t.throwsAsync(to.restore({ ...again, client }), { message: 'killed' });
  const { databasesDone, shortfalls } = await to.restore(again);
  t.deepEqual([databasesDone, shortfalls, await to.run(32, 'dbsize'), await to.run(48, 'dbsize')], [[32], [], 0, 5]);
});

test('a merge that leaves a database alone falls short until that has all keys of the backup', async (t) => {
  const [from, to] = [await backedUp(fillTwoDatabases), new BackupStage(2)];
  await to.fill(48, 'heartbeat', 9);
  const merge = { target: from.target(), existing: 'merge' } as const;
  await t.throwsAsync(to.restore({ target: from.target() }), { code: 'cluster-not-empty' });
  t.is(await to.run(32, 'dbsize'), 0);
  t.regex((await to.restore(merge)).shortfalls.join(), /^database 48 is not restored.*lacks 5.*--database 48 --merge/);
  await to.restore({ ...merge, part: new RestorePart({ database: 48 }) });
  t.deepEqual((await to.restore(merge)).shortfalls, []);
});

test('a restore names a key that is gone at its end, although new keys make up for it, and none that has expired', async (t) => {
  const from = await backedUp(async (stage) => {
    await setMany(stage, 'k', 1100, 'v');
    await stage.run(3, 'set', 'brief', 'v', 'px', '5000');
    await stage.run(18, 'set', 'brief', 'v', 'px', '5000');
  });
  const to = new BackupStage(2);
  const client = intercepted(
    to.db,
    (names) => names.includes('dbsize') && Promise.all([to.db.delete('k7'), to.db.set('new', 'v'), to.pause(6000)]),
  );
  t.like(await to.restore({ target: from.target(), client }), { written: 1102, missing: 1, shortfalls: { length: 1 } });
  t.deepEqual(to.warnings, ['the key "k7" of database 0 is missing']);
  const checked: number[] = [];
  const other = new BackupStage(3);
  await other.run(0, 'set', 'k9', 'its own');
  t.like(await other.restore({ target: from.target(), existing: 'merge', onChecked: (keys) => checked.push(keys) }), {
    differing: 1,
    missing: 0,
  });
  t.true(checked.length < 20, 'a few pages of a scan spare reading the other keys');
});

test('a restore needs no scan if the counts of the nodes are right, unless they hold a deletion', async (t) => {
  const from = await backedUp((stage) => setMany(stage, 'k', 1100, 'v').then(() => stage.fill(18, 'k', 1)));
  await new BackupStage(2).restore({ target: from.target(), onChecked: () => t.fail('it has scanned') });
  const to = new BackupStage(3, { nodes: 3 });
  const client = intercepted(
    to.db,
    (names) => names.includes('dbsize') && Promise.all([to.db.delete('k7'), to.db.set('new', 'v')]),
  );
  t.like(await to.restore({ target: from.target(), client }), { missing: 1 });
});

test('a merge names the keys and counters that it keeps with another value, and no others', async (t) => {
  const stage = await backedUp(async (one) => {
    for (const name of ['same', 'changed']) {
      await one.settle(one.db.counter(name).add(5n));
      await one.run(0, 'set', name, 'v');
      await one.run(1, 'rpush', name, 'a', 'b');
      await one.run(2, 'zadd', name, '0.1', 'a', 'inf', 'b', '1e21', 'c', '5e-324', 'd');
      await one.run(3, 'xadd', name, '1-1', 'f', 'v');
      await one.run(18, 'hsetex', name, 'ex', '900', 'fields', '1', 'f', 'v');
    }
  });
  await stage.settle(stage.db.counter('changed').add(1n));
  await stage.run(0, 'set', 'changed', 'w');
  await stage.run(1, 'rpush', 'changed', `${await stage.run(1, 'lpop', 'changed')}`);
  await stage.run(2, 'zincrby', 'changed', '1', 'a');
  await stage.run(18, 'hset', 'changed', 'f', 'w');
  t.like(await stage.restore({ existing: 'merge' }), { differing: 4, countersDiffering: 1, shortfalls: { length: 0 } });
  t.deepEqual(stage.warnings, [
    'the counter "changed" stays at 6, and the backup has 5',
    ...[0, 1, 2, 18].map(
      (database) => `the key "changed" of database ${database} differs from the backup, and stays as it is`,
    ),
  ]);
});

test('a restore that does not fit writes nothing, and with the flag reports what was evicted', async (t) => {
  const target = (await backedUp((stage) => setMany(stage, 'k', 500, LONG))).target();
  for (const limit of [{ memoryBytesMax: 4 * MIB }, { entriesMax: 400 }]) {
    const to = new BackupStage(2, { ...limit, eviction: 'lru' });
    await t.throwsAsync(to.restore({ target }), {
      message: /node 1 would get.*storage.max_(memory|entries).*--skip-size-check/,
    });
    t.deepEqual(await to.contents(0), {});
    const { missing, shortfalls } = await to.restore({ target, skipsSizeCheck: true });
    t.true(missing >= 100);
    t.regex(shortfalls.join(), /have evicted \d+ keys.*of 500 keys are missing/);
  }
  const spread = new BackupStage(3, { nodes: 2, replicationFactor: 1, memoryBytesMax: 4 * MIB });
  t.like(await spread.restore({ target }), { written: 500, missing: 0 });
});

for (const database of [3, 18]) {
  test(`the keys that database ${database} has already need no room again, but a copy beside them does`, async (t) => {
    const stage = new BackupStage(1, { memoryBytesMax: 8 * MIB });
    await stage.fill(database, 'k', 400, LONG);
    await stage.backup();
    await stage.run(database, 'del', 'k1');
    await stage.world.play(stage.world.nowMs + 5000);
    await t.throwsAsync(stage.restore({ part: new RestorePart({ database, as: database + 1 }) }), {
      code: 'does-not-fit',
    });
    t.like(await stage.restore({ part: new RestorePart({ database }), existing: 'merge' }), { written: 1 });
    t.like(await stage.restore({ existing: 'overwrite' }), { written: 400, missing: 0 });
  });
}

test('a full cache comes back with its settings, which a client key only prints, and a lower limit is noticed', async (t) => {
  const settings = { 'database.32.eviction': 'allkeys-lru', 'database.32.max_memory': '2MiB', 'log.level': 'warn' };
  const from = await backedUp(async (stage) => {
    await configure(stage, settings);
    await stage.fill(32, 'k', 250, LONG);
  });
  const target = from.target();
  const settingsIn = async (stage: BackupStage) => (await stage.settle(stage.db.admin.topology())).settings;
  const to = new BackupStage(2);
  t.like(await to.restore({ target }), { settingsWritten: 0, shortfalls: { length: 0 } });
  t.deepEqual(
    to.warnings[0].split('\n  memdb setting ').slice(1),
    Object.entries(settings).map((pair) => pair.join(' ')),
  );
  const admin = { target, client: await to.admin(), existing: 'overwrite' } as const;
  t.like(await to.restore({ ...admin, part: new RestorePart({ database: 32 }) }), { settingsWritten: 0 });
  t.like(await to.restore(admin), { settingsWritten: 3, shortfalls: { length: 0 } });
  t.deepEqual([await settingsIn(to), await to.contents(32)], [await settingsIn(from), await from.contents(32)]);

  const live = new BackupStage(5);
  await live.fill(32, 'own', 1);
  t.like(await live.restore({ target, client: await live.admin(), existing: 'merge' }), { settingsWritten: 1 });

  const lower = new BackupStage(3);
  await configure(lower, { 'database.32.max_memory': '1MiB' });
  await t.throwsAsync(lower.restore({ target }), { message: /database.32.max_memory is 1.00 MiB/ });
  const { shortfalls } = await lower.restore({ target, client: await lower.admin(), skipsSizeCheck: true });
  t.regex(`${shortfalls} ${lower.warnings}`, /evicts what exceeds 1.00 MiB.*keeps its own value.*max_memory 2MiB/s);
  await t.throwsAsync(new BackupStage(4, { memoryBytesMax: 2.75 * MIB }).restore({ target }), {
    message: /databases that evict would hold/,
  });
});
