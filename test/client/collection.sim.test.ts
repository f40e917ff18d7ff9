import type { MemDbError } from '@memdb/client';
import test from 'ava';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { failureOf, pass, withClient } from './support/client-stage.js';

test('a hash of the client stores, counts and deletes fields, as text and as bytes', (t) =>
  withClient({}, async (db) => {
    const user = db.hash('user');
    t.deepEqual([await user.get('name'), await user.getAll(), await user.size()], [undefined, new Map(), 0]);
    t.deepEqual([await user.set('name', 'Ada'), await user.set('name', 'Ädä')], [true, false]);
    t.is(await user.setMany(Object.entries({ name: 'Ädä', born: '1815', empty: '' })), 2);
    t.deepEqual([await user.setIfAbsent('born', '1'), await user.setIfAbsent('city', 'London')], [false, true]);
    t.deepEqual(await user.getMany(['name', 'nothing', 'empty']), ['Ädä', undefined, '']);
    t.is(await user.increment('born', 2n ** 62n), 2n ** 62n + 1815n);
    t.is(await user.increment('visits', -1n), -1n);
    t.deepEqual([await user.delete(['born', 'empty', 'nothing']), await user.delete('city')], [2, 1]);
    t.deepEqual([await user.contains('name'), await user.contains('city')], [true, false]);
    t.deepEqual(Object.fromEntries(await user.getAll()), { name: 'Ädä', visits: '-1' });
    t.deepEqual([await user.setMany([]), await user.delete([]), await user.getMany([])], [0, 0, []]);
    const bytes = Uint8Array.of(0, 255, 13, 10);
    await db.hash(bytes).set(bytes, bytes);
    t.deepEqual(await Array.fromAsync(db.hash(bytes).asBytes().scan()), [[bytes, bytes]]);
  }));

test('a set of the client adds, pops and deletes members', (t) =>
  withClient({}, async (db) => {
    const tags = db.setOf('tags');
    t.deepEqual([await tags.add('red'), await tags.add(new Set(['red', 'green', 'blue', 'grey']))], [1, 3]);
    t.deepEqual([await tags.delete(['grey', 'pink']), await tags.contains('red'), await tags.size()], [1, true, 3]);
    t.deepEqual([...(await tags.getAll())].sort(), ['blue', 'green', 'red']);
    t.deepEqual([await tags.pop(), ...(await tags.popMany(5))].sort(), ['blue', 'green', 'red']);
    t.deepEqual([await tags.pop(), await tags.popMany(5), await db.contains('tags')], [undefined, [], false]);
    t.is(await tags.add(Uint8Array.of(200, 201)), 1);
    t.deepEqual(await tags.asBytes().pop(), Uint8Array.of(200, 201));
  }));

test('a sorted set of the client ranks members, and lists them by position and by score', (t) =>
  withClient({}, async (db) => {
    const set = db.sortedSet('scores');
    const names = (found: readonly { member: string }[]): string => found.map(({ member }) => member).join('');
    t.deepEqual([await set.add('a', 9), await set.add('a', -Infinity)], [true, false]);
    t.is(await set.addMany(Object.entries({ b: 1e-7, c: 0.1, d: 1e21, e: Infinity })), 4);
    t.is(await set.increment('c', 0.2), 0.1 + 0.2);
    const scores = (await set.range(0, -1)).map(({ score }) => score);
    t.deepEqual(scores, [-Infinity, 1e-7, 0.1 + 0.2, 1e21, Infinity]);
    t.deepEqual([await set.score('d'), await set.score('z'), await set.rank('z')], [1e21, undefined, undefined]);
    t.deepEqual([await set.rank('b'), await set.rank('b', { reverse: true })], [1, 3]);
    t.is(names(await set.range(0, 1, { reverse: true })), 'ed');
    t.is(names(await set.rangeByScore(0, Infinity)), 'bcde');
    t.is(names(await set.rangeByScore(0, Infinity, { reverse: true, offset: 1, limit: 2 })), 'dc');
    t.deepEqual([await set.countByScore(0, 1), await set.deleteByScore(0, 1), await set.delete('d')], [2, 2, 1]);
    t.deepEqual(await set.popMax(), { member: 'e', score: Infinity });
    t.deepEqual(await set.asBytes().popMin(), { member: Uint8Array.of(97), score: -Infinity });
    t.deepEqual([await set.popMin(), await set.size()], [undefined, 0]);
  }));

test('a list of the client pushes and pops at both ends, and changes elements by index', (t) =>
  withClient({}, async (db) => {
    const list = db.list('jobs');
    t.deepEqual([await list.popFirst(), await list.popLastMany(2), await list.pushLast([])], [undefined, [], 0]);
    t.deepEqual([await list.pushLast([...'cdxefgh']), await list.pushFirst(['b', 'a'])], [7, 9]);
    await list.set(-2, 'x');
    t.deepEqual([await list.get(1), await list.get(9), await list.delete('x')], ['b', undefined, 2]);
    await list.trim(0, -2);
    t.deepEqual(await list.range(0, -1), [...'abcdef']);
    t.deepEqual([await list.popFirst(), await list.asBytes().popLast()], ['a', Uint8Array.of(102)]);
    t.deepEqual([await list.popLastMany(2), await list.popFirstMany(9)], [[...'ed'], [...'bc']]);
  }));

test('scans of the client return every element of large collections once', (t) =>
  withClient({ nodes: 1 }, async (db) => {
    const names = Array.from({ length: 1100 }, (_, index) => `${1000 + index}`);
    await db.hash('h').setMany(names.map((name) => [name, `v${name}`]));
    await db.setOf('s').add(names);
    await db.sortedSet('z').addMany(names.map((name) => [name, Number(name)]));
    await db.list('l').pushLast(names);
    const fields = (await Array.fromAsync(db.hash('h').scan())).map(([field, value]) => value === `v${field}` && field);
    const members = (await Array.fromAsync(db.sortedSet('z').scan())).map(
      ({ member, score }) => `${score}` === member && member,
    );
    t.deepEqual([fields.sort(), members.sort(), await Array.fromAsync(db.list('l').scan())], [names, names, names]);
    const seen: string[] = [];
    for await (const member of db.setOf('s').scan()) {
      if (seen.push(member) === 1) await db.setOf('s').add(names.map((name) => `new ${name}`));
    }
    t.deepEqual(seen.filter((member) => !member.startsWith('new')).sort(), names);
    t.deepEqual(
      [await Array.fromAsync(db.list('none').scan()), await Array.fromAsync(db.hash('none').scan())],
      [[], []],
    );
  }));

test('a collection of the client expires as a whole, and keeps its expiry through writes', (t) =>
  withClient({}, async (db, cluster) => {
    const list = db.list('recent');
    t.false(await list.expire({ ttlMs: 1000 }));
    await list.pushLast('a');
    const expiresAt = new Date('2200-01-31T12:00:00.123Z');
    t.deepEqual([await list.expiresAt(), await list.expire({ expiresAt })], [undefined, true]);
    await list.pushLast('b');
    t.deepEqual([await list.expiresAt(), await list.persist(), await list.persist()], [expiresAt, true, false]);
    t.true(await list.expire({ ttlMs: 1000, timeoutMs: 500 }));
    t.is(await list.size(), 2);
    await pass(cluster, 4000);
    t.deepEqual([await list.size(), await list.pushLast('c'), await list.expiresAt()], [0, 1, undefined]);
    t.deepEqual([await list.clear(), await list.clear()], [true, false]);
  }));

test('a refused call on a collection has an error code, says what to do, and changes nothing', (t) =>
  withClient({ nodes: 1, valueBytesMax: 1000 }, async (db) => {
    const [hash, list, set] = [db.hash('h'), db.list('l'), db.sortedSet('z')];
    await Promise.all([db.set('text', 'v'), hash.setMany(Object.entries({ a: 'x', n: '1' })), set.add('m', Infinity)]);
    const many = new Array<string>(100).fill('x'.repeat(900));
    const cases: readonly (readonly [() => Promise<unknown>, RegExp])[] = [
      [() => db.list('text').pushLast('a'), /^wrong-type not-applied: The key holds another type/],
      [() => db.setOf('h').size(), /^wrong-type not-applied/],
      [() => Array.fromAsync(db.list('h').scan()), /^wrong-type not-applied/],
      [() => db.get('h'), /^wrong-type not-applied/],
      [() => hash.increment('a', 1n), /^no-number not-applied/],
      [() => set.increment('m', -Infinity), /^no-number not-applied/],
      [() => hash.increment('n', 2n ** 63n - 1n), /^counter-overflow not-applied/],
      [() => list.set(0, 'a'), /^bad-request not-applied: The list has no element/],
      [() => list.pushLast('x'.repeat(1001)), /^value-too-large not-applied: .*limits.max_value/],
      [() => list.pushLast(many), /^batch-too-large not-applied: .*1000 \(limits.max_value\); send fewer/],
      [() => hash.getMany(many), /^batch-too-large not-applied: .*send fewer/],
      [() => list.pushLast(new Array(65).fill(new Uint8Array(2 ** 20))), /^batch-too-large not-applied: .*any cluster/],
      [() => db.list('').size(), /^key-empty not-applied/],
      [() => hash.increment('n', 1 as never), /^bad-request .*write 1n/],
      [() => hash.setMany({ a: 'b' } as never), /^bad-request .*Object.entries/],
      [() => hash.set('a', 1 as never), /^bad-request .*not number/],
      [() => hash.set('a', 'b', { ttlMs: 5 } as never), /^bad-request .*call expire/],
      [() => hash.expire({}), /^bad-request .*ttlMs/],
      [() => list.pushLast(undefined as never), /^bad-request .*not undefined/],
      [() => list.popFirstMany(-1), /^bad-request .*count must be/],
      [() => list.get(0.5), /^bad-request .*index must be/],
      [() => set.add('m', Number.NaN), /^bad-request .*not NaN/],
      [() => set.range(0, 1, { revers: true } as never), /^bad-request .*no option revers/],
    ];
    for (const [call, expected] of cases) t.regex(await failureOf(call()), expected);
    t.deepEqual(Object.fromEntries(await hash.getAll()), { a: 'x', n: '1' });
    t.deepEqual([await list.size(), await db.get('text'), db.stats.connectionsLost], [0, 'v', 0]);
  }));

test('calls on a collection take effect in their order, also when the program does not await them', (t) =>
  withClient({}, async (db) => {
    for (const key of ['a', 'b', 'c', 'd']) {
      const list = db.list(key);
      const calls = [
        ...[db.set(key, 'v'), db.delete(key), list.size(), list.pushLast('1'), list.size(), list.pushLast('2')],
        ...[list.range(0, -1), list.popFirst(), db.contains(key), list.size(), db.delete(key), list.size()],
        ...[list.pushLast('3'), list.get(0), list.clear(), db.contains(key), db.set(key, 'w'), db.get(key)],
      ];
      const results = (await Promise.all(calls)).filter((result) => result !== undefined);
      t.deepEqual(results, [0, 1, 1, 2, ['1', '2'], '1', true, 1, 0, 1, '3', true, false, 'w']);
    }
  }));

test('a pop or push whose reply is lost takes effect once, and its retry returns the same reply', (t) =>
  withClient({}, async (db, cluster) => {
    const { world } = cluster;
    const other = libraryClient(cluster, world.createPorts('other'), {}).list('jobs');
    const jobs = db.list('jobs');
    await other.pushLast(['a', 'b']);
    /** Starts a call, and drops all replies to its client until `meanwhile` has run. */
    const withLostReply = async <Result>(call: () => Promise<Result>, meanwhile: () => Promise<unknown>) => {
      const { repeats } = db.stats;
      await pass(cluster, 1000);
      for (const name of cluster.names) world.cut(name, 'client', { oneWay: true });
      const result = call();
      await pass(cluster, 200);
      await meanwhile();
      for (const name of cluster.names) world.reset(name, 'client');
      world.heal();
      await result;
      t.true(db.stats.repeats > repeats, 'the call was sent again');
      return result;
    };
    const pop = (): Promise<string | undefined> => jobs.popFirst();
    t.is(await withLostReply(pop, async () => t.deepEqual(await other.range(0, -1), ['b'])), 'a');
    const push = (): Promise<number> => jobs.pushLast('c');
    t.is(await withLostReply(push, async () => t.is(await other.popFirst(), 'b')), 2);
    // The last element: the key is deleted, and still remembers the reply.
    t.is(await withLostReply(pop, async () => t.is(await other.size(), 0)), 'c');
    t.is(await other.size(), 0);
  }));

test('a key drops the ids that a client reports as answered, and keeps one whose outcome is unknown', (t) =>
  withClient({}, async (db, cluster) => {
    const jobs = db.list('jobs');
    await jobs.pushLast('first');
    for (const name of cluster.names) cluster.world.cut(name, 'client', { oneWay: true });
    const lost: MemDbError = await jobs.popFirst({ timeoutMs: 90 }).catch((error) => error);
    t.is(lost.outcome, 'unknown');
    cluster.world.heal();
    // More writes than a key has ids for.
    for (let count = 0; count < 100; count++) await jobs.pushLast(`${count}`);
    t.is(await db.resolve(lost.operationId ?? ''), 'applied');
  }));
