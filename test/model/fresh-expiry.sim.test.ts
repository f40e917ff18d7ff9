import type { Client } from '@memdb/client';
import test from 'ava';
import { clientAt, fillDisks, pass, withClient } from '../client/support/client-stage.js';

type Call = (db: Client, name: string) => Promise<unknown>;

const TTL = { ttlMs: 4000 };
const set: Call = (db, name) => db.set(name, 'v', TTL);
const get: Call = (db, name) => db.get(name);
const add: Call = (db, name) => db.counter(name, TTL).add(1n);
const sum: Call = (db, name) => db.counter(name).get();
const inSpace: Call = (db, name) => db.space(name).get('key');
const field: Call = (db, name) => db.hash(name).get('field');

/** A write, the read that finds it expired, and a later read. */
const KINDS: Record<string, [Call, Call, Call]> = {
  get: [set, get, get],
  contains: [set, (db, name) => db.contains(name), get],
  getMany: [set, async (db, name) => (await db.getMany([name, 'other']))[0].value, get],
  quorumGet: [set, async (db, name) => (await db.quorumGet(name)).value, get],
  range: [set, async (db, name) => (await Array.fromAsync(db.range({ prefix: name }))).length, get],
  'serial get': [set, (db, name) => db.get(name, { consistency: 'serial' }), get],
  'failed cas': [set, async (db, name) => (await db.compareAndSet(name, { expected: 'w', next: 'x' })).actual, get],
  'serial key': [(db, name) => db.cas(name, undefined, 'v', TTL), get, get],
  counter: [add, sum, sum],
  'add to a counter': [add, sum, (db, name) => db.counter(name).add(0n)],
  'fixed window': [
    (db, name) => db.counter(name, { expiresAt: new Date(windowEndMs) }).tryAdd(1n, { max: 5n }),
    // An add that is too large for the next window says what is used.
    async (db, name) =>
      5n - (await db.counter(name, { expiresAt: new Date(windowEndMs + 60_000) }).tryAdd(9n, { max: 5n })).remaining,
    sum,
  ],
  'key of a space': [
    (db, name) =>
      db
        .space(name)
        .setMany([['stays', 'v']])
        .then(() => db.space(name).set('key', 'v', TTL)),
    inSpace,
    inSpace,
  ],
  hash: [
    (db, name) =>
      db
        .hash(name)
        .set('field', 'v')
        .then(() => db.hash(name).expire(TTL)),
    field,
    field,
  ],
};
let windowEndMs = 0;

for (const fast of [['n1'], ['n1', 'n2']])
  test.serial(`what a read has found expired stays so while the clocks of ${fast.join(' and ')} are fast`, (t) =>
    withClient({}, async (_db, cluster) => {
      const [early, late] = [await clientAt(cluster, 'n1'), await clientAt(cluster, 'n3')];
      for (const name of fast) cluster.world.jumpWallClock(name, 1500);
      await pass(cluster, 3000);
      // Three times, since a node's correction of its clock depends on the age of its readings.
      for (const round of [0, 1, 2])
        for (const [kind, [write, first, second]] of Object.entries(KINDS)) {
          const name = `${round} ${kind}.`;
          windowEndMs = Math.floor(cluster.world.clock('n1').wallMs()) + TTL.ttlMs;
          await write(early, name);
          t.truthy(await first(early, name), name);
          await pass(cluster, 2200 + 300 * round);
          while (await first(early, name)) await pass(cluster, 50);
          t.falsy(await second(late, name), name);
        }
    }),
  );

test.serial('a value that has expired long ago is read without a write', (t) =>
  withClient({}, async (db, cluster) => {
    // Nothing is purged meanwhile.
    cluster.crash('n3');
    await pass(cluster, 3000);
    await db.set('key', 'v', { ttlMs: 10 });
    await pass(cluster, 6000);
    t.is(await db.get('key'), undefined);
    t.deepEqual(
      ['n1', 'n2'].map((name) => cluster.node(name).store?.tombstones),
      [0, 0],
    );
  }),
);

test.serial('a value that has just expired is read as absent although a majority needs a full disk', (t) =>
  withClient({ segmentBytes: 128 * 1024, valueBytesMax: 4096 }, async (db, cluster) => {
    const expiresAt = new Date(cluster.world.clock('n1').wallMs() + 60_000);
    await db.set('key', 'v', { expiresAt, consistency: 'all' });
    await fillDisks(cluster, ['n2']);
    cluster.crash('n3');
    await pass(cluster, Number(expiresAt) - cluster.world.clock('n1').wallMs() + 100);
    for (const node of ['n1', 'n2', 'n1'])
      t.is(await (await clientAt(cluster, node, `${node}-${cluster.world.nowMs}`)).get('key'), undefined);
  }),
);
