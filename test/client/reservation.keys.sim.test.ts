import { resultsOf } from '@memdb/client/tools';
import { cutOff } from './support/client-stage.js';
import { staged } from './support/staged.js';

const pairs = (count: number, value: string) =>
  Array.from({ length: count }, (_, at): [string, string] => [`k${at}`, value]);
const codes = (results: readonly { error: { code: string } | undefined }[]) => results.map(({ error }) => error?.code);

staged('a later write stays behind a setMany and a getMany of several requests', {}, async (t, { db }) => {
  await Promise.all([db.atomic().setMany(pairs(1001, 'old')), db.database(16).set('k1000', 'new')]);
  t.is(await db.atomic().get('k1000'), 'new');
  await db.setMany([
    ['long', 'x'.repeat(30_000)],
    ['a', 'old'],
    ['b', 'old'],
  ]);
  const [read] = await Promise.all([
    db.getMany([...Array(150).fill('long'), 'a', 'b']),
    db.set('a', 'new'),
    db.cas('b', 'old', 'new'),
  ]);
  t.deepEqual(
    read.slice(-2).map(({ value }) => value),
    ['old', 'old'],
  );
});

staged('close waits for the calls that wait for their turn', {}, async (t, stage) => {
  const db = stage.withGrants({});
  await db.ready();
  const calls = Promise.all([db.atomic().setMany(pairs(1001, 'old')), db.atomic().set('k1000', 'new')]);
  const closed = db.close();
  await t.throwsAsync(db.atomic().set('k1000', 'late'), { code: 'client-closed' });
  t.deepEqual(new Set(codes((await calls)[0])), new Set([undefined]));
  await closed;
  t.is(await stage.db.atomic().get('k1000'), 'new');
});

staged('a call that waits for its turn has its time limit and its signal', {}, async (t, { db, cluster, world }) => {
  const database = db.database(16);
  cutOff(cluster, 'operator');
  const first = resultsOf(database.setMany(pairs(2, 'a')));
  const stopper = new AbortController();
  const aborted = t.throwsAsync(database.set('k1', 'b', { signal: stopper.signal }), { code: 'aborted' });
  const late = t.throwsAsync(database.set('k0', 'b', { timeoutMs: 100 }), { code: 'timeout' });
  const beganAtMs = world.nowMs;
  stopper.abort();
  for (const error of await Promise.all([aborted, late])) t.like(error, { outcome: 'not-applied' });
  t.true(world.nowMs - beganAtMs < 200);
  await first;
});

staged(
  'a burst of small setMany calls on the same keys shares its rounds',
  { nodes: 3, hasUsualFuel: true },
  async (t, { db, world }) => {
    const database = db.database(16);
    const timeOf = async (count: number): Promise<number> => {
      const beganAtMs = world.nowMs;
      await Promise.all(Array.from({ length: count }, (_, at) => database.setMany(pairs(2, `${at}`))));
      return world.nowMs - beganAtMs;
    };
    await timeOf(1);
    t.true((await timeOf(200)) < 10 * (await timeOf(1)));
    await timeOf(200);
    t.is(await database.get('k1'), '199');
  },
);

staged('a setMany that is repeated without a forbidden key keeps its place', {}, async (t, stage) => {
  const database = (await stage.restricted({ write: ['k'], read: ['k'] })).database(16);
  const mixed = (value: string) =>
    resultsOf(
      database.setMany([
        ['k0', value],
        ['other', value],
      ]),
    );
  const [first, second] = await Promise.all([mixed('a'), mixed('b')]);
  t.deepEqual(
    [codes(first), codes(second), await database.get('k0')],
    [[undefined, 'not-permitted'], [undefined, 'not-permitted'], 'b'],
  );
  await Promise.all([mixed('c'), mixed('d'), database.set('k0', 'e')]);
  t.is(await database.get('k0'), 'e');
});
