import test from 'ava';
import { COMMANDS } from '../../src/redis/commands/table.js';
import { managerApp } from '../harness/support/manager-app.js';
import { RealNode } from '../harness/support/real-node.js';
import { COMMAND_EXAMPLES } from './support/command-examples.js';
import { connectionAt } from './support/connection.js';
import { ENTRY_POINTS, httpEntryPoint, realScripts } from './support/entry-points.js';
import { nativeClientAt } from './support/node-client.js';

/** The year 2100, in seconds. */
const FAR = 4102444800;
const DECADES = /^21474836\d\d$/;
const MINUTE = /^(5\d|60)$/;

/** Commands, and the reply to the last one. All lines work on the same cluster, one after the other. */
const TABLE: readonly (readonly [lines: string, last: unknown])[] = [
  ['GET a', null],
  ['SET a \xff\x00, GET a', '\xff\x00'],
  ['SET a 1 NX', null],
  ['SET a 2 GET', '\xff\x00'],
  ['SETNX a 3', 0],
  ['GETSET a 10', '2'],
  ['INCR a, DECR a, INCRBY a 5, DECRBY a 2', 13],
  ['INCRBYFLOAT a 0.5', '13.5'],
  ['INCR a', '-ERR value is not an integer or out of range'],
  ['APPEND a 0, SETRANGE a 0 2, STRLEN a', 5],
  ['GETRANGE a 0 1', '23'],
  ['SUBSTR a -2 -1', '50'],
  ['TYPE a', '+string'],
  ['MEMORY USAGE a', 32],
  ['MEMORY NOTHING', /Try MEMORY HELP\.$/],
  ['MEMORY STATS', /use INFO memory/],
  ['FUNCTION LIST', []],
  ['DELIFEQ a other', 0],
  ['DELEX a IFNE other', 1],
  ['MSET a 1 b 2, MSETNX c 3, MGET a b c d', ['1', '2', '3', null]],
  ['EXISTS a b d', 2],
  ['TOUCH a d', 1],
  ['GETDEL c', '3'],
  ['UNLINK b, DEL a b', 1],
  // Expiry.
  ['SET a 1 EX 60, TTL a', MINUTE],
  ['SETEX b 60 1, PTTL b', /^(5\d|60)\d{3}$/],
  ['PSETEX c 60000 1, PERSIST c, TTL c', -1],
  ['EXPIRE c 60, TTL c', MINUTE],
  ['SET d 1 EXAT 1, EXISTS d', 0],
  // Beyond ten years, with each command that sets an expiry.
  [`SET e 1 EXAT ${FAR}, EXPIRETIME e`, FAR],
  [`SET f 1 NX PXAT ${FAR}001, PEXPIRETIME f`, FAR * 1000 + 1],
  ['SET g 1 EX 2147483647, TTL g', DECADES],
  ['SETEX h 2147483647 1, TTL h', DECADES],
  ['EXPIRE a 2147483647, TTL a', DECADES],
  ['PEXPIRE b 2147483647000 GT, TTL b', DECADES],
  [`EXPIREAT c ${FAR}, EXPIRETIME c`, FAR],
  [`PEXPIREAT c ${FAR}002, PEXPIRETIME c`, FAR * 1000 + 2],
  [`GETEX a EXAT ${FAR}, EXPIRETIME a`, FAR],
  [`INCREX i EXAT ${FAR}, EXPIRETIME i`, FAR],
  ['INCRBYFLOAT e 1, EVAL return(redis.call("incr",KEYS[1])) 1 e, EXPIRETIME e', FAR],
  ['EVAL_RO return(redis.call("get",KEYS[1])) 1 e', '3'],
  // Collections. The comparison with Redis has their details.
  ['HSET hash a 1, HMSET hash b 2, HSETNX hash a 3, HGETALL hash', ['a', '1', 'b', '2']],
  ['HINCRBY hash a 2, HINCRBYFLOAT hash b 0.1, HMGET hash a b c', ['3', '2.1', null]],
  ['HGET hash a, HEXISTS hash a, HSTRLEN hash a, HLEN hash, HKEYS hash, HVALS hash', ['3', '2.1']],
  ['HDEL hash b, HRANDFIELD hash, HSCAN hash 0', ['0', ['a', '3']]],
  ['SET leaving 1, MOVE leaving 9, EXISTS leaving', 0],
  ['EXPIRE hash 60 NX, RENAME hash moved, RENAMENX moved hash, COPY hash copy, TTL copy', MINUTE],
  ['TYPE copy', '+hash'],
  ['GET copy', /^-WRONGTYPE/],
  ['SCAN 0 TYPE hash MATCH c* COUNT 10000', ['0', ['copy']]],
  ['SADD set 10 9 8, SREM set 8, SCARD set, SMEMBERS set', ['9', '10']],
  ['SISMEMBER set 9, SMOVE set set 9, SRANDMEMBER set, SSCAN set 0, SMISMEMBER set 8 9', [0, 1]],
  ['SADD few 9, SUNION set few, SINTER set few, SDIFF set few', ['10']],
  ['SUNIONSTORE few few, SINTERSTORE few few, SPOP few', '9'],
  ['SDIFFSTORE set set set, EXISTS set', 0],
  ['ZADD z 1 a 2 b 3 c, ZINCRBY z 0.5 c, ZSCORE z a, ZMSCORE z c d', ['3.5', null]],
  ['ZCARD z, ZCOUNT z 1 2, ZRANK z a, ZRANDMEMBER z, ZSCAN z 0, ZREVRANK z a WITHSCORE', [2, '1']],
  ['ZREVRANGE z 0 0, ZRANGEBYSCORE z 1 2, ZREVRANGEBYSCORE z 2 (1 WITHSCORES', ['b', '2']],
  ['ZRANGE z [b [c BYLEX', ['b', 'c']],
  ['ZUNIONSTORE z 2 z z, ZINTERSTORE z 1 z, ZRANGESTORE z z 0 1, ZPOPMAX z', ['b', '4']],
  ['ZPOPMIN z, ZDIFFSTORE z 1 z, EXISTS z', 0],
  ['ZADD z 0 a 0 b 0 c, ZLEXCOUNT z - +, ZRANGEBYLEX z - +, ZREVRANGEBYLEX z + (a', ['c', 'b']],
  ['ZREM z d, ZREMRANGEBYLEX z - [a, ZREMRANGEBYSCORE z 1 2, ZREMRANGEBYRANK z 0 0, ZRANGE z 0 -1', ['c']],
  ['RPUSH l 2, LPUSH l 1, RPUSHX l 4, LPUSHX l 0, LINSERT l AFTER 2 3, LRANGE l 0 -1', ['0', '1', '2', '3', '4']],
  ['LPOP l, RPOP l, LSET l 0 5, LLEN l, LINDEX l 0, LPOS l 3, SORT l, SORT_RO l DESC', ['5', '3', '2']],
  ['LMOVE l l LEFT RIGHT, RPOPLPUSH l l, LREM l 1 2, LTRIM l 1 -1, LMPOP 2 none l LEFT', ['l', ['3']]],
  ['LPOP l 2', null],
  ['LMOVE l other LEFT LEFT', /^-CROSSSLOT/],
  ['XADD x 1-1 a 1, XADD x 1-* b 2, XADD x 2 c 3, XDEL x 2-0, XTRIM x MAXLEN 1, XLEN x', 1],
  ['XSETID x 5, XADD x 5-* d 4, XRANGE x - +, XREVRANGE x + - COUNT 1', [['5-1', ['d', '4']]]],
  // Only a valid database prefix hides a key from database 0.
  ['FLUSHDB, MSET \xffdb\x01a 1 \xffdb\x0fa 1, KEYS *', []],
  ['MSET \xffdb 1 \xffdb\x00a 1 \xffdb\x10a 1, DBSIZE', 3],
  ['FLUSHDB, EXISTS \xffdb\x01a \xffdb', 1],
  ['FLUSHALL, EXISTS \xffdb\x01a', 0],
  ['MSET user:1 1 other 1, SCAN 0 MATCH user:*', ['0', ['user:1']]],
  [`SCAN 0 MATCH ${'x'.repeat(70_000)}`, ['0', []]],
  [`KEYS *[${'x'.repeat(5000)}]`, /^-ERR a pattern has at most 4096 bytes/],
  ['SCAN 9999999999999999', '-ERR invalid cursor'],
  [`SCAN ${2 ** 40}`, /^-ERR the scan names a partition that this cluster does not have/],
];

for (const [where, open] of Object.entries(ENTRY_POINTS)) {
  test(`each Redis command returns its expected reply ${where}`, async (t) => {
    const node = await RealNode.start();
    t.teardown(() => node.stop());
    const ask = await open(t, node);
    for (const [lines, last] of TABLE) {
      let reply: unknown;
      for (const line of lines.split(', ')) {
        t.notRegex(`${reply}`, /^-[A-Z]/, lines);
        reply = await ask(line.split(' '));
      }
      if (last instanceof RegExp) t.regex(`${reply}`, last, lines);
      else t.deepEqual(reply, last, lines.slice(0, 100));
    }
  });
}

test("a read-modify-write over HTTP keeps the expiry, even if the manager's clock is wrong", async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  const ask = await httpEntryPoint(t, node, () => Date.now() + 5000);
  await ask(['SET', 'k', '1', 'EX', '60']);
  const deadline = await ask(['PEXPIRETIME', 'k']);
  t.is(await ask(['INCRBYFLOAT', 'k', '1']), '2');
  t.is(await ask(['PEXPIRETIME', 'k']), deadline);
});

test("over HTTP an absolute expiry is stored unchanged, and a TTL counts by the nodes' clocks", async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  const ask = await httpEntryPoint(t, node, () => Date.now() - 3_600_000);
  const expiryAfter = async (line: string): Promise<number> => {
    await ask(['SET', 'k', '1']);
    t.notRegex(`${await ask(line.split(' '))}`, /^-/, line);
    return Number(await ask(['PEXPIRETIME', 'k']));
  };
  const script = (calls: string): string => `EVAL ${calls.replaceAll('call(', 'redis.call(')} 1 k`;
  const linesWith = (option: string, command: string, time: number): string[] => [
    `SET k 1 ${option} ${time}`,
    `SET k 1 XX ${option} ${time}`,
    `GETEX k ${option} ${time}`,
    `INCREX k BYFLOAT 0.5 ${option} ${time}`,
    `${command} k ${time}`,
    `${command} k ${time} NX`,
    script(`call("set",KEYS[1],1,"${option}","${time}");call("incr",KEYS[1])`),
    script(`call("${command}",KEYS[1],"${time}")`),
  ];
  const atMs = Date.now() + 60_000;
  for (const line of linesWith('PXAT', 'PEXPIREAT', atMs)) t.is(await expiryAfter(line), atMs, line);
  for (const line of linesWith('PX', 'PEXPIRE', 60_000)) {
    const leftMs = (await expiryAfter(line)) - Date.now();
    t.true(leftMs > 30_000 && leftMs < 61_000, `${line}: ${leftMs} ms`);
  }
});

test('over HTTP, a failed script is reported as not applied only if it has written nothing', async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  const db = await nativeClientAt(t, node);
  const app = managerApp(db, { scripts: realScripts(t) });
  const write = 'redis.call("set", KEYS[1], "written")';
  for (const [source, outcome] of [
    [`${write} error("no")`, 'unknown'],
    [`${write} return redis.error_reply("no")`, 'unknown'],
    [`${write} redis.call("incr", KEYS[1])`, 'unknown'],
    [`${write} local t = {} t[1] = t return t`, 'unknown'],
    [`error("no") ${write}`, 'not-applied'],
    ['redis.call("hset", KEYS[1], "a", "b") error("no")', 'unknown'],
    ['redis.call("hget", KEYS[1], "a") error("no")', 'not-applied'],
  ]) {
    const response = await app.ask('POST', '/', JSON.stringify(['EVAL', source, 1, source]));
    t.is(response.status, 400, source);
    t.like(await response.json(), { outcome }, source);
    t.is(await db.contains(source), outcome === 'unknown', source);
  }
});

test('the table of expected replies covers every key command that does not block', (t) => {
  const named = [...TABLE, ...COMMAND_EXAMPLES].flatMap(([lines]) =>
    lines.split(', ').map((line) => line.split(' ')[0].toLowerCase()),
  );
  const onKeys = COMMANDS.filter((one) =>
    one.isListing ? one.phases : (one.keys[0] > 0 && one.group !== 'transaction') || one.order === 'alone',
  );
  t.deepEqual(
    onKeys.filter(({ name, flags }) => !named.includes(name) && !flags.includes('blocking')).map(({ name }) => name),
    [],
  );
});

test('over HTTP, a blocking pop is refused, and a message reaches a subscriber after the writes before it', async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  const app = managerApp(await nativeClientAt(t, node), { scripts: realScripts(t) });
  const post = async (path: string, body: unknown) => (await app.ask('POST', path, JSON.stringify(body))).json();
  t.regex(JSON.stringify(await post('/', ['BLPOP', 'jobs', 0])), /cannot wait for elements/);
  const subscriber = await connectionAt(t, node);
  await subscriber.ask('SUBSCRIBE news');
  const commands = [
    ['RPUSH', 'jobs', 'job'],
    ['PUBLISH', 'news', 'pushed'],
    ['BLPOP', 'jobs', 0],
  ];
  t.deepEqual(await post('/multi-exec', commands), [{ result: 1 }, { result: 1 }, { result: ['jobs', 'job'] }]);
  t.deepEqual(await post('/pipeline', commands.slice(0, 2)), [{ result: 1 }, { result: 1 }]);
  t.deepEqual(await subscriber.receive(2), new Array(2).fill(['message', 'news', 'pushed']));
});
