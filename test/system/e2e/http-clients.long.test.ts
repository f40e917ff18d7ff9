import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { connect, queue } from '@memdb/client';
import { Redis } from '@upstash/redis';
import test from 'ava';
import { lacksPrograms } from '../../harness/support/optional-programs.js';
import { startHttp } from './http-cluster.js';
import { repository, startServer } from './memdb-process.js';

const run = promisify(execFile);
const JSON_TYPE = 'Content-Type: application/json';

test('curl and fetch read back the bytes that they stored, and write conditionally by version', async (t) => {
  if (lacksPrograms(t, 'curl')) return;
  const { url, token, directory, clientUrl } = await startHttp(t);
  const curl = async (...words: string[]): Promise<Buffer> => {
    const all = ['-sS', '-H', `Authorization: Bearer ${token}`, ...words];
    return (await run('curl', all, { cwd: directory, encoding: 'buffer', maxBuffer: 2 ** 26 })).stdout;
  };
  const photo = randomBytes(3_000_000);
  writeFileSync(join(directory, 'photo'), photo);
  await curl('-T', 'photo', `${url}/v1/kv/photos/cat.jpg`);
  t.true(photo.equals(await curl(`${url}/v1/kv/photos/cat.jpg`)));
  // Without a length: in chunks.
  await curl('-X', 'PUT', '-H', 'Transfer-Encoding: chunked', '--data-binary', '@photo', `${url}/v1/kv/again`);
  t.true(photo.equals(await curl(`${url}/v1/kv/again`)));

  const headers = { Authorization: `Bearer ${token}` };
  const key = `${url}/v1/kv/${encodeURIComponent('a key/with: everything? #%')}`;
  const put = (body: string | Uint8Array<ArrayBuffer>, more: Record<string, string> = {}): Promise<Response> =>
    fetch(key, { method: 'PUT', body, headers: { ...headers, ...more } });
  t.is((await put(new Uint8Array([0, 255, 10]))).status, 204);
  const read = await fetch(key, { headers });
  t.deepEqual(new Uint8Array(await read.arrayBuffer()), new Uint8Array([0, 255, 10]));
  const etag = read.headers.get('ETag') ?? '';
  t.is((await fetch(key, { headers: { ...headers, 'If-None-Match': etag } })).status, 304);
  const changed = await put('second', { 'If-Match': etag });
  t.is(changed.status, 204);
  t.is((await put('third', { 'If-Match': etag })).status, 412);
  t.is((await put('third', { 'If-None-Match': '*' })).status, 412);
  t.is((await put('third', { 'If-Match': changed.headers.get('ETag') ?? '' })).status, 204);
  t.is(await (await fetch(key, { headers })).text(), 'third');
  // The short forms.
  const status = ['-o', '/dev/null', '-w', '%{http_code}'];
  const pair = ['-d', '{"user:1":"Ada"}', `${url}/key`];
  t.is(`${await curl(...status, ...pair)} ${await curl(...status, ...pair)}`, '201 409');
  t.is(`${await curl(`${url}/key/user:1`)} ${await curl(`${url}/get?key=user:1`)}`, 'Ada Ada');
  t.is(`${await curl(...status, '-X', 'DELETE', `${url}/key/user:1`)}`, '204');
  t.is(`${await curl(...status, '-X', 'DELETE', `${url}/delete?key=user:1`)}`, '404');
  const login = await curl('-d', JSON.stringify({ clientKey: clientUrl }), '-H', JSON_TYPE, `${url}/api/v1/login`);
  const { token: own } = JSON.parse(`${login}`) as { token: string };
  t.is((await fetch(key, { headers: { Authorization: `Bearer ${own}` } })).status, 200);

  const { keys, cursor } = JSON.parse(`${await curl(`${url}/v1/kv`)}`) as { keys: string[]; cursor: string | null };
  t.deepEqual([keys.sort(), cursor], [['a key/with: everything? #%', 'again', 'photos/cat.jpg'], null]);
});

test('@upstash/redis works unchanged: values, expiry, counts, pipelines and transactions', async (t) => {
  const { url, token } = await startHttp(t);
  const redis = new Redis({ url, token, enableTelemetry: false });
  const user = { name: 'Ada Lovelace', tags: ['é', '漢'] };
  t.is(await redis.set('user:1', user, { ex: 60 }), 'OK');
  t.deepEqual(await redis.get('user:1'), user);
  t.true((await redis.ttl('user:1')) > 50);
  t.is(await redis.set('user:1', 'other', { nx: true }), null);
  // The client batches concurrent calls into one request.
  t.deepEqual(await Promise.all([redis.incr('visits'), redis.incrby('visits', 4), redis.incr('visits')]), [1, 5, 6]);
  t.deepEqual(await redis.mget('visits', 'nothing'), [6, null]);
  t.is(await redis.getdel('visits'), 6);
  t.is(await redis.exists('visits'), 0);
  const pipeline = redis.pipeline().set('a', '1').append('a', '2').strlen('a').getrange('a', 0, 0);
  t.deepEqual(await pipeline.exec(), ['OK', 2, 2, 1]);
  t.deepEqual(await redis.multi().set('once', 1).incr('once').get('once').exec(), ['OK', 2, 2]);
  const release = 'if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) else return 0 end';
  await redis.set('lock', 'mine');
  t.deepEqual([await redis.eval(release, ['lock'], ['yours']), await redis.eval(release, ['lock'], ['mine'])], [0, 1]);
  t.is(await redis.ping(), 'PONG');
  t.true(Number.isInteger(await redis.dbsize()), 'as of a second ago');
  const found: string[] = [];
  for (let cursor = '0'; ;) {
    const [next, keys] = await redis.scan(cursor, { match: 'o*' });
    found.push(...keys);
    if (next === '0') break;
    cursor = next;
  }
  t.deepEqual(found, ['once']);
  await t.throwsAsync(redis.incr('user:1'), { message: /ERR value is not an integer/ });
  t.deepEqual(await redis.multi().hset('h', { user, visits: 1 }).hincrby('h', 'visits', 2).exec(), [2, 3]);
  t.deepEqual(await redis.hgetall('h'), { user, visits: 3 });
  t.is(await redis.zadd('z', { score: 1.5, member: 'one' }, { score: -1, member: 'other' }), 2);
  t.deepEqual(await redis.zrange('z', 0, -1, { withScores: true }), ['other', -1, 'one', 1.5]);
  t.deepEqual(await redis.pipeline().rpush('l', 1, 2).lpop('l').sadd('s', 'a').smembers('s').exec(), [2, 1, 1, ['a']]);
  t.is(await redis.publish('news', 'unheard'), 0);
  await t.throwsAsync(redis.get('h'), { message: /WRONGTYPE/ });
  t.deepEqual(await redis.pipeline().pfadd('p', 'a').pfcount('p').setbit('bits', 9, 1).exec(), [1, 1, 0]);
  await t.throwsAsync(redis.json.get('j'), { message: /unknown command/ });
  await t.throwsAsync(redis.multi().set('x', 1).json.get('j').exec(), { message: /unknown command/ });
  t.is(await redis.exists('x'), 0, 'nothing of a transaction that was refused');
  await t.throwsAsync(new Redis({ url, token: 'wrong' }).get('a'), { message: /Bearer TOKEN/ });

  const [partitioned, atomic] = [3, 16].map(
    (number) => new Redis({ url: `${url}/${number}`, token, enableTelemetry: false }),
  );
  for (const numbered of [partitioned, atomic]) {
    t.deepEqual(await numbered.pipeline().set('once', 7).incr('once').rpush('l', 'a').type('l').exec(), [
      'OK',
      8,
      1,
      'list',
    ]);
    t.deepEqual([(await numbered.keys('*')).sort(), await numbered.dbsize()], [['l', 'once'], 2]);
  }
  t.deepEqual(await atomic.multi().decrby('once', 5).incrby('other', 5).exec(), [3, 5]);
  t.is(await atomic.eval('return redis.call("get", KEYS[1]) + redis.call("get", "other")', ['once'], []), 8);
  const post = (path: string, bearer = token): Promise<Response> =>
    fetch(`${url}${path}`, { method: 'POST', headers: { Authorization: `Bearer ${bearer}` }, body: '["FLUSHDB"]' });
  t.deepEqual(
    [(await post('/256')).status, (await post('/16', 'wrong')).status, (await post('/16')).status],
    [400, 401, 200],
  );
  t.deepEqual([await atomic.dbsize(), await partitioned.get('once'), await redis.get('once')], [0, 8, 2]);
});

test('listing keys over HTTP refuses an invalid cursor, and an empty one gives the first page', async (t) => {
  const { url, token } = await startHttp(t);
  const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' };
  const post = async (path: string, body: object): Promise<number> =>
    (await fetch(`${url}${path}`, { method: 'POST', headers, body: JSON.stringify(body) })).status;
  for (const cursor of ['70000.0.', '9999999999.9999999999.', '0.4294967296.', '60000.0.']) {
    t.is((await fetch(`${url}/v1/kv?cursor=${cursor}`, { headers })).status, 400, cursor);
    t.is(await post('/memdb.v1.KeyValue/Scan', { cursor }), 400, cursor);
  }
  t.is(await post('/memdb.v1.KeyValue/Scan', { cursor: `0.0.${'A'.repeat(100_000)}` }), 400);
  t.is(await post('/', ['SCAN', '999999999999999']), 400);
  t.is((await fetch(`${url}/v1/kv?cursor=`, { headers })).status, 200);
});

test('the example worker in Python runs the jobs that Python and TypeScript have enqueued', async (t) => {
  if (lacksPrograms(t, 'python3')) return;
  const { url, token, clientUrl } = await startHttp(t);
  const script = join(repository, 'examples/job-worker.py');
  const environment = { MEMDB_HTTP: url, MEMDB_TOKEN: token, QUEUE: 'counts', no_proxy: '*' };
  await run('python3', [script, 'enqueue', 'acme', 'three little words'], { env: { ...process.env, ...environment } });
  await using db = await connect(clientUrl, { timeoutMs: 60_000 });
  const acme = db.space('acme');
  await acme.enqueue(queue('counts'), { text: 'zwei Wörter' });
  await startServer(t, ['python3', script, 'work'], { environment }).printed(/(finished \w+\n){2}/);
  t.deepEqual([await acme.get('texts'), await acme.get('words'), (await acme.size()).jobs], ['1', '5', undefined]);
});
