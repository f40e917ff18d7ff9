import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { KeyCommands } from '../../../src/cli/exchange/key-commands.js';
import { freePorts } from './free-ports.js';
import { runMemDb } from './memdb-process.js';
import { hasRedis, startRedis } from './redis-process.js';
import { prepare, start } from './single-node.js';

const FAR = '2100-01-01T00:00:00.000Z';
const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);

async function startNode(t: ExecutionContext) {
  const node = await prepare(t);
  const process = await start(t, node, ['--set', 'cluster.partitions=4']);
  const run = async (words: readonly string[], input = '') => {
    const options = { directory: node.directory, environment: { MEMDB_URL: node.url }, input: Buffer.from(input) };
    const { code, stdout, stderr } = await runMemDb(t, words, options);
    return { code, stdout: `${stdout}`, stderr };
  };
  return { node, process, run };
}

const linesOf = (text: string): string[] => text.split('\n').slice(0, -1);

test('collections travel from Redis into a cluster, and on through an export, unchanged', async (t) => {
  if (!hasRedis(7)) {
    t.log('skipped: redis-server 7 or later is not installed');
    t.pass();
    return;
  }
  const port = await freePorts(1);
  const [redis, { run }] = await Promise.all([startRedis(t, port, []), startNode(t)]);
  await redis.hset('hash', Buffer.of(255), '');
  await redis.sadd('set', '', 'ä');
  await redis.zadd('zset', '-inf', 'a', '0.1', 'b', '1.7976931348623157e308', 'c', 'inf', 'd');
  await redis.rpush('list', ...numbers(2001));
  await redis.pexpireat('list', Date.parse(FAR));
  await redis.hset('large hash', ...numbers(4200));
  await redis.expire('large hash', 3600);
  t.like(await run(['import', '--from', `redis://127.0.0.1:${port}`]), { code: 0, stdout: '5 keys stored\n' });

  const exported = (await run(['export'])).stdout;
  const documents = linesOf(exported).map((line) => JSON.parse(line));
  const of = (wanted: string) => documents.filter(({ key }) => key === wanted).map(({ key: _, ...rest }) => rest);
  t.deepEqual(of('hash'), [{ type: 'hash', elementsBase64: [['/w==', '']] }]);
  t.deepEqual(of('set'), [{ type: 'set', elements: ['', 'ä'] }]);
  t.deepEqual(of('zset')[0].elements.flat(), ['a', '-inf', 'b', '0.1', 'c', '1.7976931348623157e+308', 'd', 'inf']);
  t.deepEqual(of('list'), [
    { type: 'list', part: 1, more: true, elements: numbers(2000), expiresAt: FAR },
    { type: 'list', part: 2, more: false, elements: ['2000'], expiresAt: FAR },
  ]);
  const large = of('large hash');
  t.deepEqual(Object.fromEntries(large.flatMap(({ elements }) => elements)), await redis.hgetall('large hash'));
  const leftMs = Date.parse(large[0].expiresAt) - Date.now();
  t.true(leftMs > 3_000_000 && leftMs <= 3_601_000, large[0].expiresAt);

  const renamed = exported.replaceAll('{"key":"', '{"key":"copy:');
  t.like(await run(['import', '-'], renamed), { code: 0, stdout: '5 keys stored\n' });
  t.deepEqual(linesOf((await run(['export', '--prefix', 'copy:'])).stdout).sort(), linesOf(renamed).sort());
});

test('import stores no collection that lacks a part, and the last line of a key wins whatever its type', async (t) => {
  const { run } = await startNode(t);
  const lines = [
    '{"key":"cut","value":"stays"}',
    '{"key":"cut","type":"list","part":1,"more":true,"elements":["a"]}',
    '{"key":"cut","type":"list","part":3,"more":false,"elements":["c"]}',
    '{"key":"set","value":"first"}',
    '{"key":"set","type":"set","elements":["last"]}',
    '{"key":"string","type":"set","elements":["first"]}',
    '{"key":"string","value":"last"}',
    '{"key":"old","type":"set","part":1,"more":true,"elements":["a"],"expiresAt":"2001-01-01T00:00:00Z"}',
    '{"key":"old","type":"set","part":2,"elements":["b"],"expiresAt":"2001-01-01T00:00:00Z"}',
    '{"key":"end","type":"list","part":1,"more":true,"elements":["a"]}',
  ];
  const { code, stdout, stderr } = await run(['import', '-'], lines.join('\n'));
  t.deepEqual([code, stdout], [1, '5 keys stored; 1 had expired; 3 refused\n']);
  t.regex(stderr, /line 2: the list "cut" is not stored: its part 2 is missing/);
  t.deepEqual(linesOf((await run(['export'])).stdout).sort(), [lines[0], lines[4], lines[6]]);
});

test('pages are no damage, and a collection that has lost one is named by salvage and left out by restore', async (t) => {
  const [from, to] = await Promise.all([startNode(t), startNode(t)]);
  const db = await connect(from.node.url);
  const commands = new KeyCommands(db, 10_000);
  await commands.write(Buffer.from('torn'), [['rpush', 'first', 'to be lost'.padEnd(1000, '.')]]);
  await commands.write(Buffer.from('whole'), [['rpush', 'x'.repeat(1000)]]);
  await db.close();
  from.process.signal('SIGTERM');
  await from.process.ended;
  const data = join(from.node.directory, 'data');
  const log = join(data, 'log');
  const files = readdirSync(log).map((name) => join(log, name));
  const [file] = files.filter((path) => path.endsWith('.seg') && readFileSync(path).includes('to be lost'));
  const dump = await from.run(['log', 'dump', file]);
  t.is(dump.code, 0);
  t.regex(dump.stdout, / page +1\/\d+\/\d+ \(1002 bytes, 0 children\)\n.* "torn" = \(list, 1005 bytes\)\n/s);

  const content = readFileSync(file);
  content[content.indexOf('to be lost')] ^= 1;
  writeFileSync(file, content);
  const salvaged = join(from.node.directory, 'salvaged');
  const { stdout } = await from.run(['salvage', '--from', data, '--to', salvaged, '--json']);
  t.deepEqual(JSON.parse(stdout).torn, [{ key: 'torn' }]);
  const restored = await to.run(['restore', '--from', salvaged]);
  t.is(restored.code, 1);
  t.regex(restored.stderr, /the collection "torn" is left out/);
  t.is((await to.run(['keys'])).stdout, 'whole\n');
});
