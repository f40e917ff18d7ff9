import { MemDbError } from '@memdb/client';
import test from 'ava';
import * as fc from 'fast-check';
import { expiryOfSerialAdd, TIMES_PER_LIFETIME_MAX } from '../../src/counters/lifetime.js';
import { RegisterParts } from '../../src/model/register-parts.js';
import { Applications } from '../../src/provisioning/applications.js';
import { addToRegister, PlainSums } from '../../src/serial/counter-add.js';
import { SerialOperation } from '../../src/serial/operation.js';
import { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { addPlainly } from '../counters/plain-add.js';
import { applicationClient, operatorOptions } from '../harness/simulator/actors/client/application-access.js';

const THREE = { nodes: 3 };
const FIVE = { max: 5n };
const sums = () => ({ parts: new RegisterParts(), plain: new PlainSums() });

test('a serial add is rounded up by at most a sixteenth, and one lifetime has few expiries', async (t) => {
  const property = fc.property(fc.integer({ min: 1e12, max: 2e12 }), fc.nat(30), fc.nat(999), (nowMs, bits, more) => {
    const ttlMs = 2 ** bits + more;
    const extraMs = expiryOfSerialAdd(nowMs, ttlMs) - nowMs - ttlMs;
    const times = Array.from({ length: 200 }, (_, at) =>
      expiryOfSerialAdd(nowMs + Math.floor((at * ttlMs) / 200), ttlMs),
    );
    return extraMs >= 0 && extraMs <= ttlMs / 16 && new Set(times).size <= TIMES_PER_LIFETIME_MAX;
  });
  await t.notThrowsAsync(() => fc.assert(property));
});

test('a limiter admits no more while the clocks of the nodes differ', (t) => {
  const operation = new SerialOperation();
  operation.setAdd(1n, { ttlMs: 1000, expiresAtMs: 0 }, 1n);
  const turn = { wallMs: 10_000, beginMs: 8000 };
  const counter = sums();
  t.deepEqual([addToRegister(counter, operation, turn), addToRegister(counter, operation, turn)], [true, false]);
});

test('a proposer whose clock is behind finds the last fixed window as full as it was', (t) => {
  const counter = sums();
  const tryAdd = (expiresAtMs: number, wallMs: number, amount: bigint) => {
    const operation = new SerialOperation();
    operation.setAdd(amount, { ttlMs: 0, expiresAtMs }, 5n);
    return addToRegister(counter, operation, { wallMs, beginMs: wallMs });
  };
  t.true(tryAdd(100_000, 99_500, 5n) && tryAdd(101_000, 100_010, 1n));
  t.false(tryAdd(100_000, 99_990, 1n));
  t.true(tryAdd(102_000, 101_500, 1n));
  t.deepEqual([...counter.parts.toMap().keys()], [101_000, 102_000]);
});

staged('a fixed window admits nothing once it has ended, and one of long ago is an error', {}, async (t, stage) => {
  const endingAt = (ms: number) => stage.db.counter('c', { expiresAt: new Date(ms) });
  const nowMs = Math.floor(stage.ports.clock.wallMs());
  t.deepEqual(await endingAt(nowMs - 300).tryAdd(1n, FIVE), { added: false, remaining: 0n, retryAfterMs: 0 });
  t.deepEqual(await endingAt(nowMs - 300).tryAdd(6n, FIVE), { added: false, remaining: 0n });
  t.like(await endingAt(nowMs + 5000).tryAdd(1n, FIVE), { added: true, remaining: 4n });
  const error = await t.throwsAsync(endingAt(nowMs - 600_000).tryAdd(1n, FIVE));
  t.like(error, { code: 'bad-request', outcome: 'not-applied' });
  t.regex(error.message, new RegExp(`window of this add ended at ${new Date(nowMs - 600_000).toISOString()}`));
});

staged('a plain subtraction frees a quota, also after it was deleted', THREE, async (t, { db }) => {
  const seats = db.counter('seats');
  for (let life = 0; life < 2; life++) {
    t.like(await seats.tryAdd(5n, FIVE), { added: true, remaining: 0n });
    for (const consistency of ['one', 'quorum', 'serial'] as const) {
      await seats.subtract(2n, { consistency });
      t.deepEqual(await seats.tryAdd(3n, FIVE), { added: false, remaining: 2n });
      t.like(await seats.tryAdd(2n, FIVE), { added: true, remaining: 0n });
    }
    t.is(await seats.get(), 5n);
    await seats.delete();
  }
});

for (const consistency of ['one', 'quorum'] as const)
  staged(
    `a subtraction at ${consistency} frees a sliding window only until its add has expired`,
    {},
    async (t, stage) => {
      const limiter = stage.db.counter('c', { ttlMs: 20_000 });
      await limiter.tryAdd(5n, FIVE);
      await stage.pause(10_000);
      await limiter.subtract(2n, { consistency });
      const { remaining, retryAfterMs = 0 } = await limiter.tryAdd(3n, FIVE);
      t.true(remaining === 2n && retryAfterMs > 9000 && retryAfterMs < 11_500, `${remaining} ${retryAfterMs}`);
      await stage.pause(retryAfterMs);
      t.like(await limiter.tryAdd(5n, FIVE), { added: true, remaining: 0n });
      t.false((await limiter.tryAdd(1n, FIVE)).added);
    },
  );

staged('a limiter admits all calls within its limit, and exactly its maximum of a burst', THREE, async (t, stage) => {
  const steady = stage.db.counter('steady', { ttlMs: 1000 });
  for (let call = 0; call < 20; call++) {
    t.true((await steady.tryAdd(1n, FIVE)).added);
    await stage.pause(215);
  }
  const burst = stage.db.counter('burst', { ttlMs: 60_000 });
  const results = await Promise.all(Array.from({ length: 300 }, () => burst.tryAdd(1n, FIVE)));
  t.deepEqual(
    results.slice(0, 5),
    [4n, 3n, 2n, 1n, 0n].map((remaining) => ({ added: true, remaining, retryAfterMs: 0 })),
  );
  t.deepEqual([results.filter(({ added }) => added).length, await burst.get()], [5, 5n]);
});

staged('a refused amount fits when it is told, and no sooner', {}, async (t, stage) => {
  const limiter = stage.db.counter('c', { ttlMs: 1000 });
  for (const amount of [1n, 2n, 2n]) {
    await limiter.tryAdd(amount, FIVE);
    await stage.pause(200);
  }
  const { added, remaining, retryAfterMs = 0 } = await limiter.tryAdd(3n, FIVE);
  t.deepEqual([added, remaining], [false, 0n]);
  await stage.pause(retryAfterMs - 30);
  t.like(await limiter.tryAdd(3n, FIVE), { added: false, remaining: 1n });
  await stage.pause(30);
  t.true((await limiter.tryAdd(3n, FIVE)).added);
  t.deepEqual(await limiter.tryAdd(6n, FIVE), { added: false, remaining: 0n });
});

staged('a quota bounds the counter, and bad arguments are refused', {}, async (t, { db }) => {
  const quota = db.counter('c');
  t.deepEqual(await quota.tryAdd(4n, FIVE), { added: true, remaining: 1n, retryAfterMs: 0 });
  t.deepEqual(await quota.tryAdd(2n, FIVE), { added: false, remaining: 1n });
  t.deepEqual(await quota.tryAdd(1n, { max: 2n }), { added: false, remaining: 0n });
  await quota.subtract(1n, { consistency: 'serial' });
  t.like(await quota.tryAdd(2n, FIVE), { added: true, remaining: 0n });
  for (const [amount, options] of [
    [0n, FIVE],
    [-1n, FIVE],
    [1, FIVE],
    [1n, undefined],
    [1n, 5n],
    [1n, { max: 5 }],
    [1n, { max: -1n }],
    [2n ** 63n, FIVE],
    [1n, { max: 5n, limit: 1 }],
    [1n, { max: 5n, ttlMs: 1000 }],
    [1n, { max: 5n, expiresAt: new Date(2e12) }],
  ])
    await t.throwsAsync(quota.tryAdd(amount as bigint, options as typeof FIVE), { code: 'bad-request' });
  t.is(await quota.get(), 5n);
});

staged('a burst that waits for a dead proposer counts once, and from when it is admitted', THREE, async (t, stage) => {
  const { db, cluster, world } = stage;
  for (const name of cluster.names) {
    const limiter = db.counter(name, { ttlMs: 200 });
    await limiter.tryAdd(6n, FIVE);
    for (const paused of cluster.names) if (paused !== name) world.pause(paused);
    const calls = Promise.all(Array.from({ length: 20 }, () => limiter.tryAdd(1n, FIVE)));
    await stage.pause(400);
    for (const paused of cluster.names) if (paused !== name) world.resume(paused);
    const admitted = (await calls).filter(({ added }) => added).length;
    // The first round may have admitted five before the pause.
    t.true(admitted >= 5 && admitted <= 10, `${admitted}`);
    await stage.pause(3000);
  }
});

staged('a refusal leaves nothing behind', THREE, async (t, stage) => {
  t.deepEqual(await stage.db.counter('c').tryAdd(6n, FIVE), { added: false, remaining: 5n });
  t.deepEqual(await Array.fromAsync(stage.db.counters()), []);
  while (stage.cluster.node('n1').store?.stats().registers !== 0) await stage.pause(1000);
});

staged('a refused retry keeps a late first attempt from counting', THREE, async (t, stage) => {
  const { db, cluster, world } = stage;
  for (const name of cluster.names) {
    const limiter = db.counter(name, { ttlMs: 4000 });
    await limiter.tryAdd(5n, FIVE);
    world.cut('operator', name, { oneWay: true });
    const late = await limiter.tryAdd(1n, FIVE);
    await limiter.subtract(5n, { consistency: 'serial' });
    world.heal('operator', name);
    await stage.pause(200);
    t.false(late.added);
    t.true((await limiter.get()) <= 0n);
    await stage.pause(3000);
  }
});

staged('counters go on in a full application, which gets no new one', THREE, async (t, stage) => {
  const operator = new Applications(operatorOptions(stage.cluster, stage.ports, 5000));
  const db = applicationClient(stage.cluster, stage.ports, await operator.create('shop', { memory: 64 * 1024 }));
  const limiter = db.counter('old', { ttlMs: 1000 });
  await limiter.tryAdd(1n, FIVE);
  await addPlainly(db.counter('stored'), 7n, 'all');
  for (let at = 0; !((await db.set(`k${at}`, 'x'.repeat(30_000)).catch((error) => error)) instanceof MemDbError); at++);
  for (let window = 0; window < 3; window++) {
    await stage.pause(1100);
    const results = await Promise.all(Array.from({ length: 7 }, () => limiter.tryAdd(1n, FIVE)));
    t.is(results.filter(({ added }) => added).length, 5);
  }
  await t.throwsAsync(db.counter('new').tryAdd(1n, FIVE), { code: 'memory-full' });
  await t.throwsAsync(db.counter('new').subtract(1n), { code: 'memory-full' });
  t.deepEqual([await db.counter('stored').add(1n), await db.counter('stored').add(1n)], [8n, 9n]);
  for (const consistency of ['one', 'serial'] as const) {
    await limiter.subtract(1n, { consistency });
    t.like(await limiter.tryAdd(1n, FIVE), { added: true, remaining: 0n });
  }
  const at = (ms: number) => db.counter('old', { expiresAt: new Date(stage.ports.clock.wallMs() + 60_000 + ms) });
  const grow = async (): Promise<void> => {
    for (let ms = 0; ms < 50; ms++) await at(1000 * ms).tryAdd(1n, { max: 1000n });
  };
  await t.throwsAsync(grow(), { code: 'memory-full' });
});

test('a quota and a window are as full after a restore as before', async (t) => {
  const [from, to] = [1, 2].map((seed) => new BackupStage(seed, { awaits: true }));
  const tryAdds = ({ db }: BackupStage, amount: bigint) =>
    Promise.all([{}, { ttlMs: 3_600_000 }].map((life, at) => db.counter(`c${at}`, life).tryAdd(amount, FIVE)));
  await from.settle(tryAdds(from, 4n));
  await from.backup();
  await to.restore({ target: from.target() });
  const [quota, window] = await to.settle(tryAdds(to, 2n));
  t.deepEqual([quota, window.added, window.remaining], [{ added: false, remaining: 1n }, false, 1n]);
  t.true((window.retryAfterMs ?? 0) > 3_500_000);
});
