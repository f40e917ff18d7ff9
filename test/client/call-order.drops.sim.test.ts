import type { Space, Transaction } from '@memdb/client';
import { staged } from './support/staged.js';

const pairs = Array.from({ length: 1100 }, (_, at): [string, string] => [`k${at}`, 'v']);

staged(
  'a drop comes after the earlier calls on its space, and before the later ones',
  { nodes: 3 },
  async (t, stage) => {
    const slowly = <Value>(value: Value): Promise<Value> => stage.pause(50).then(() => value);
    const schema = { '~standard': { validate: (value: unknown) => slowly({ value }) } };
    const earlier: readonly ((space: Space) => Promise<unknown>)[] = [
      (space) => space.setMany(pairs),
      (space) => space.hash('h').set('f', 'v'),
      (space) => space.json(schema).set('typed', 1),
      (space) => space.json().update('updated', () => slowly(1)),
      (space) => space.transaction(async (tx) => tx.set('copy', await slowly(`${await tx.get('old')}`))),
      (space) => space.deleteRange({ prefix: 'ol' }).then((count) => t.is(count, 1)),
      (space) => space.get('old').then((value) => t.is(value, 'v')),
    ];
    for (const [at, call] of earlier.entries()) {
      const space = (): Space => stage.db.space(`tenant${at}`);
      await space().setMany(['old', 'kept'].map((key) => [key, 'v']));
      const [, existed, seen] = await Promise.all([
        call(space()),
        space()
          .drop()
          .then((result) =>
            space()
              .set('later', '3')
              .then(() => result),
          ),
        space().get('kept'),
        space().set('later', '1'),
        space().set('later', '2'),
      ]);
      t.deepEqual(
        [existed, seen, await Array.fromAsync(space().entries())],
        [true, undefined, [{ key: 'later', value: '3' }]],
        `${call}`,
      );
    }
  },
);

staged('a drop that waits has its time limit and its signal, and holds up no other space', {}, async (t, stage) => {
  const acme = stage.db.space('acme');
  await acme.set('plan', 'team');
  const slow = acme.transaction(() => stage.pause(1000));
  const stopper = new AbortController();
  const aborted = t.throwsAsync(acme.drop({ signal: stopper.signal }), { code: 'aborted' });
  const late = t.throwsAsync(acme.drop({ timeoutMs: 200 }), { code: 'timeout', message: /earlier calls on its space/ });
  const [beganAtMs, behind] = [stage.world.nowMs, acme.get('plan')];
  await stage.db.space('other').set('plan', 'free');
  t.true(stage.world.nowMs - beganAtMs < 100);
  stopper.abort();
  for (const error of await Promise.all([aborted, late])) t.like(error, { outcome: 'not-applied' });
  t.is(await behind, 'team');
  t.true(stage.world.nowMs - beganAtMs < 500);
  await slow;
  t.is(await acme.get('plan'), 'team');
});

staged('close waits for a drop, and for the calls behind it', {}, async (t, stage) => {
  const db = await stage.restricted({});
  const calls = Promise.all([db.space('a').setMany(pairs), db.space('a').drop(), db.space('a').set('last', 'v')]);
  await db.close();
  await calls;
  t.deepEqual(await Array.fromAsync(stage.db.space('a').keys()), ['last']);
});

staged('the handles of one space share turns and updates, and those of two share none', {}, async (t, stage) => {
  const { db } = stage;
  let runs = 0;
  const count = async (tx: Transaction): Promise<void> => {
    runs++;
    tx.set('n', `${Number((await tx.get('n')) ?? 0) + 1}`);
  };
  await Promise.all(Array.from({ length: 20 }, () => db.space('one').transaction(count)));
  t.deepEqual([await db.space('one').get('n'), runs], ['20', 39]);
  runs = 0;
  await Promise.all(Array.from({ length: 20 }, (_, at) => db.space(`own${at}`).transaction(count)));
  t.is(runs, 20);

  const before = db.stats.operations;
  const add = (name: string) =>
    db
      .space(name)
      .json<number>()
      .update('sum', (sum = 0) => sum + 1);
  t.deepEqual(await Promise.all(['a', 'b', 'a', 'a'].map(add)), [1, 1, 2, 3]);
  t.is(db.stats.operations - before, 4);

  const stuck = { '~standard': { validate: (value: unknown) => stage.pause(1000).then(() => ({ value })) } };
  const slow = db.space('a').json(stuck).set('k', 1);
  await db.space('b').set('k', 'v', { timeoutMs: 200 });
  await slow;
});
