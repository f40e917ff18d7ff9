import { keyOf, partsOf, prefixOf } from '@memdb/client';
import test from 'ava';
import { createApplication } from '../provisioning/staged-applications.js';
import { failureOf, pass, withClient } from './support/client-stage.js';
import { staged } from './support/staged.js';

const EMPTY = { keys: 0, bytes: 0 };

staged('a space has its own keys, a size, and ends with one drop', {}, async (t, { db }) => {
  const [acme, other] = [db.space('acme'), db.space('acme2')];
  t.deepEqual(
    [acme.name, await acme.size(), await acme.drop(), await Array.fromAsync(db.keys())],
    ['acme', EMPTY, false, []],
  );
  await Promise.all([acme.set('plan', 'team'), other.set('plan', 'free'), db.set('plan', 'none')]);
  await acme.hash('users').set('ada', 'x'.repeat(1000));
  const { keys, bytes } = await db.space(Buffer.from('acme')).size();
  t.true(keys === 2 && bytes > 1000 && bytes < 1200, `${keys} keys with ${bytes} bytes`);
  t.deepEqual(await Array.fromAsync(acme.keys()), ['plan', 'users']);
  t.deepEqual([await acme.drop(), await acme.size(), await acme.hash('users').size()], [true, EMPTY, 0]);
  t.deepEqual([await other.get('plan'), await db.get('plan')], ['free', 'none']);
});

staged('a space expires as a whole, and keeps that time through writes', {}, async (t, stage) => {
  const trial = stage.db.space('trial');
  const expiresAt = new Date('2030-01-01Z');
  t.deepEqual([await trial.expire({ expiresAt }), await trial.expiresAt()], [false, undefined]);
  await trial.set('a', '1');
  t.true(await trial.expire({ expiresAt }));
  await trial.transaction((tx) => tx.set('b', '2'));
  t.deepEqual(await Promise.all([trial.expiresAt(), trial.persist(), trial.expiresAt()]), [expiresAt, true, undefined]);
  await trial.expire({ ttlMs: 1000 });
  await stage.pause(3000);
  t.deepEqual([await trial.size(), await Array.fromAsync(stage.db.spaces())], [EMPTY, []]);
  await trial.set('a', 'again');
  t.is(await trial.expiresAt(), undefined);
  t.regex(await failureOf(trial.expire({})), /^bad-request.*takes \{ ttlMs \}/);
});

staged('no call on a key touches a space, and no call on a space another value', {}, async (t, { db }) => {
  await Promise.all([db.space('acme').set('plan', 'team'), db.set('text', 'x'), db.hash('hash').set('f', 'v')]);
  const calls: Promise<unknown>[] = [
    ...[db.get('acme'), db.set('acme', 'x'), db.delete('acme'), db.deleteMany(['acme'])],
    ...[db.change('acme', { then: 'delete' }), db.hash('acme').set('f', 'v'), db.hash('acme').clear()],
    ...['text', 'hash']
      .map((name) => db.space(name))
      .flatMap((space) => [space.get('f'), space.set('f', 'w'), space.size(), space.drop()]),
  ];
  for (const failure of await Promise.all(calls.map(failureOf))) t.regex(failure, /^wrong-type/);
  t.deepEqual(
    [await db.space('acme').get('plan'), await db.get('text'), await db.hash('hash').get('f')],
    ['team', 'x', 'v'],
  );
  for (const name of ['', undefined, 7]) t.throws(() => db.space(name as string), { message: /key/ });
});

staged('spaces are listed by the parts of their names, and deleteRange drops them', { nodes: 3 }, async (t, { db }) => {
  for (const number of [10, 9, 100]) await db.space(keyOf('tenant', number)).set('plan', 'team');
  await Promise.all([db.set(keyOf('tenant', 50), 'x'), db.hash(keyOf('tenant', 51)).set('f', 'v')]);
  await db.space('user').set('name', 'Ada');
  const prefix = prefixOf('tenant');
  const page = db.spaces({ prefix, limit: 2 });
  t.deepEqual(
    (await Array.fromAsync(page)).map((name) => partsOf(name)[1]),
    [9, 10],
  );
  t.deepEqual(await Array.fromAsync(db.spaces({ prefix, cursor: page.cursor })), [keyOf('tenant', 100)]);
  t.deepEqual(await Array.fromAsync(db.spacesBytes({ reverse: true, limit: 1 })), [
    Uint8Array.from(Buffer.from('user')),
  ]);
  t.deepEqual(await Array.fromAsync(db.range({ prefix: 'u' })), [
    { key: 'user', value: undefined, collection: 'space' },
  ]);
  t.throws(() => db.spaces({ delimiter: ':' } as never), { code: 'bad-request' });
  const lock = await db.lock(keyOf('tenant', 'lock'));
  t.is(await db.deleteRange({ prefix }), 5);
  await lock.release();
  t.deepEqual(await Array.fromAsync(db.spaces()), ['user']);
});

staged('the name of a space lies under the keyPrefix, and its keys do not', {}, async (t, stage) => {
  const settings = { memory: 2 ** 20, databases: 1 };
  const [shop, blog] = [
    await createApplication(stage, 'shop', settings),
    await createApplication(stage, 'blog', settings),
  ];
  const watch = shop.space('acme').watch({ from: 'now' });
  await shop.space('acme').transaction((tx) => [tx.set('plan', 'team'), tx.add('seats', 1)]);
  await shop.space('acme').list('jobs').pushLast('x');
  await blog.space('acme').set('plan', 'free');
  t.deepEqual(
    [await Array.fromAsync(shop.spaces()), await Array.fromAsync(stage.db.spaces())],
    [['acme'], ['blog:acme', 'shop:acme']],
  );
  t.deepEqual(await Array.fromAsync(stage.db.space('shop:acme').keys()), ['jobs', 'plan', 'seats']);
  t.like([(await watch.next()).value, (await watch.next()).value], [{ kind: 'synced' }, { key: 'jobs' }]);
  t.is(await shop.deleteRange({ prefix: 'a' }), 1);
  t.deepEqual([await shop.space('acme').size(), await blog.space('acme').get('plan')], [EMPTY, 'free']);
});

staged('the right to a space is that to its name', {}, async (t, stage) => {
  for (const name of ['read', 'secret']) await stage.db.space(name).set('k', 'v');
  const db = await stage.restricted({ read: ['read', 'write'], write: ['write'] });
  await db.space('write').transaction(async (tx) => tx.set('secret', (await tx.get('other')) ?? 'none'));
  t.deepEqual([await db.space('write').get('secret'), await db.space('read').get('k')], ['none', 'v']);
  const refused = [db.space('read').set('write', 'v'), db.space('read').drop(), db.space('secret').get('read')];
  for (const failure of await Promise.all(refused.map(failureOf))) t.regex(failure, /^not-permitted/);
});

test('a tenant that a setMany has created with five keys and 102 bytes takes at most 280 bytes', (t) =>
  withClient({ hasUsualFuel: true }, async (db, cluster) => {
    const liveBytes = (): number => cluster.node('n1').store?.liveBytes ?? Number.NaN;
    // The first write also stores a lease of the clock.
    await db.set('first', 'v', { consistency: 'all' });
    const before = liveBytes();
    const space = db.space('tenant:4711');
    await space.setMany(
      ['name', 'plan', 'owner', 'checking', 'savings'].map((key, at) => [key, 'v'.repeat(at === 0 ? 18 : 14)]),
    );
    await pass(cluster, 100);
    t.deepEqual(await space.size(), { keys: 5, bytes: 102 });
    t.true(liveBytes() - before <= 280, `${liveBytes() - before} bytes`);
  }));
