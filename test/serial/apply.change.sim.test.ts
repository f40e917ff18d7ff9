import { type Change, type ChangeResult, type Client, createClient, type MemDbError } from '@memdb/client';
import test from 'ava';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

/** The wall clock of every node, in a simulation without clock faults. */
const wallMs = ({ nowMs }: SimWorld): number => Date.UTC(2026, 0, 1) + nowMs;

interface Running {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly db: Client;
  readonly change: (key: string, change: Change) => Promise<ChangeResult>;
}

function running(seed: number): Running {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const ports = world.createPorts('program', true);
  const db = createClient({ ports, seeds, key: TEST_KEYS.client });
  return {
    world,
    cluster,
    db,

    change: (key, change) => world.settle(db.change(key, change), world.nowMs + 9000),
  };
}

test('a conditional write is applied if its condition holds, and returns the previous value', async (t) => {
  const { world, db, change } = running(1);
  t.like(await change('k', { if: 'absent', then: { set: 'one' } }), { applied: true, before: undefined });
  const refused = await change('k', { if: 'absent', then: { set: 'two' } });
  t.like(refused, { applied: false, before: 'one' });
  t.like(await change('k', { if: { value: 'two' }, then: { set: 'three' } }), { applied: false, before: 'one' });
  t.like(await change('k', { if: { not: 'two' }, then: { append: '!' } }), { applied: true, before: 'one' });
  const seen = await change('k', { if: 'present' });
  t.like(seen, { applied: true, before: 'one!' });
  t.true((await change('k', { if: { stamp: seen.stamp }, then: { set: 'four' } })).applied);
  t.false((await change('k', { if: { stamp: seen.stamp }, then: { set: 'five' } })).applied);
  t.like(await change('k', { then: 'delete' }), { applied: true, before: 'four' });
  t.is(await world.settle(db.get('k'), world.nowMs + 5000), undefined);
  t.false((await change('k', { if: 'present', then: { set: 'six' } })).applied);
});

test('a change request adds to a number within bounds, and leaves a non-numeric value unchanged', async (t) => {
  const { world, db, change } = running(2);
  t.is((await change('n', { then: { add: 5 } })).sum, 5n);
  t.is((await change('n', { then: { add: -7n } })).sum, -2n);
  t.like(await change('n', { then: { add: 10, max: 7 } }), { applied: false, sum: undefined, before: '-2' });
  t.is(await world.settle(db.get('n'), world.nowMs + 5000), '-2');
  await change('n', { then: { set: `${2n ** 63n - 1n}` } });
  t.false((await change('n', { then: { add: 1 } })).applied);
  const refusal = { code: 'no-number', outcome: 'not-applied' };
  for (const text of ['7 ', '007', '-0', '1.5', '', '9223372036854775808']) {
    await change('n', { then: { set: text } });
    t.like(await change('n', { then: { add: 1 } }).catch((error: MemDbError) => error), refusal, text);
  }
});

test('a change request can keep, set or clear the time to live of a key', async (t) => {
  const { world, change } = running(3);
  const leftOf = async (): Promise<number | undefined> => {
    const { expiresAt } = await change('k', { if: 'present' });
    return expiresAt === undefined ? undefined : Math.round((expiresAt.getTime() - wallMs(world)) / 1000);
  };
  await change('k', { then: { set: 'v' }, expiry: { ttlMs: 60_000 } });
  t.is(await leftOf(), 60);
  await change('k', { then: { append: 'w' } });
  t.is(await leftOf(), 60);
  await change('k', { expiry: { ttlMs: 90_000, unlessSet: true } });
  t.is(await leftOf(), 60);
  await change('k', { expiry: { at: new Date(wallMs(world) + 30_000) } });
  t.is(await leftOf(), 30);
  await change('k', { expiry: 'never' });
  t.is(await leftOf(), undefined);
  await change('k', { expiry: { ttlMs: 1000, unlessSet: true } });
  world.run(world.nowMs + 2000);
  t.false((await change('k', { if: 'present' })).applied);
});

test('concurrent adds each return a distinct sum, while nodes crash', async (t) => {
  const { world, cluster, db } = running(4);
  const sums: bigint[] = [];
  let unknown = 0;
  const adds = Array.from({ length: 300 }, async (_, index) => {
    await new Promise<void>((resolve) => world.at(world.nowMs + 10 * index, resolve));
    try {
      sums.push((await db.change('tickets', { then: { add: 1 } }, { timeoutMs: 20_000 })).sum ?? 0n);
    } catch (error) {
      t.is((error as MemDbError).outcome, 'unknown');
      unknown++;
    }
  });
  for (const [at, name] of [...cluster.names, ...cluster.names].entries()) {
    world.at(world.nowMs + 300 + 450 * at, () => cluster.crash(name));
    world.at(world.nowMs + 500 + 450 * at, () => cluster.start([name]));
  }
  await world.settle(Promise.all(adds), world.nowMs + 60_000);
  t.is(new Set(sums).size, sums.length);
  const { before } = await world.settle(db.change('tickets', {}), world.nowMs + 9000);
  t.true(Number(before) >= sums.length && Number(before) <= sums.length + unknown);
  t.log(`${sums.length} sums, ${unknown} unknown, ${before} in the end`);
  t.true(unknown < 100);
});

test('an invalid change is refused with a message that says how to fix it', async (t) => {
  const { db } = running(5);
  const wrong: readonly [object, RegExp][] = [
    [{ when: 'absent' }, /has no when/],
    [{ if: 'missing' }, /if is 'absent', 'present'/],
    [{ then: 'remove' }, /then is 'delete'/],
    [{ then: { add: 1.5 } }, /a whole number of 64 bits, not 1.5/],
    [{ then: { set: 5 } }, /strings or Uint8Arrays, not number/],
    [{ expiry: { ttlMs: 0 } }, /ttlMs must be a whole number from 1/],
    [{ expiry: { at: 5 } }, /expiry is 'keep'/],
  ];
  for (const [change, message] of wrong) {
    await t.throwsAsync(() => db.change('k', change as Change), { code: 'bad-request', message } as object);
  }
});

test('explain reports that the replicas agree after a serial deletion of an absent key, which a refused write leaves plain', async (t) => {
  const { world, db, change } = running(9);
  t.false((await change('never', { if: 'present', then: { set: 'x' } })).applied);
  t.false((await world.settle(db.explain('never'), world.nowMs + 5000)).isSerial);
  await change('never', { then: 'delete' });
  world.run(world.nowMs + 100);
  const { agreed, isSerial, bytes, why } = await world.settle(db.explain('never'), world.nowMs + 5000);
  t.deepEqual([agreed, isSerial, bytes], [true, true, undefined]);
  t.regex(why, /^That the key has no value is decided: .* 3 of the 3 replicas/);
  t.notRegex(why, /behind/);
});
