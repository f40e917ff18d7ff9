import type { Transaction } from '@memdb/client';
import { z } from 'zod';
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
      if (runs++ === 0) await db.atomic().set('guard', name);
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
