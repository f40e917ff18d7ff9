import test from 'ava';
import { type Connection, connectionAt, connectionsAt } from './support/connection.js';
import { sharedCluster } from './support/shared-cluster.js';

const nodes = sharedCluster();

const numbered = (count: number, length = 0): string[] =>
  Array.from({ length: count }, (_, at) => `m${at}`.padEnd(length, '.'));

/** All items of a scan. `between` runs after each call. */
async function scanned(
  client: Connection,
  line: (cursor: string) => string,
  between = async (): Promise<unknown> => 0,
) {
  const found: string[] = [];
  let cursor = '0';
  do {
    const [next, items] = (await client.ask(line(cursor))) as [string, string[]];
    found.push(...items);
    cursor = next;
    await between();
  } while (cursor !== '0');
  return found;
}

test.serial('a copy of a collection of many pages is whole, and independent of its source', async (t) => {
  const [client, other] = await connectionsAt(t, nodes);
  const elements = numbered(300, 300);
  await client.ask(['RPUSH', 'hop0', ...elements], 'EXPIREAT hop0 4102444800');
  // The keys have different partitions and proposers.
  for (let hop = 0; hop < 5; hop++) t.is(await client.ask(`RENAME hop${hop} hop${hop + 1}`), '+OK');
  t.deepEqual(await other.pipeline('EXISTS hop0 hop4', 'COPY hop5 twin', 'COPY hop5 twin DB 2'), [0, 1, 1]);
  await client.ask('LTRIM hop5 0 9', 'LSET hop5 0 changed');
  t.deepEqual(await other.pipeline('LRANGE twin 0 -1', 'EXPIRETIME twin'), [elements, 4102444800]);
  await client.ask('DEL hop5 twin');
  t.deepEqual(await other.ask('SELECT 2', 'LRANGE twin 0 -1'), elements);
});

test.serial('RENAME and COPY replace a key of another type only where Redis does', async (t) => {
  const client = await connectionAt(t, nodes[0]);
  await client.ask('SET text a', 'HSET fields a 1');
  t.deepEqual(await client.pipeline('RENAMENX text fields', 'COPY fields text', 'RENAME none text'), [
    0,
    0,
    '-ERR no such key',
  ]);
  t.deepEqual(await client.ask('COPY text spare', 'COPY fields text REPLACE', 'HGETALL text'), ['a', '1']);
  t.is(await client.ask('RENAME spare fields', 'GET fields'), 'a');
});

test.serial('a RENAME loses no element that another client pushes meanwhile', async (t) => {
  const [renamer, pusher] = await connectionsAt(t, nodes);
  const elements = numbered(30);
  await pusher.ask('RPUSH busy first');
  const renamed = renamer.ask('RENAME busy taken');
  for (const element of elements) await pusher.ask(`RPUSH busy ${element}`);
  t.is(await renamed, '+OK');
  t.deepEqual((await pusher.pipeline('LRANGE taken 0 -1', 'LRANGE busy 0 -1')).flat(), ['first', ...elements]);
});

test.serial('a transaction that would change several keys gets CROSSSLOT, and changes nothing', async (t) => {
  const client = await connectionAt(t, nodes[1]);
  await client.ask('RPUSH list a', 'SADD set a', 'ZADD zset 1 a');
  for (const lines of [
    ...['LMOVE list to LEFT LEFT', 'BRPOPLPUSH list to 0', 'SMOVE set to a', 'SUNIONSTORE to set'].map((one) => [one]),
    ...['ZUNIONSTORE to 1 zset', 'ZRANGESTORE to zset 0 -1', 'SORT list STORE to'].map((one) => [one]),
    ['MULTI', 'LPOP list', 'RPUSH to a', 'EXEC'],
    ['MULTI', 'LPOP list', 'RENAME list to', 'EXEC'],
    ['MULTI', 'SET to a', 'SET list a', 'LLEN list', 'EXEC'],
    [['EVAL', 'return redis.call("rpush", "to", "a")', '1', 'list']],
  ]) {
    t.regex(`${await client.ask(...lines)}`, /^-CROSSSLOT/, `${lines}`);
  }
  t.deepEqual(await client.pipeline('EXISTS to', 'LLEN list', 'SCARD set'), [0, 1, 1]);
  t.regex(`${await client.ask('MULTI', 'SET to a', 'LLEN to', 'EXEC')}`, /^\+OK,-WRONGTYPE/);
});

test.serial('a reply or an element that is too long is refused with advice', async (t) => {
  const client = await connectionAt(t, nodes[2]);
  await client.ask('HSET wide a 1');
  t.regex(`${await client.ask('HRANDFIELD wide -9999999999')}`, /^-ERR the reply would exceed 512 MiB.*fewer fields$/);
  t.regex(`${await client.ask(['HSET', 'wide', 'a', 'x'.repeat(2 ** 20 + 1)])}`, /limits.max_value/);
  t.is(await client.ask('HGET wide a'), '1');
});

test.serial('WATCH sees a write to a collection at another node, but not a command that changes nothing', async (t) => {
  const [client, other] = await connectionsAt(t, nodes);
  for (const [line, wanted] of [
    ['HSET guarded a 1', null],
    ['HGET guarded a', [2]],
    ['HDEL guarded none', [3]],
    ['EXPIRE guarded 1000', null],
    ['HDEL guarded a', null],
    ['HDEL guarded a', [1]],
  ] as const) {
    await client.ask('WATCH guarded');
    await other.ask(line);
    t.deepEqual(await client.ask('MULTI', 'HINCRBY guarded a 1', 'EXEC'), wanted, line);
  }
});

test.serial('slow scripts on a collection are atomic, and apply once, amid other writes', async (t) => {
  const source = `local length = redis.call("llen", KEYS[1])
    for i = 1, 3e5 do end
    return redis.call("rpush", KEYS[1], length) - length`;
  const clients = await connectionsAt(t, nodes);
  const lines = [['EVAL', source, '1', 'slow'], 'RPUSH slow plain'];
  const replies = await Promise.all(clients.map((client) => client.pipeline(...lines, ...lines)));
  t.deepEqual(
    replies.flatMap(([first, , second]) => [first, second]),
    [1, 1, 1, 1, 1, 1],
  );
  const elements = (await clients[0].ask('LRANGE slow 0 -1')) as string[];
  t.is(elements.length, 12);
  t.is(elements.filter((element, at) => element === `${at}`).length, 6);
});

test.serial('a scan of a collection returns each lasting member once, while others come and go', async (t) => {
  const [client, other] = await connectionsAt(t, nodes);
  const members = numbered(400).sort();
  await client.ask(['SADD', 'members', ...members], ['ZADD', 'scored', ...members.flatMap((one) => ['1', one])]);
  let calls = 0;
  const churn = () => other.ask(`SADD members x${++calls} y${calls}`, `SREM members x${calls - 1}`);
  t.deepEqual((await scanned(client, (at) => `SSCAN members ${at} MATCH m* COUNT 50`, churn)).sort(), members);
  t.true(calls > 5);
  const pairs = await scanned(client, (at) => `ZSCAN scored ${at} COUNT 50`);
  t.deepEqual(pairs.filter((_, at) => at % 2 === 0).sort(), members);
  const popped = (await client.ask('SPOP members 100')) as string[];
  t.is(new Set(popped).size, 100);
  t.deepEqual(new Set((await other.ask(['SMISMEMBER', 'members', ...popped])) as number[]), new Set([0]));
});

test.serial('SCAN TYPE lists the keys of one type, and not those that were emptied or have expired', async (t) => {
  const client = await connectionAt(t, nodes[0]);
  await client.ask('SELECT 5', 'SET string a', 'HSET hash a 1', 'SADD set a', 'ZADD zset 1 a', 'RPUSH list a');
  await client.ask('RPUSH emptied a', 'LPOP emptied', 'SADD expired a', 'PEXPIRE expired 1');
  await client.askUntil('SCARD expired', /^0$/);
  for (const type of ['string', 'hash', 'set', 'zset', 'list'])
    t.deepEqual(await scanned(client, (at) => `SCAN ${at} TYPE ${type}`), [type]);
  t.is(await client.ask('DBSIZE'), 5);
});
