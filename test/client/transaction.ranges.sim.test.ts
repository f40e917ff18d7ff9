import { keyOf, prefixOf, type Space, type Transaction } from '@memdb/client';
import { z } from 'zod';
import type { BackupStage } from '../backup/backup-stage.js';
import { clientOn } from './support/client-stage.js';
import { staged } from './support/staged.js';

/** How often a transaction runs that reads, meets `disturb` in its first run, and writes. */
async function runsOf(
  stage: BackupStage,
  read: (tx: Transaction) => Promise<unknown>,
  disturb: (space: Space) => Promise<unknown>,
): Promise<number> {
  const acme = stage.db.space('acme');
  await acme.drop();
  await acme.setMany(['a', 'b1', 'b3', 'b5', 'c'].map((key) => [key, '1']));
  const hasRead = Promise.withResolvers<void>();
  const other = await stage.restricted({ read: [''], write: [''] });
  const disturbed = hasRead.promise.then(() => disturb(other.space('acme')));
  let runs = 0;
  await acme.transaction(async (tx) => {
    runs++;
    await read(tx);
    hasRead.resolve();
    await disturbed;
    tx.set('result', 'v');
  });
  return runs;
}

staged('a range conflicts with exactly the changes in the part that it has read', {}, async (t, stage) => {
  const whole = (tx: Transaction) => Array.fromAsync(tx.range({ prefix: 'b' }));
  const firstTwo = (tx: Transaction) => Array.fromAsync(tx.range({ prefix: 'b', limit: 2 }));
  const lastOne = (tx: Transaction) => Array.fromAsync(tx.range({ prefix: 'b', limit: 1, reverse: true }));
  const none = (tx: Transaction) => Array.fromAsync(tx.range({ start: 'x', end: 'y' }));
  for (const [read, disturb, runs] of [
    [whole, (acme) => acme.set('b2', 'phantom'), 2],
    [whole, (acme) => acme.set('b3', '1'), 2],
    [whole, (acme) => acme.delete('b5'), 2],
    [whole, (acme) => acme.transaction((tx) => [tx.delete('b1'), tx.set('b0', '1')]), 2],
    [
      whole,
      (acme) =>
        acme.setMany([
          ['a', '2'],
          ['c', '2'],
        ]),
      1,
    ],
    [whole, (acme) => acme.set('b2', 'brief').then(() => acme.delete('b2')), 1],
    [firstTwo, (acme) => acme.set('b2', 'phantom'), 2],
    [firstTwo, (acme) => acme.set('b4', 'behind'), 1],
    [lastOne, (acme) => acme.set('b6', 'phantom'), 2],
    [lastOne, (acme) => acme.delete('b3'), 1],
    [none, (acme) => acme.set('x1', 'phantom'), 2],
    [none, (acme) => acme.drop(), 1],
  ] satisfies [Parameters<typeof runsOf>[1], Parameters<typeof runsOf>[2], number][])
    t.is(await runsOf(stage, read, disturb), runs, `${read} beside ${disturb}`);
});

staged('transactions that count before they add keep a limit', { nodes: 3 }, async (t, { db }) => {
  const join = (id: number) =>
    db.space('acme').transaction(async (tx) => {
      const agents = await Array.fromAsync(tx.range({ prefix: prefixOf('agent') }));
      if (agents.length < 3) tx.set(keyOf('agent', id), 'v');
      return agents.length < 3;
    });
  t.is((await Promise.all(Array.from({ length: 12 }, (_, id) => join(id)))).filter(Boolean).length, 3);
  t.is((await db.space('acme').size()).keys, 3);
});

staged(
  'a range shows the writes before its call, on all its pages, and not those of its own loop',
  {},
  async (t, { db }) => {
    const acme = db.space('acme');
    await acme.setMany(Array.from({ length: 1200 }, (_, at) => [`k${1000 + at}`, '1']));
    const seen = await acme.transaction(async (tx) => {
      tx.delete('k1000');
      tx.add('k2199', 4);
      tx.hash('k3').set('f', 'v');
      tx.set('other', 'v');
      const rows = [];
      for await (const row of tx.range({ prefix: 'k' })) {
        rows.push(row);
        if (row.key === 'k1001') tx.set('k9', 'later');
      }
      return [
        rows.length,
        rows[0],
        ...rows.slice(-2),
        (await Array.fromAsync(tx.range({ start: 'k9', values: false }))).map(({ key }) => key),
      ];
    });
    t.deepEqual(seen, [
      1200,
      { key: 'k1001', value: '1' },
      { key: 'k2199', value: '5' },
      { key: 'k3', value: undefined, collection: 'hash' },
      ['k9', 'other'],
    ]);
  },
);

staged(
  'a typed range leaves out collections, and keeps a converted value from being written back',
  {},
  async (t, { db }) => {
    const acme = db.space('acme');
    const Price = z.object({ cents: z.number().transform((euros) => euros * 100) });
    await acme.setMany([
      ['p1', '{"cents":1}'],
      ['p3', '{"cents":3}'],
    ]);
    await acme.list('p2').pushLast('v');
    t.deepEqual(await acme.transaction((tx) => Array.fromAsync(tx.json(Price).range({ limit: 2 }))), [
      { key: 'p1', value: { cents: 100 } },
      { key: 'p3', value: { cents: 300 } },
    ]);
    const writeBack = acme.transaction(async (tx) => {
      for await (const { key, value } of tx.json(Price).range()) await tx.json(Price).set(key, value);
    });
    await t.throwsAsync(writeBack, { code: 'bad-request', message: /convert it twice/ });
  },
);

staged('a range cannot outlive its transaction, nor have limits of its own', {}, async (t, { db }) => {
  const kept = await db.space('acme').transaction((tx) => ({ range: tx.range() }));
  await t.throwsAsync(kept.range.next(), { code: 'bad-request', message: /has ended/ });
  const limited = db.space('acme').transaction((tx) => Array.fromAsync(tx.range({ timeoutMs: 5 } as object)));
  await t.throwsAsync(limited, { code: 'bad-request', message: /pass them to transaction/ });
});

staged(
  'among 20 clients that change one key, a call that has lost is not passed for long',
  { nodes: 3 },
  async (t, stage) => {
    const clients = await Promise.all(
      Array.from({ length: 20 }, (_, at) => clientOn(stage.cluster, `c${at}`, { timeoutMs: 60_000 })),
    );
    let [commits, mostPassed] = [0, 0];
    const change = async (space: Space): Promise<void> => {
      while (commits < 400) {
        const before = commits;
        await space.transaction(async (tx) => tx.set('k', `${Number((await tx.get('k')) ?? 0) + 1}`));
        mostPassed = Math.max(mostPassed, commits++ - before);
      }
    };
    await Promise.all(clients.map((db) => change(db.space('acme'))));
    t.is(await stage.db.space('acme').get('k'), `${commits}`);
    // If each commit went to any of the 20 with the same chance, 99 runs of 100 would stay below this.
    t.true(mostPassed < Math.log(0.01 / 400) / Math.log(19 / 20), `${mostPassed} commits have passed one call`);
  },
);
