import type { Transaction } from '@memdb/client';
import { z } from 'zod';
import { asOtherTask } from './support/client-stage.js';
import { staged } from './support/staged.js';

const Plan = z.object({ name: z.string(), price: z.number().transform((euros) => euros * 100) });
const STORED = '{"name":"Pro","price":5,"suspended":true}';
const rename = (plan?: z.output<typeof Plan>) => ({ ...(plan as z.output<typeof Plan>), name: 'Team' });
const next = (count = 0) => count + 1;
const expiresAt = new Date('2040-01-01Z');

staged('an update in a transaction changes only what its function changes', {}, async (t, { db }) => {
  const data = db.atomic();
  for (const beside of [() => {}, (tx: Transaction) => tx.add('renames', 1)]) {
    await data.set('plan', STORED, { expiresAt });
    const result = await data.transaction((tx) => {
      beside(tx);
      return tx.json(Plan).update('plan', rename);
    });
    t.deepEqual(result, { name: 'Team', price: 500 });
    t.like(await data.getVersion('plan'), { value: STORED.replace('Pro', 'Team'), expiresAt });
  }
});

staged(
  'the updates of a transaction build on each other, and on its writes with their expiry',
  {},
  async (t, { db }) => {
    const data = db.atomic();
    await data.set('deleted', '7', { expiresAt });
    await data.transaction(async (tx) => {
      const counts = tx.json<number>();
      await counts.set('set', 5, { expiresAt });
      counts.delete('deleted');
      await Promise.all([
        ...['set', 'set', 'deleted'].map((key) => counts.update(key, next)),
        counts.update('new', next, { expiresAt }),
      ]);
    });
    t.like(await Promise.all(['set', 'deleted', 'new'].map((key) => data.getVersion(key))), [
      { value: '7', expiresAt },
      { value: '1', expiresAt: undefined },
      { value: '1', expiresAt },
    ]);
  },
);

staged('a transaction refuses to write back what a schema has changed in reading', {}, async (t, { db }) => {
  const data = db.atomic();
  await data.set('plan', STORED);
  const refused = { code: 'bad-request', message: /tx\.json\(schema\)\.update/ };
  for (const schema of [Plan, z.object({ name: z.string(), price: z.number() })]) {
    const read = async (tx: Transaction) => rename(await tx.json(schema).get('plan'));
    await t.throwsAsync(
      data.transaction(async (tx) => tx.json(schema).set('plan', await read(tx))),
      refused,
    );
    await t.throwsAsync(
      data.transaction(async (tx) => tx.set('plan', JSON.stringify(await read(tx)))),
      refused,
    );
  }
  t.is(await data.get('plan'), STORED);
  const whole = z.object({ suspended: z.boolean(), price: z.number(), name: z.string() });
  await data.transaction(async (tx) => tx.json(whole).set('plan', (await tx.json(whole).get('plan')) as never));
  await data.transaction(async (tx) => {
    await tx.json(Plan).get('plan');
    tx.delete('plan');
    await tx.json(Plan).set('plan', { name: 'Free', price: 0 });
  });
  t.is(await data.get('plan'), '{"name":"Free","price":0}');
});

const READS: Record<string, (tx: Transaction) => Promise<unknown>> = {
  getAll: (tx) => tx.hash('h').getAll(),
  size: (tx) => tx.list('l').size(),
  contains: (tx) => tx.setOf('s').asBytes().contains('m'),
  popMin: (tx) => tx.sortedSet('z').popMin(),
  popFirstMany: (tx) => tx.list('l').popFirstMany(2),
  scan: (tx) => tx.hash('h').scan().next(),
  'json.get': (tx) => tx.json().get('j'),
  'json.update': (tx) => tx.json<number>().update('j', next),
};

// The test runner fails at an unhandled rejection.
staged('a conflict leaves no read of a transaction with an unhandled rejection', {}, async (t, { db }) => {
  for (const [name, read] of Object.entries(READS)) {
    let runs = 0;
    await db.atomic().transaction(async (tx) => {
      await tx.get('guard');
      if (runs++ === 0) await asOtherTask(() => db.atomic().set('guard', name));
      for (const reading of [tx.get('other'), read(tx)]) await reading;
    });
    t.is(runs, 2, name);
  }
});

staged(
  'a transaction refuses to move a value that a schema has changed, and moves its bytes',
  {},
  async (t, { db }) => {
    const data = db.atomic();
    await data.set('old', STORED);
    const moveTyped = async (tx: Transaction) => {
      const plans = tx.json(Plan);
      await plans.set('new', rename(await plans.get('old')));
    };
    await t.throwsAsync(data.transaction(moveTyped), { code: 'bad-request', message: /tx\.getBytes/ });
    await data.transaction(async (tx) => tx.set('new', (await tx.getBytes('old')) as Uint8Array));
    t.is(await data.get('new'), STORED);
  },
);

staged('a transaction upgrades a value by get, delete and set, and converts none twice', {}, async (t, { db }) => {
  const data = db.atomic();
  const Versioned = z.object({ version: z.int() }).transform(() => ({ version: 2 }));
  const rewrite = (schema: z.ZodType) => async (tx: Transaction) => {
    const value = await tx.json(schema).get('key');
    tx.delete('key');
    await tx.json(schema).set('key', value);
  };
  await data.set('key', '{"version":1}');
  await data.transaction(rewrite(Versioned));
  t.is(await data.get('key'), '{"version":2}');
  await data.set('key', STORED);
  for (const schema of [Plan, Plan.refine(async () => true)])
    await t.throwsAsync(data.transaction(rewrite(schema)), { code: 'bad-request', message: /convert it twice/ });
});

staged("no object of the client becomes a key's or a value's text", {}, async (t, { db }) => {
  const data = db.space('acme');
  await using lock = await db.lock('lock');
  const objects: ((tx: Transaction) => unknown)[] = [
    (tx) => tx.add('last', 1),
    (tx) => tx.get('last'),
    (tx) => tx.json().get('last'),
    (tx) => tx.list('l'),
    (tx) => tx.list('l').size(),
    () => data.hash('h'),
    () => db.json(),
    () => db.counter('c'),
    () => db.election('e'),
  ];
  for (const make of objects)
    for (const isKey of [true, false]) {
      const write = async (tx: Transaction) => {
        const one = make(tx);
        if (isKey) tx.set(`ticket:${one}`, 'x');
        else await tx.json().set('ticket', { one });
        await one;
      };
      await t.throwsAsync(data.transaction(write), { code: 'bad-request' }, `${make}`);
    }
  for (const handle of [lock, data, db.atomic(), db.database(1)]) t.throws(() => `${handle}`, { code: 'bad-request' });
  const sums = await data.transaction((tx) => [tx.add('last', 7), tx.add('last', 2n ** 60n)]);
  t.is(`${sums[0]} ${JSON.stringify(sums)}`, '7 [7,"1152921504606846983"]');
});

staged('a transaction takes its bytes when it is given them', {}, async (t, { db }) => {
  const data = db.space('acme');
  const scratch = Buffer.alloc(2);
  const filled = (text: string) => scratch.fill(text);
  await data.setMany([
    ['r0', 'zero'],
    ['r1', 'one'],
    ['d0', 'x'],
    ['d1', 'x'],
  ]);
  const read = await data.transaction(async (tx) => {
    const pending = [0, 1].map((at) => {
      tx.set(filled(`s${at}`), scratch);
      tx.add(filled(`a${at}`), 1);
      tx.delete(filled(`d${at}`));
      tx.list('list').pushLast(filled(`l${at}`));
      tx.hash('hash').set(filled(`h${at}`), scratch);
      return Promise.all([
        tx.get(filled(`r${at}`)),
        tx.json(z.int().refine(async () => true)).set(filled(`j${at}`), at),
      ]);
    });
    filled('--');
    return (await Promise.all(pending)).map(([value]) => value);
  });
  t.deepEqual(read, ['zero', 'one']);
  const rows = await Array.fromAsync(data.range(), ({ key, value }) => `${key}=${value ?? ''}`);
  t.is(rows.join(' '), 'a0=1 a1=1 hash= j0=0 j1=1 list= r0=zero r1=one s0=s0 s1=s1');
  t.deepEqual(await data.list('list').range(0, -1), ['l0', 'l1']);
  t.deepEqual([...(await data.hash('hash').getAll())].flat(), ['h0', 'h0', 'h1', 'h1']);
});
