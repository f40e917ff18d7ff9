import test from 'ava';
import { withoutOrigin } from '../../harness/support/export-text.js';
import { freePorts } from './free-ports.js';
import { linesOf, startNode } from './node-with-cli.js';
import { hasRedis, startRedis } from './redis-process.js';

const FAR = '2100-01-01T00:00:00.000Z';
const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);

test('collections and atomic databases travel from Redis into a cluster, and on through an export, unchanged', async (t) => {
  if (!hasRedis(7)) {
    t.log('skipped: redis-server 7 or later is not installed');
    t.pass();
    return;
  }
  const port = await freePorts(t, 1);
  const [redis, { run }] = await Promise.all([startRedis(t, port, []), startNode(t)]);
  await redis.hset('hash', Buffer.of(255), '');
  await redis.sadd('set', '', 'ä');
  await redis.zadd('zset', '-inf', 'a', '0.1', 'b', '1.7976931348623157e308', 'c', 'inf', 'd');
  await redis.rpush('list', ...numbers(2001));
  await redis.pexpireat('list', Date.parse(FAR));
  await redis.hset('large hash', ...numbers(4200));
  await redis.expire('large hash', 3600);
  t.like(await run(['import', '--from', `redis://127.0.0.1:${port}`]), { code: 0, stdout: '5 keys stored\n' });

  const exported = withoutOrigin((await run(['export'])).stdout);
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
  t.deepEqual(
    linesOf(withoutOrigin((await run(['export', '--prefix', 'copy:'])).stdout)).sort(),
    linesOf(renamed).sort(),
  );

  await redis.flushdb();
  await redis.set('lock', 'held', 'EX', 3600);
  await Promise.all(numbers(2002).map((at) => redis.xadd('events', `1-${at}`, 'job', at)));
  await redis.xdel('events', '1-2001');
  await redis.xadd('empty', 'MAXLEN', 0, '7-7', 'a', 'b');
  const fromRedis = await run(['import', '--from', `redis://127.0.0.1:${port}`, '--database', '16']);
  t.like(fromRedis, { code: 0, stdout: '3 keys stored\n' });
  const linesOfDatabase = async (number: number) =>
    linesOf(withoutOrigin((await run(['export', '--database', `${number}`])).stdout));
  const atomic = await linesOfDatabase(16);
  const [empty, first, last, lock] = atomic.toSorted().map((line) => JSON.parse(line));
  t.deepEqual(empty, { database: 16, key: 'empty', type: 'stream', elements: [], lastId: '7-7' });
  t.deepEqual([first.elements.length, last.elements, last.lastId], [2000, [['1-2000', 'job', '2000']], '1-2001']);
  t.true(lock.value === 'held' && Date.parse(lock.expiresAt) > Date.now());

  const all = withoutOrigin((await run(['export'])).stdout);
  t.deepEqual(
    linesOf(all).filter((line) => line.startsWith('{"database"')),
    atomic,
  );
  const kept = await run(['import', '-', '--if-absent'], atomic.join('\n'));
  t.is(kept.stdout, '0 keys stored; 3 existed and stay as they are\n');
  t.is((await run(['import', '-', '--database', '0'], atomic.join('\n'))).code, 0);
  t.regex((await run(['get', 'empty'])).stdout, /^stream of 0 elements\n/);
  t.regex((await run(['get', 'events'])).stdout, /^stream of 2001 elements\n {2}"1-0": "job 0"\n/);
  t.is((await run(['keys', '--database', '16', '--prefix', 'lo'])).stdout, 'lock\n');
  t.like(JSON.parse((await run(['status', '--json'])).stdout).atomicDatabases, [
    { database: 16, keys: 3, replicas: [1] },
  ]);

  const refused = await run(
    ['import', '-', '--database', '17'],
    [
      '{"key":"a","type":"stream","elements":[["2-0","f","v"],["1-0","f","v"]]}',
      '{"key":"a","type":"stream","elements":[["2-0","f","v"]],"lastId":"1-9"}',
      '{"key":"a","type":"stream","elements":[["2-0","f"]]}',
      '{"key":"a","type":"database","elements":["b"]}',
      '{"key":"a","value":"1","database":256}',
      '{"key":"a","value":"1","database":3}',
      '{"key":"a","value":"2"}',
    ].join('\n'),
  );
  t.like(refused, { code: 1, stdout: '1 key stored; 6 refused\n' });
  t.deepEqual(await linesOfDatabase(17), ['{"database":17,"key":"a","value":"1"}']);
});
