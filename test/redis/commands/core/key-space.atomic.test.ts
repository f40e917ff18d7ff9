import test, { type ExecutionContext } from 'ava';
import { connectionAt, connectionsAt } from '../../support/connection.js';
import { sharedCluster } from '../../support/shared-cluster.js';

const nodes = sharedCluster();
let lastDatabase = 15;

/** A connection to each node, with an atomic database that no other test uses. */
async function connections(t: ExecutionContext) {
  const all = await connectionsAt(t, nodes);
  lastDatabase++;
  for (const connection of all) await connection.ask(`SELECT ${lastDatabase}`);
  return all;
}

async function untilBlocked(t: ExecutionContext, node: number, count: number): Promise<void> {
  await (await connectionAt(t, nodes[node])).askUntil('INFO clients', new RegExp(`blocked_clients:${count}\\r`));
}

test('databases 16 to 255 keep their keys apart, and other databases do not list them', async (t) => {
  const [one, other] = await connectionsAt(t, nodes);
  await one.ask('SELECT 254', 'SET k a', 'SELECT 255', 'RPUSH k b');
  t.deepEqual(await other.ask('KEYS *'), []);
  t.is(await other.ask('DBSIZE'), 0);
  t.is(await other.ask('SELECT 254', 'GET k'), 'a');
  t.deepEqual(await other.ask('SELECT 255', 'LRANGE k 0 -1'), ['b']);
  t.regex(`${await other.ask('SELECT 256')}`, /out of range/);
  t.is(await other.ask('FLUSHDB', 'DBSIZE'), 0);
  t.is(await other.ask('SELECT 254', 'DBSIZE'), 1);
  t.is(await other.ask('FLUSHALL', 'DBSIZE'), 0);
});

test('commands on several keys work in an atomic database, and elsewhere their error names it', async (t) => {
  const [atomic] = await connections(t);
  const plain = await connectionAt(t, nodes[0]);
  await atomic.ask('RPUSH list 3 1 2', 'SADD one a b', 'SADD two b c', 'ZADD scores 5 b', 'MSET w1 z w2 y');
  for (const [line, wanted] of [
    ['LMOVE list moved LEFT RIGHT', '3'],
    ['SORT list BY w* ALPHA GET # GET w*', ['2', 'y', '1', 'z']],
    ['RPOPLPUSH list moved', '2'],
    ['SUNIONSTORE all one two', 3],
    ['ZINTERSTORE both 2 all scores', 1],
    ['ZRANGESTORE part both 0 -1', 1],
    ['SMOVE one two a', 1],
    ['MSETNX new1 a w1 b', 0],
    ['MSETNX new1 a new2 b', 1],
    ['MSETEX 2 new1 a new3 b NX EX 100', 0],
    ['BITOP OR bits w1 w2', 1],
    ['PFMERGE visitors monday', '+OK'],
    ['GEOSEARCHSTORE near places FROMLONLAT 0 0 BYRADIUS 1 m', 0],
  ] as const) {
    t.deepEqual(await atomic.ask(line), wanted, line);
    t.regex(`${await plain.ask(line)}`, /CROSSSLOT .*\/16/, line);
  }
  t.deepEqual(await atomic.ask('RENAME moved a', 'COPY a b', 'RPUSH a 4', 'LRANGE b 0 -1'), ['2', '3']);
  t.deepEqual(await atomic.ask('ZRANGE part 0 -1 WITHSCORES'), ['b', '6']);
  t.regex(`${await atomic.ask('COPY a b DB 0')}`, /cannot enter or leave/);
});

test('MOVE takes a key to another of the databases 0 to 15, unless that has it', async (t) => {
  const plain = await connectionAt(t, nodes[0]);
  await plain.ask(
    'SELECT 2',
    'SET taken theirs',
    'SELECT 1',
    'SET taken ours',
    'RPUSH free a',
    'EXPIREAT free 99999999999',
  );
  t.deepEqual(await plain.pipeline('MOVE free 2', 'MOVE free 2', 'MOVE taken 2', 'KEYS *'), [1, 0, 0, ['taken']]);
  t.regex(`${await plain.ask('MOVE taken 1')}`, /objects are the same/);
  t.regex(`${await plain.ask('MOVE taken 16')}`, /MOVE cannot enter or leave/);
  t.regex(`${await plain.ask('MULTI', 'MOVE taken 3', 'EXEC')}`, /not allowed|CROSSSLOT|EXECABORT/);
  const moved = await plain.pipeline('SELECT 2', 'LPOS free a', 'EXPIRETIME free', 'GET taken', 'FLUSHALL');
  t.deepEqual(moved.slice(1, -1), [0, 99999999999, 'theirs']);
});

test('a scan meets a key that is replaced meanwhile, by a stored result or by a long string', async (t) => {
  const [one] = await connections(t);
  await one.ask('SADD set a', 'RPUSH list a', 'SET string a', 'SADD source 1');
  const [cursor, first] = (await one.ask('SCAN 0 COUNT 1')) as [string, string[]];
  await one.ask('SUNIONSTORE set source', 'SORT source STORE list', ['SET', 'string', 'x'.repeat(100_000)]);
  const [end, rest] = (await one.ask(`SCAN ${cursor}`)) as [string, string[]];
  t.deepEqual([end, first.length, [...first, ...rest].sort()], ['0', 1, ['list', 'set', 'source', 'string']]);
});

test('a paged string is a string to every command, and its copy stays as it was', async (t) => {
  const [one, other] = await connections(t);
  const text = `${'\0'.repeat(100_000)}end`;
  await one.ask(
    'SET k a EX 1000',
    'SETRANGE k 100000 end',
    'SETRANGE k 0 \0',
    'COPY k copy',
    'APPEND k !',
    'RENAME k new',
  );
  t.deepEqual(
    await other.pipeline('TYPE new', 'SCAN 0 TYPE string MATCH n*', 'STRLEN new', 'PERSIST new', 'MGET copy new'),
    ['+string', ['0', ['new']], 100_004, 1, [text, `${text}!`]],
  );
  t.regex(`${await other.ask('LPUSH new a')}`, /WRONGTYPE/);
  t.regex(`${await other.ask('SETBIT new 8388608 1')}`, /limits.max_value/);
  t.deepEqual(await other.pipeline(['SET', 'copy', '1', 'IFEQ', text], 'INCR copy'), ['+OK', 2]);
});

test('a script uses keys that it does not declare, lists keys, and keeps its writes if it fails', async (t) => {
  const [one, other] = await connections(t);
  await one.ask('MSET group:1 a group:2 b kept c');
  const flush = `local found = redis.call('scan', 0, 'match', 'group:*', 'count', 100)[2]
    redis.call('del', unpack(found)) return redis.call('keys', '*')`;
  t.deepEqual(await other.ask(['EVAL', flush, '0']), ['kept']);
  t.regex(`${await one.ask(['EVAL', "redis.call('set', 'half', 1) redis.call('lpop', 'kept')", '0'])}`, /WRONGTYPE/);
  t.is(await other.ask('GET half'), '1');
});

test('a transaction that watches several keys runs only if none of them was written', async (t) => {
  const [one, other] = await connections(t);
  await one.ask('MSET a 1 b 2');
  for (const [write, wanted] of [
    ['SET unwatched 1', [2, 3]],
    ['SET b 3', null],
    ['HSET absent field 1', null],
    ['DEL a', null],
  ] as const) {
    await one.ask('WATCH a', 'WATCH b absent');
    await other.ask(write);
    t.deepEqual(await one.ask('MULTI', 'INCR a', 'INCR b', 'EXEC'), wanted, write);
  }
  t.deepEqual(await one.ask('WATCH a', 'MULTI', 'EXEC'), []);
});

test('a pipelined WATCH waits for the transaction before it', async (t) => {
  const [connection] = await connections(t);
  const transaction = ['WATCH a', 'MULTI', 'INCR a', 'EXEC'];
  t.deepEqual(await connection.ask(...transaction, ...transaction), [2]);
});

test('a scan meets each key once, while others are deleted and created', async (t) => {
  const [connection] = await connections(t);
  const names = Array.from({ length: 500 }, (_, index) => `key${index}`);
  await connection.ask(['MSET', ...names.flatMap((name) => [name, name])]);
  const met: string[] = [];
  let cursor = '0';
  do {
    const [next, keys] = (await connection.ask(`SCAN ${cursor} MATCH key* COUNT 30`)) as [string, string[]];
    met.push(...keys);
    cursor = next;
    await connection.ask(`SET a${next} 1`, `SET z${next} 1`, ['DEL', 'none', ...keys.slice(10)]);
  } while (cursor !== '0');
  t.deepEqual(met.sort(), names.sort());
});

test('a key expires for every kind of read, and keeps its expiry when it is renamed', async (t) => {
  const [one, other] = await connections(t);
  await one.ask('SET kept 1', 'RPUSH list a', 'PEXPIRE list 100000', 'RENAME list renamed', 'SET brief 1 PX 30');
  await other.askUntil('TYPE brief', /none/);
  t.deepEqual([await one.ask('DBSIZE'), await one.ask('KEYS *')], [2, ['kept', 'renamed']]);
  t.true(((await one.ask('PTTL renamed')) as number) > 50_000);
});

test('a script at another node wakes BLMOVE, whose move wakes the next client', async (t) => {
  const [writer, mover, popper] = await connections(t);
  const [moved, popped] = [mover.ask('BLMOVE wait active RIGHT LEFT 0'), popper.ask('BLPOP none active 0')];
  await Promise.all([untilBlocked(t, 1, 1), untilBlocked(t, 2, 1)]);
  await writer.ask(['EVAL', "redis.call('lpush', 'wait', 'job')", '0']);
  t.deepEqual([await moved, await popped, await writer.ask('DBSIZE')], ['job', ['active', 'job'], 0]);
});

test('XADD wakes every XREAD that waits for its stream, in any database', async (t) => {
  for (const database of [0, 200]) {
    const [writer, ...readers] = await Promise.all([0, 1, 1].map((node) => connectionAt(t, nodes[node])));
    await writer.ask(`SELECT ${database}`, 'XADD events 1-1 old 1');
    const replies = readers.map((one) => one.ask(`SELECT ${database}`, 'XREAD BLOCK 0 STREAMS none events 0 1-1'));
    await untilBlocked(t, 1, 2);
    await writer.ask('XADD events MAXLEN ~ 1 1-* new 2');
    for (const reply of replies) t.deepEqual(await reply, [['events', [['1-2', ['new', '2']]]]]);
    t.is(await writer.ask('XREAD BLOCK 1 STREAMS events $'), null);
  }
});
