import test from 'ava';
import { Applications } from '../../src/provisioning/applications.js';
import { operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { BackupStage } from './backup-stage.js';

const SERIAL = { consistency: 'serial' } as const;
const ONE = { consistency: 'one' } as const;

const operatorOf = ({ cluster, ports }: BackupStage): Applications =>
  new Applications(operatorOptions(cluster, ports, 10_000));

test('counters come back in the room of serial ones, and adds go on from their values', async (t) => {
  const [from, to] = [1, 2].map((seed) => new BackupStage(seed, { awaits: true }));
  const usedIn = async (stage: BackupStage): Promise<number[]> => {
    await stage.world.play(stage.world.nowMs + 1000);
    return Object.values((await stage.settle(operatorOf(stage).registry.read())).newest.usedBytes);
  };
  for (const [name, options] of [
    ['plain', ONE],
    ['serial', SERIAL],
  ] as const) {
    await from.settle(operatorOf(from).create(name, { memory: '64KiB', databases: 1 }));
    const expiring = { expiresAt: new Date(from.ports.clock.wallMs() + 3_600_000) };
    for (let at = 0; at < 40; at++)
      await from.settle(from.db.counter(`${name}:${at}`, at % 2 === 0 ? {} : expiring).add(5n, options));
  }
  await from.settle(Promise.all([from.db.counter('ids').add(10n, SERIAL), from.db.counter('ids').add(-3n, ONE)]));
  await from.backup();
  const restore = { target: from.target(), client: await to.admin() };
  t.like(await to.restore(restore), { countersWritten: 81, shortfalls: { length: 0 } });
  const [before, after] = [await usedIn(from), await usedIn(to)];
  t.true(
    after.every((bytes) => bytes <= 1.05 * Math.max(...before)),
    `${before} became ${after}`,
  );
  t.deepEqual(
    [await to.settle(to.db.counter('ids').get()), await to.settle(to.db.counter('ids').add(1n, SERIAL))],
    [7n, 8n],
  );
  await to.settle(to.db.counter('plain:0').add(1n));
  t.like(await to.restore({ ...restore, existing: 'overwrite' }), { countersWritten: 2 });
  t.deepEqual(
    [await to.settle(to.db.counter('plain:0').get()), await to.settle(to.db.counter('ids').add(1n, SERIAL))],
    [5n, 8n],
  );
});

test('a value that the cluster refuses is named, and stops no other', async (t) => {
  const from = new BackupStage(1, { nodes: 2, valueBytesMax: 60_000 });
  await from.fill(0, 'k', 3);
  await from.fill(18, 'k', 3);
  for (const database of [0, 18]) await from.run(database, 'set', 'long', 'x'.repeat(50_000));
  await from.settle(from.db.counter('x'.repeat(3000)).add(1n));
  const times = Array.from({ length: 400 }, (_, at) => new Date(from.ports.clock.wallMs() + 3_600_000 + at));
  for (const [at, expiresAt] of times.entries())
    await from.settle(from.db.counter('window', { expiresAt }).add(1n, at < 200 ? SERIAL : ONE));
  await from.backup();
  const to = new BackupStage(2, { keyBytesMax: 1000 });
  const restore = { target: from.target(), limits: { keyBytes: 1000, valueBytes: 32 * 1024, elementBytes: 60_000 } };
  await t.throwsAsync(to.restore(restore), { message: /cannot store the key "long".*--allow-loss/ });
  t.like(await to.restore({ ...restore, allowsLoss: true }), {
    written: 6,
    countersWritten: 1,
    shortfalls: ['3 values are not restored'],
  });
  t.regex(to.warnings.join(), /restore the counter "xxx.*restore the key "long" of database 0.*"long" of database 18/);
  t.deepEqual([await to.run(18, 'dbsize'), await to.settle(to.db.counter('window').get())], [3, 400n]);
});

test('a restore that would overfill an application is refused, and says so if it is told to go on', async (t) => {
  const stage = new BackupStage(1, { awaits: true });
  await stage.settle(operatorOf(stage).create('shop', { memory: '1MiB', databases: 1 }));
  await stage.fill(0, 'shop:', 10, 'x'.repeat(10_000));
  await stage.backup();
  await stage.fill(0, 'shop:', 10);
  await stage.settle(operatorOf(stage).set('shop', { memory: '64KiB' }));
  await t.throwsAsync(stage.restore({ existing: 'overwrite' }), { code: 'does-not-fit' });
  await stage.restore({ existing: 'overwrite', skipsSizeCheck: true });
  t.regex(stage.warnings.join(), /application shop now holds .* memdb app set shop --memory/);
});
