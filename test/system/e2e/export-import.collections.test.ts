import test from 'ava';
import { freePorts } from './free-ports.js';
import { linesOf, startNode } from './node-with-cli.js';
import { hasRedis, startRedis } from './redis-process.js';

const FAR = '2100-01-01T00:00:00.000Z';
const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);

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
