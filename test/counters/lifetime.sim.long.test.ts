import test from 'ava';
import * as fc from 'fast-check';
import { COUNTER_TIMES_MAX, expiryOfAdd } from '../../src/counters/lifetime.js';
import { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { addPlainly } from './plain-add.js';

const [ONE, SERIAL] = [{ consistency: 'one' }, { consistency: 'serial' }] as const;
const THREE = { nodes: 3 };

function recordsOf({ cluster }: BackupStage, name = 'n1'): number {
  const { entries = 0, registers = 0 } = cluster.node(name).store?.stats() ?? {};
  return entries + registers;
}

test('a time to live is rounded up by at most a sixteenth or a second', async (t) => {
  const property = fc.property(fc.integer({ min: 1e12, max: 2e12 }), fc.nat(38), fc.nat(999), (nowMs, bits, more) => {
    const ttlMs = 2 ** bits + more;
    const extraMs = expiryOfAdd(nowMs, ttlMs) - nowMs - ttlMs;
    return extraMs >= 0 && extraMs <= Math.max(1000, ttlMs / 16);
  });
  await t.notThrowsAsync(() => fc.assert(property));
});

staged(
  'plain and serial adds count until their times, and then nothing of the counter is left',
  THREE,
  async (t, stage) => {
    const { db } = stage;
    const expiresAt = new Date(stage.ports.clock.wallMs() + 8000);
    await addPlainly(db.counter('c', { ttlMs: 2000 }), 1n);
    await addPlainly(db.counter('c', { expiresAt }), 2n);
    await addPlainly(db.counter('c', { expiresAt: new Date(1) }), 100n);
    t.is(await db.counter('c', { ttlMs: 2000 }).add(4n, SERIAL), 7n);
    t.is(await db.counter('c', { expiresAt }).add(8n, SERIAL), 15n);
    t.is(await db.counter('c').get(), 15n);
    await stage.pause(4000);
    for (const consistency of ['one', 'quorum'] as const)
      t.deepEqual(await db.counter('c').parts({ consistency }), [{ value: 10n, expiresAt }]);
    await stage.pause(4100);
    t.deepEqual([await db.counter('c').get(), await Array.fromAsync(db.counters())], [0n, []]);
    while (recordsOf(stage) !== 0) await stage.pause(1000);
    t.is(await db.counter('c').add(1n, SERIAL), 1n);
  },
);

staged('a counter takes a stated number of exact times', {}, async (t, { db, ports }) => {
  const nowMs = ports.clock.wallMs();
  const add = (at: number) => db.counter('c', { expiresAt: new Date(nowMs + 60_000 + at) }).add(1n, ONE);
  await Promise.all(Array.from({ length: COUNTER_TIMES_MAX }, (_, at) => add(at)));
  await t.throwsAsync(add(-1), { code: 'not-supported', message: /256 different times.*ttlMs/ });
  await add(0);
  t.is(await db.counter('c').get(), 257n);
});

staged(
  'while a node is away neither a sliding window nor a reused name grows, and its return revives nothing',
  THREE,
  async (t, stage) => {
    const { db, cluster } = stage;
    await addPlainly(db.counter('old'), 5n, 'all');
    cluster.crash('n3', { powerLoss: false });
    await stage.pause(3000);
    await db.counter('old').delete();
    for (let round = 0; round < 40; round++) {
      await db.counter('window', { ttlMs: 2000 }).add(1n, ONE);
      await db.counter('reused').add(1n, ONE);
      await db.counter('reused').delete();
      await stage.pause(500);
    }
    t.true(recordsOf(stage) <= 9, `${recordsOf(stage)}`);
    cluster.start(['n3']);
    while (cluster.names.some((name) => recordsOf(stage, name) !== 0)) await stage.pause(1000);
    for (const name of cluster.names) cluster.crash(name, { powerLoss: true });
    cluster.start();
    await stage.pause(5000);
    t.deepEqual([await db.counter('old').get({ consistency: 'all' }), await Array.fromAsync(db.counters())], [0n, []]);
  },
);

staged('a scan leaves out a deleted counter that one of its two replicas still has', THREE, async (t, stage) => {
  const { db, cluster } = stage;
  const names = [...'abcdefgh'];
  for (const name of names) await addPlainly(db.counter(name), 1n, 'all');
  for (const name of cluster.names) cluster.node(name).replication?.antiEntropy.stop();
  for (const name of ['n1', 'n2']) stage.world.cut(name, 'n3');
  await stage.pause(8000);
  for (const name of names) await db.counter(name).delete();
  // What n1 has coordinated is in no other stream.
  cluster.crash('n1');
  stage.world.heal();
  t.deepEqual(await Array.fromAsync(db.counters({ timeoutMs: 10_000 })), []);
});

staged('a deletion needs a majority, and an add at one does not', THREE, async (t, stage) => {
  for (const name of ['n2', 'n3']) stage.cluster.crash(name, { powerLoss: false });
  await stage.pause(3000);
  const counter = stage.db.counter('c', { ttlMs: 60_000 });
  await counter.add(1n, ONE);
  t.like(await t.throwsAsync(counter.delete()), { code: 'unavailable', outcome: 'not-applied' });
  t.is(await counter.get({ consistency: 'one' }), 1n);
});

staged(
  'a deletion outlasts a silence of the other replicas that begins at any of its steps',
  THREE,
  async (t, stage) => {
    const { db, world, cluster } = stage;
    const results = new Set<string>();
    for (let delayMs = 0; delayMs < 40; delayMs += delayMs < 6 ? 0.5 : 1) {
      const counter = db.counter(`c${delayMs}`);
      await addPlainly(counter, 1n, 'all');
      world.at(world.nowMs + delayMs, () => {
        for (const [at, name] of cluster.names.entries()) world.cut(name, cluster.names[(at + 1) % 3]);
      });
      const deletion = counter.delete({ timeoutMs: 20_000 }).then(
        () => 'done',
        (error) => error.outcome,
      );
      const early = await Promise.race([deletion, stage.pause(3000)]);
      await stage.pause(delayMs);
      world.heal();
      await stage.pause(3000);
      results.add(`${early ?? `${await deletion} late`}: ${await counter.get()}`);
    }
    t.deepEqual([...results].sort(), ['done late: 0', 'done: 0']);
  },
);

staged(
  'a deletion goes on with a replica that has answered late, when the other falls silent',
  THREE,
  async (t, stage) => {
    const { db, world } = stage;
    const counters = [...'abcdefgh'].map((name) => db.counter(name));
    for (let lateMs = 300; lateMs < 1200; lateMs += 100) {
      for (const counter of counters) await addPlainly(counter, 1n, 'all');
      world.cut('n1', 'n2');
      await stage.pause(400);
      world.cut('n1', 'n3');
      world.at(world.nowMs + lateMs, () => world.heal('n1', 'n2'));
      await Promise.all([...counters.map((counter) => counter.delete({ timeoutMs: 20_000 })), stage.pause(lateMs)]);
      world.heal();
      await stage.pause(5000);
      for (const counter of counters) t.is(await counter.get(), 0n);
    }
  },
);

staged('a watch reports the expiry of each part, and a deletion', THREE, async (t, { db }) => {
  await addPlainly(db.counter('c'), 1n);
  await addPlainly(db.counter('c', { ttlMs: 2000 }), 2n);
  const seen = new Set<string>();
  for await (const { kind, value } of db.watch({ counters: true })) {
    seen.add(value ?? kind);
    if (value === '1') await db.counter('c').delete();
    if (kind === 'delete') break;
  }
  t.deepEqual([...seen], ['gap', '3', 'synced', '1', 'delete']);
});

staged('a restore brings back each expiry, and nothing that was deleted', THREE, async (t, stage) => {
  const { db } = stage;
  for (const name of ['gone', 'kept']) {
    await db.counter(name).add(100n, ONE);
    await db.counter(name).add(200n, SERIAL);
    await db.counter(name).delete();
  }
  await addPlainly(db.counter('kept'), 1n);
  await addPlainly(db.counter('kept', { ttlMs: 600_000 }), 2n);
  await db.counter('kept', { ttlMs: 900_000 }).add(4n, SERIAL);
  const parts = await db.counter('kept').parts();
  await stage.beginBackup();
  await db.counter('kept').delete();
  t.like(await stage.beginRestore(), { countersWritten: 1, shortfalls: [] });
  t.deepEqual([await db.counter('kept').parts(), await Array.fromAsync(db.counters())], [parts, ['kept']]);
  await addPlainly(db.counter('kept', { ttlMs: 100_000 }), 8n);
  await stage.beginRestore({ existing: 'overwrite' });
  t.is(await db.counter('kept').get(), 7n);
});

staged(
  'a deleted counter has all its times and its whole range again, also while a node is away',
  THREE,
  async (t, stage) => {
    const { db } = stage;
    stage.cluster.crash('n3');
    await stage.pause(5000);
    const laterMs = stage.ports.clock.wallMs() + 3_600_000;
    for (let round = 0; round < 20; round++) {
      await addPlainly(db.counter('c', { expiresAt: new Date(laterMs + round) }), 1n);
      await db.counter('c').delete();
    }
    t.true(recordsOf(stage) <= 3);
    for (let round = 0; round < 7; round++) {
      await addPlainly(db.counter('c'), 2n ** 63n - 1n);
      await db.counter('c').delete();
    }
  },
);

test.serial('a merge leaves a counter as it is if it has adds for another time than the backup', async (t) => {
  const stage = new BackupStage(1, { awaits: true });
  const counter = stage.db.counter('c');
  await stage.settle(counter.add(100n, ONE));
  await stage.backup();
  await stage.settle(counter.delete().then(() => stage.db.counter('c', { ttlMs: 60_000 }).add(3n, ONE)));
  t.like(await stage.restore({ existing: 'merge' }), { countersWritten: 0, countersDiffering: 1 });
  t.is(await stage.settle(counter.get()), 3n);
});

const HOUR_MS = 3_600_000;

for (const [wrongMs, moment] of [
  [HOUR_MS, 'before'],
  [HOUR_MS, 'after'],
  [-HOUR_MS, 'before'],
] as const)
  staged(`a node whose clock moves by ${wrongMs} ms ${moment} it is isolated loses no add`, THREE, async (t, stage) => {
    const { db, world, cluster, ports } = stage;
    const names = Array.from({ length: 12 }, (_, at) => `logins:${at}`);
    const expiresAt = new Date(ports.clock.wallMs() + HOUR_MS / 4);
    if (moment === 'before') world.jumpWallClock('n3', wrongMs);
    await stage.pause(3000);
    for (const name of names) await addPlainly(db.counter(name, { ttlMs: HOUR_MS / 2 }), 5n, 'all');
    for (const name of ['n1', 'n2']) cluster.crash(name);
    await stage.pause(6000);
    if (moment === 'after') world.jumpWallClock('n3', wrongMs);
    for (const name of names) {
      await db.counter(name, { ttlMs: HOUR_MS / 2 }).add(1n, ONE);
      await db.counter(name, { expiresAt }).add(10n, ONE);
    }
    cluster.start(['n1', 'n2']);
    await stage.pause(8000);
    for (const name of names) t.is(await db.counter(name).get({ consistency: 'all' }), 16n);
  });

staged('a sliding window does not grow at an isolated node', THREE, async (t, stage) => {
  for (const name of ['n1', 'n2']) stage.cluster.crash(name);
  await stage.pause(3000);
  for (let second = 0; second < 40; second++)
    await Promise.all([stage.db.counter('c', { ttlMs: 20_000 }).add(1n, ONE), stage.pause(1000)]);
  t.true(recordsOf(stage, 'n3') <= 22);
});
