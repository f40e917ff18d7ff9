import { keyOf, type MemDbError, table } from '@memdb/client';
import { z } from 'zod';
import type { BackupStage } from '../backup/backup-stage.js';
import { beforeUpgrade, staged } from './support/staged.js';

const Ticket = z.object({
  status: z.enum(['open', 'closed']),
  createdAt: z.iso.datetime({ offset: true }).optional(),
  email: z.string().optional(),
  owner: z.object({ id: z.number() }).optional(),
});
const tickets = table('ticket', Ticket, {
  byStatus: ['status', 'createdAt'],
  byOwner: ['owner.id'],
  email: { unique: ['email'] },
});
const dayOf = (day: number): string => new Date(Date.UTC(2030, 0, day)).toISOString();
const idsOf = async (rows: AsyncIterable<{ id: unknown }>) => (await Array.fromAsync(rows)).map(({ id }) => id);

/** Rows that a program without tables has written. */
async function oldRows({ db }: BackupStage, count: number, space = 'acme'): Promise<void> {
  const rowOf = (id: number) =>
    JSON.stringify({ status: id % 10 === 0 ? 'open' : 'closed', email: `${id}@example.com` });
  await db.space(space).setMany(Array.from({ length: count }, (_, id) => [keyOf('ticket', id), rowOf(id)]));
}

staged(
  'a query selects by the first fields, bounds the next, and pages by a cursor',
  { nodes: 3 },
  async (t, { db }) => {
    const rows = db.space('acme').table(tickets);
    t.deepEqual([await rows.by('byStatus').count(), await db.space('acme').size()], [0, { keys: 0, bytes: 0 }]);
    for (let id = 1; id <= 6; id++)
      await rows.set(id, { status: id === 3 ? 'closed' : 'open', createdAt: dayOf(10 - id) });
    await rows.set('undated', { status: 'open', owner: { id: 7 } });
    const open = rows.by('byStatus', 'open');
    t.deepEqual(await idsOf(open.range()), ['undated', 6, 5, 4, 2, 1]);
    t.deepEqual(await idsOf(open.range({ start: new Date(dayOf(5)), end: '2030-01-09T01:00:00+01:00' })), [5, 4, 2]);
    t.deepEqual(
      [await open.count(), await open.count({ end: dayOf(6) }), await rows.by('byStatus', 'open', null).count()],
      [6, 2, 1],
    );
    t.deepEqual(await rows.by('byOwner', 7).first(), {
      id: 'undated',
      key: keyOf('ticket', 'undated'),
      value: { status: 'open', owner: { id: 7 } },
    });
    t.deepEqual([(await open.first({ reverse: true }))?.id, await rows.by('byOwner', 8).first()], [1, undefined]);
    const before = db.stats.operations;
    const page = open.range({ reverse: true, limit: 2 });
    t.deepEqual(await idsOf(page), [1, 2]);
    await rows.set(4, { status: 'closed' });
    t.is(db.stats.operations - before, 2, 'a page and a write take one request each');
    t.deepEqual(await idsOf(open.range({ reverse: true, limit: 2, cursor: page.cursor })), [5, 6]);
    t.throws(() => rows.by('byStatus', 'closed').range({ reverse: true, cursor: page.cursor }), {
      code: 'bad-request',
    });
  },
);

staged('every writer keeps the indexes, and a range of the table has only its rows', {}, async (t, { db }) => {
  const acme = db.space('acme');
  const rows = acme.table(tickets);
  await rows.set(1, { status: 'open' });
  await acme.set(keyOf('ticket', 2), '{"status":"open"}');
  await acme.json().update(keyOf('ticket', 1), () => ({ status: 'closed' }));
  await rows.update(3, () => ({ status: 'open' }));
  await acme.set(keyOf('ticket', 4), '{"status":"open"}');
  await acme.deleteRange({ start: keyOf('ticket', 4) });
  await acme.set(keyOf('ticket', 1, 'comment', 1), '{"status":"open"}');
  await acme.list(keyOf('ticket', 0)).pushLast('v');
  t.deepEqual(await idsOf(rows.by('byStatus', 'open').range()), [2, 3]);
  const before = db.stats.operations;
  t.deepEqual(await idsOf(rows.range({ limit: 2 })), [1, 2]);
  t.is(db.stats.operations - before, 1);
  await rows.delete(3);
  t.deepEqual(
    [await idsOf(rows.range({ start: 2 })), await rows.get(1), await rows.get(3)],
    [[2], { status: 'closed' }, undefined],
  );
  t.deepEqual(
    [await rows.setIfAbsent(1, { status: 'open' }), await rows.setIfAbsent(3, { status: 'open' })],
    [false, true],
  );
});

staged('a plain prefix serves existing keys', {}, async (t, { db }) => {
  await db.space('acme').setMany([
    ['user:7', '{"name":"Ada"}'],
    ['user:7:note', '{"name":"Ada"}'],
  ]);
  const users = db.space('acme').table(table({ prefix: 'user:' }, undefined, { byName: ['name'] }));
  await users.set(8, { name: 'Ada' });
  t.deepEqual(await idsOf(users.by('byName', 'Ada').range()), ['7', '8']);
  await t.throwsAsync(users.set('a:b', {}), { code: 'bad-request' });
});

staged('a duplicate writes nothing and names both rows, and a commit can swap unique values', {}, async (t, { db }) => {
  const acme = db.space('acme');
  const rows = acme.table(tickets);
  const withEmail = (email: string) => ({ status: 'open', email }) as const;
  await Promise.all([
    rows.set(1, withEmail('a')),
    rows.set(2, withEmail('b')),
    rows.set(3, { status: 'open' }),
    rows.set(4, { status: 'open' }),
  ]);
  for (const call of [
    () => rows.set(2, withEmail('a')),
    () => rows.update(2, () => withEmail('a')),
    () => acme.set(keyOf('ticket', 2), JSON.stringify(withEmail('a'))),
    () => acme.transaction((tx) => [tx.set('other', 'v'), tx.table(tickets).set(2, withEmail('a'))]),
  ])
    t.like(await t.throwsAsync(call), { code: 'duplicate', outcome: 'not-applied', index: 'email', ids: [2, 1] });
  const renamed = acme.table(table('ticket', Ticket, { address: { unique: ['email'] } }));
  t.like(await t.throwsAsync(renamed.set(5, withEmail('a'))), { index: 'address', call: 'table.set' });
  const updates = await Promise.allSettled(['c', 'a', 'b'].map((email) => rows.update(2, () => withEmail(email))));
  t.deepEqual(
    updates.map(({ status }) => status),
    ['fulfilled', 'rejected', 'fulfilled'],
  );
  await acme.transaction((tx) =>
    Promise.all(['b', 'a'].map((email, at) => tx.table(tickets).set(at + 1, withEmail(email)))),
  );
  t.deepEqual([(await rows.by('email', 'a').first())?.id, await acme.contains('other')], [2, false]);
});

staged(
  'a query in a transaction shows its own writes, and conflicts only with its own result',
  {},
  async (t, stage) => {
    const acme = stage.db.space('acme');
    const admit = (id: number) =>
      acme.transaction(async (tx) => {
        const rows = tx.table(tickets);
        await rows.set(id, { status: 'open' });
        const ids = await idsOf(rows.by('byStatus', 'open').range());
        if ((await rows.by('byStatus', 'open').count()) > 2) rows.delete(id);
        return ids.includes(id);
      });
    t.deepEqual(await Promise.all([1, 2, 3, 4, 5].map(admit)), Array(5).fill(true));
    t.is(await acme.table(tickets).by('byStatus', 'open').count(), 2);
    for (const [status, expected] of [
      ['closed', 1],
      ['open', 2],
    ] as const) {
      const hasRead = Promise.withResolvers<void>();
      const written = hasRead.promise.then(() => acme.table(tickets).set(status, { status }));
      let runs = 0;
      await acme.transaction(async (tx) => {
        runs++;
        await Array.fromAsync(tx.table(tickets).by('byStatus', 'open').range());
        hasRead.resolve();
        await written;
        await tx.table(tickets).update(9, () => ({ status: 'closed' }));
      });
      t.is(runs, expected);
    }
  },
);

staged(
  'existing rows are indexed in steps by whichever call needs them, in the order of the calls',
  { nodes: 3 },
  async (t, stage) => {
    for (const name of ['query', 'write', 'commit', 'read']) await oldRows(stage, 2500, name);
    const rowsIn = (name: string) => stage.db.space(name).table(tickets);
    const before = stage.db.stats.operations;
    t.deepEqual(
      await Promise.all(Array.from({ length: 10 }, () => rowsIn('query').by('byStatus', 'open').count())),
      Array(10).fill(250),
    );
    t.is(stage.db.stats.operations - before, 23, 'the calls share three steps');
    const rows = rowsIn('write');
    const calls = [
      rows.set(1, { status: 'open' }),
      rows.get(1),
      rows.delete(1),
      rows.set(2, { status: 'open', email: '2499@example.com' }),
    ];
    const [, got, , refused] = await Promise.all(calls.map((call) => call.catch((error: MemDbError) => error.ids)));
    t.deepEqual([got, await rows.get(1), refused], [{ status: 'open' }, undefined, [2, 2499]]);
    const committed = stage.db
      .space('commit')
      .transaction((tx) => tx.table(tickets).set(0, { status: 'open', email: '2499@example.com' }));
    await t.throwsAsync(committed, { code: 'duplicate' });
    t.is(await stage.db.space('read').transaction((tx) => tx.table(tickets).by('byStatus', 'closed').count()), 2250);
  },
);

staged(
  'a query fails rather than answer from half an index, and the progress stays',
  { nodes: 3 },
  async (t, stage) => {
    await oldRows(stage, 6000);
    const open = stage.db.space('acme').table(tickets).by('byStatus', 'open');
    const reader = (await stage.restricted({ read: ['acme'] })).space('acme').table(tickets).by('byStatus', 'open');
    await t.throwsAsync(reader.first(), { code: 'not-permitted', message: /prepare.* may write\. [A-Z]/ });
    const startMs = stage.world.nowMs;
    await stage.db.space('acme').size();
    const timeoutMs = Math.ceil(4 * (stage.world.nowMs - startMs));
    t.like(await t.throwsAsync(open.count({ timeoutMs })), {
      code: 'index-building',
      index: 'byStatus',
      retryable: true,
    });
    await stage.pause(1000);
    const before = stage.db.stats.operations;
    t.deepEqual([await open.count(), await reader.count()], [600, 600]);
    t.true(stage.db.stats.operations - before < 8);
  },
);

staged(
  'prepare reports duplicates and the rows that a schema changes, rewrites those, and prunes',
  {},
  async (t, { db }) => {
    const acme = db.space('acme');
    const User = z.object({ email: z.string(), plan: z.string().default('free'), at: z.coerce.date().optional() });
    const users = acme.table(table('user', User, { email: { unique: ['email'] }, byPlan: ['plan', 'at'] }));
    const older = acme.table(table('user', User, { old: ['email', 'plan'] }));
    const stored = [{ email: 'a', hidden: 1 }, { email: 'a', plan: 'free', at: '2030-01-01T00:00:00Z' }, { email: 5 }];
    await acme.setMany(
      stored.map((row, id) => [keyOf('user', id), JSON.stringify(row)]),
      { expiresAt: new Date(4e12) },
    );
    const duplicates = [{ index: 'email', ids: [0, 1] }];
    t.is(await older.by('old', 'a').count(), 2);
    t.deepEqual(await users.prepare(), { duplicates, outdated: [0], invalid: [2], rewritten: 0, pruned: 0 });
    t.is(await users.by('byPlan', 'free').count(), 1);
    const { bytes } = await acme.size();
    t.deepEqual(await users.prepare({ rewrite: true, prune: true }), {
      duplicates,
      outdated: [],
      invalid: [2],
      rewritten: 1,
      pruned: 1,
    });
    t.true((await acme.size()).bytes < bytes);
    t.like(await acme.getVersion(keyOf('user', 0)), {
      value: '{"email":"a","hidden":1,"plan":"free"}',
      expiresAt: new Date(4e12),
    });
    t.deepEqual([await users.by('byPlan', 'free').count(), await older.by('old', 'a').count()], [2, 2]);
    await t.throwsAsync(Array.fromAsync(users.by('email').range()), { code: 'wrong-type' });
  },
);

staged('the compiler and the client refuse a misspelt index, field or value', {}, async (t, { db }) => {
  const rows = db.space('acme').table(tickets);
  // @ts-expect-error
  table('ticket', Ticket, { byStatus: ['staus'] });
  // @ts-expect-error
  table('ticket', Ticket, { byOwner: { unique: ['owner'] } });
  // @ts-expect-error
  rows.by('byStatus', 'opened');
  // @ts-expect-error
  rows.by('byOwner').range({ start: 'text' });
  for (const slip of [
    // @ts-expect-error
    () => rows.by('byStaus'),
    // @ts-expect-error
    () => rows.by('email', 'a', 'b'),
    // @ts-expect-error
    () => rows.by('email', undefined),
    // @ts-expect-error
    () => rows.by('email', 'a').range({ start: 'b' }),
    // @ts-expect-error
    () => rows.by('email').range({ prefix: 'a' }),
    // @ts-expect-error
    () => table('ticket', Ticket, { byStatus: 'status' }),
    // @ts-expect-error
    () => db.space('acme').table('ticket'),
    () => rows.by('byStatus', 'open', new Date(Number.NaN)),
    () => rows.by('byStatus', 'open', Temporal.Duration.from({ hours: 1 }) as never),
    () => table('t', undefined, { wide: ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i'] }),
    () => table('t', undefined, { long: ['a'.repeat(512)] }),
  ])
    t.throws(slip, { code: 'bad-request' }, `${slip}`);
  const tableWith = (at: number) => table('t', undefined, { one: [`f${at}`] });
  for (let at = 0; at < 32; at++) await db.space('acme').table(tableWith(at)).set(1, {});
  await t.throwsAsync(db.space('acme').table(tableWith(32)).set(2, {}), { code: 'bad-request', message: /32 indexes/ });
  t.is((await db.space('acme').size()).keys, 1);
});

const { options, upgrade } = beforeUpgrade();
staged('before format 10 a write with indexes is refused unsent', options, async (t, stage) => {
  const rows = stage.db.space('acme').table(tickets);
  await t.throwsAsync(rows.set(1, { status: 'open' }), { code: 'not-supported', message: /format 10/ });
  await oldRows(stage, 20);
  await upgrade(stage);
  t.deepEqual(await idsOf(rows.by('byStatus', 'open').range()), [0, 10]);
});
