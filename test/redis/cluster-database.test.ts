import test from 'ava';
import { COMMANDS } from '../../src/redis/commands/table.js';
import { managerApp } from '../harness/support/manager-app.js';
import { RealNode } from '../harness/support/real-node.js';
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
  ['MEMORY STATS', /Try MEMORY HELP\.$/],
  ['MEMORY HELP', /Its subcommands: USAGE$/],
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
  ]) {
    const response = await app.ask('POST', '/', JSON.stringify(['EVAL', source, 1, source]));
    t.is(response.status, 400, source);
    t.like(await response.json(), { outcome }, source);
    t.is(await db.contains(source), outcome === 'unknown', source);
  }
});

test('the table of expected replies covers every key command', (t) => {
  const named = TABLE.flatMap(([lines]) => lines.split(', ').map((line) => line.split(' ')[0].toLowerCase()));
  const onKeys = [...COMMANDS.values()].filter((one) => (one.kind === 'server' ? one.isAboutAllKeys : one.keys[0] > 0));
  t.deepEqual(
    onKeys.map(({ name }) => name).filter((name) => !named.includes(name)),
    [],
  );
});
