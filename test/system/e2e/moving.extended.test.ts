import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { DEFAULT_LIMITS } from '../../../src/cli/commands/import-dry-run.js';
import { readSizeLimits } from '../../../src/migrate/target/size-limits.js';
import { fileOfValue } from '../../rdb/samples.js';
import { LIBRARY } from './every-type.js';
import { freePorts } from './free-ports.js';
import { runMemDb, temporaryDirectory } from './memdb-process.js';
import { lacksRedis, SOURCE_WORDS } from './moving.js';
import { linesOf, startNode } from './node-with-cli.js';
import { startRedis } from './redis-process.js';
import { prepare, start } from './single-node.js';

async function startBoth(t: ExecutionContext) {
  const port = await freePorts(t, 2);
  const [redis, memdb] = await Promise.all([startRedis(t, port, SOURCE_WORDS), startNode(t)]);
  const keysOf = async (database: number): Promise<string[]> =>
    linesOf((await memdb.run(['keys', '--database', `${database}`])).stdout).sort();
  return { ...memdb, redis, port, url: `redis://127.0.0.1:${port}`, keysOf };
}

/** Whether a command reports its progress depends on how long it takes. */
function withoutProgress(result: { readonly stderr: string }) {
  return { ...result, stderr: result.stderr.replace(/^memdb: \d+ so far\n/gm, '') };
}

test('a dry run names what would not work', async (t) => {
  if (lacksRedis(t)) return;
  const [port, node] = [await freePorts(t, 1), await prepare(t)];
  const [redis] = await Promise.all([
    startRedis(t, port, SOURCE_WORDS),
    start(t, node, ['--set', 'cluster.partitions=4', '--set', 'limits.max_value=1KiB']),
  ]);
  const run = (...words: string[]) =>
    runMemDb(t, [...words], { directory: node.directory, environment: { MEMDB_URL: node.url } });
  const from = ['import', '--from', `redis://127.0.0.1:${port}`];
  await redis.set('a', '1');
  t.like(JSON.parse(`${(await run(...from, '--dry-run', '--json')).stdout}`), {
    fits: true,
    keys: 1,
    database: 'ordinary',
  });
  await redis.set('long', 'x'.repeat(2000));
  await redis.multi().xgroup('CREATE', 'events', 'readers', '$', 'MKSTREAM').rpush('list', 'a').exec();
  await redis.call('function', 'load', LIBRARY);
  await redis.call('swapdb', 2, 3);
  const { code, stdout } = await run(...from, '--dry-run');
  t.is(code, 0);
  for (const row of [
    /^keys +4: /m,
    /^database +an atomic one .*MULTI \(1\)/m,
    /^lacking commands .*SWAPDB \(1\)/m,
    /^refused +key "long": .*2000 bytes, and limits.max_value is 1024/m,
  ])
    t.regex(`${stdout}`, row);
  t.is(`${(await run('export')).stdout}`, '');
});

test('a dry run estimates the keys and their memory from a sample, and needs no cluster', async (t) => {
  if (lacksRedis(t)) return;
  const { redis, url, node } = await startBoth(t);
  const db = await connect(node.url);
  t.teardown(() => db.close());
  t.deepEqual(await readSizeLimits(db, 60_000), DEFAULT_LIMITS);
  await redis.call('debug', 'populate', 30_000, 'key', 100);
  const { stdout, stderr } = await runMemDb(t, ['import', '--from', url, '--dry-run', '--json'], {
    directory: node.directory,
  });
  const { keys, examined, memoryBytes } = JSON.parse(`${stdout}`);
  t.regex(stderr, /default ones are assumed/);
  t.true(keys === 30_000 && examined < 22_000 && memoryBytes > 4e6 && memoryBytes < 6e6, `${stdout}`);
});

test('compare lists each difference, and a second import with --mirror mends them within its prefix', async (t) => {
  if (lacksRedis(t)) return;
  const { redis, url, run, keysOf } = await startBoth(t);
  const write = (...lines: string[]) =>
    Promise.all(lines.map((line) => line.split(' ')).map(([name, ...given]) => redis.call(name, ...given)));
  await write(
    'mset a:same 1 a:value 1 a:gone 1 a:ttl 1 a:type 1 b:gone 1',
    'rpush a:list 1 2',
    'hset a:hash f 1',
    'zadd a:zset 1 m',
  );
  await write('sadd a:set m', 'xadd a:stream 1-1 f v', 'select 1', 'set a:emptied 1', 'select 0');
  const first = await run(['import', '--from', url, '--all-databases']);
  t.like(withoutProgress(first), { code: 0, stdout: '12 keys stored\n', stderr: '' });
  await run(['counter', 'add', 'a:counter']);
  const compare = ['compare', '--with', url, '--all-databases', '--timeout', '60s'];
  t.like(await run(compare), { code: 0, stdout: '12 keys of the source compared: no difference\n' });

  await write(
    'del a:gone b:gone a:type',
    'mset a:value 2 a:new 1',
    'expire a:ttl 3600',
    'sadd a:type m',
    'lset a:list 1 3',
  );
  await write('hset a:hash f 2', 'zadd a:zset 2 m', 'sadd a:set n', 'xsetid a:stream 2-0', 'select 1', 'flushdb');
  const compared = await run([...compare, '--json']);
  t.is(compared.code, 3);
  const differences: { database: number; key: string; difference: string }[] = JSON.parse(compared.stdout).differences;
  t.deepEqual(
    differences
      .map(({ database, key, difference }) => `${database} ${key}: ${difference.replace(/20\S+Z/, 'TIME')}`)
      .sort(),
    [
      '0 a:gone: only in MemDB',
      '0 a:hash: its field "f" has "2" in the source, "1" in MemDB',
      '0 a:list: its element at index 1 differs',
      '0 a:new: only in the source',
      '0 a:set: its member "n" is only in the source',
      '0 a:stream: its last id is 2-0 in the source, 1-1 in MemDB',
      '0 a:ttl: its expiry is TIME in the source, none in MemDB',
      '0 a:type: its type is set in the source, string in MemDB',
      '0 a:value: its value is "2" in the source, "1" in MemDB',
      '0 a:zset: its member "m" has "2" in the source, "1" in MemDB',
      '0 b:gone: only in MemDB',
      '1 a:emptied: only in MemDB',
    ],
  );

  const mirror = ['import', '--from', url, '--all-databases', '--prefix', 'a:', '--mirror'];
  t.like(await run(mirror), { code: 2, stdout: '' });
  t.like(withoutProgress(await run([...mirror, '--yes'])), {
    code: 0,
    stdout: '9 keys stored; 1 unchanged; 2 removed\n',
    stderr: '',
  });
  t.is((await run([...compare, '--prefix', 'a:'])).code, 0);
  t.true((await keysOf(0)).includes('b:gone'));
  t.is((await run(['counter', 'get', 'a:counter'])).stdout, '1\n');
  t.regex((await run(['import', '--from', url])).stderr, /warning: .* removes nothing.*--mirror/);

  const incomplete = await run(['import', '-', '--mirror', '--yes'], '{"key":"a:new","value":"1"}\nnonsense');
  t.like(incomplete, {
    code: 1,
    stdout: '0 keys stored; 1 unchanged; none removed, since the source was not read completely; 1 refused\n',
  });
});

test('--mirror copies counts of deliveries, takes the farthest expiry as equal, and names a library that is in the way', async (t) => {
  if (lacksRedis(t)) return;
  const { redis, url, run } = await startBoth(t);
  await redis.set('far', '1', 'PX', Number.MAX_SAFE_INTEGER);
  for (const key of ['claimed', 'joined', 'same']) {
    await redis.xadd(key, '1-1', 'f', 'v');
    await redis.xgroup('CREATE', key, 'g', 0);
    await redis.xreadgroup('GROUP', 'g', 'c', 'STREAMS', key, '>');
  }
  await redis.call('function', 'load', LIBRARY);
  t.like(withoutProgress(await run(['import', '--from', url])), { code: 0, stderr: '' });
  t.is((await run(['compare', '--with', url])).code, 0);

  await redis.xclaim('claimed', 'g', 'c', 0, '1-1');
  await redis.xgroup('CREATECONSUMER', 'joined', 'g', 'idle');
  await redis.call('function', 'delete', 'sums');
  await redis.call('function', 'load', LIBRARY.replace('sums', 'renamed'));
  const { code, stdout, stderr } = await run(['import', '--from', url, '--mirror', '--yes']);
  t.is(code, 1);
  t.regex(stdout, /^2 keys stored; 2 unchanged/);
  t.regex(stderr, /library "renamed": the library "sums" has a function one too/);
  t.regex((await run(['redis', 'xpending', 'claimed', 'g', '-', '+', '1'])).stdout, /\b2\n$/);
});

test('an RDB export keeps the counts of a stream, and names a library from which Redis would not start', async (t) => {
  if (lacksRedis(t)) return;
  const { run, node } = await startNode(t);
  await run(['redis', 'function', 'load', LIBRARY.replace('redis.', 'server.')]);
  for (const id of ['1-1', '2-1', '3-1']) await run(['redis', 'xadd', 'trimmed', 'maxlen', '1', id, 'f', 'v']);
  const exportRdb = (...words: string[]) =>
    runMemDb(t, ['export', '--format', 'rdb', ...words], { directory: '/', environment: { MEMDB_URL: node.url } });
  t.like(withoutProgress(await exportRdb('--for', 'valkey-9')), { code: 0, stderr: '' });
  const { code, stdout, stderr } = await exportRdb();
  t.is(code, 1);
  t.regex(stderr, /library "sums": left out/);
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'dump.rdb'), stdout);
  const back = await startRedis(t, await freePorts(t, 1), ['--dir', directory]);
  const info = (await back.xinfo('STREAM', 'trimmed')) as unknown[];
  t.is(info[info.indexOf('entries-added') + 1], 3);
});

test('an RDB file is imported and exported with its databases, and a bad one stores nothing', async (t) => {
  if (lacksRedis(t)) return;
  const { redis, url, port, run, node, keysOf } = await startBoth(t);
  await redis.set('cache:a', '1', 'PXAT', 4_102_444_800_000);
  await redis.rpush('queue:a', 'job');
  await redis.select(2);
  await redis.hset('queue:b', 'f', 'v');
  await redis.save();
  const path = join(((await redis.config('GET', 'dir')) as string[])[1], 'dump.rdb');
  const bytes = readFileSync(path);
  const importOf = (content: Uint8Array, ...words: string[]) => {
    writeFileSync(join(node.directory, 'other'), content);
    return run(['import', 'other', ...words]);
  };
  t.regex(
    (await importOf(Buffer.from(bytes.toString('latin1').replace('job', 'jab'), 'latin1'))).stderr,
    /other is damaged: its checksum/,
  );
  t.regex((await importOf(bytes.subarray(0, -12))).stderr, /other is cut off/);
  t.regex((await importOf(Buffer.concat([bytes, Buffer.from('*1\r\n')]))).stderr, /other is an append-only file/);
  t.regex((await importOf(bytes, '--database', '5')).stderr, /nothing is stored .*database 2/);
  t.is((await importOf(bytes, '--database', '5', '--atomic')).code, 2);
  t.is((await run(['export'])).stdout, '');
  const ofModule = fileOfValue('07 81 45e25238df912c00 00');
  t.like(await importOf(ofModule), {
    code: 1,
    stdout: '0 keys stored; not read, since MemDB has no such type: 1 of type ReJSON-RL\n',
  });
  t.is((await importOf(ofModule, '--skip-other-types')).code, 0);

  t.like(await run(['import', path, '--prefix', 'queue:', '--atomic']), { code: 0, stdout: '2 keys stored\n' });
  t.like(await run(['import', path, '--prefix', 'cache:']), { code: 0, stdout: '1 key stored\n' });
  t.deepEqual(await Promise.all([0, 16, 18].map(keysOf)), [['cache:a'], ['queue:a'], ['queue:b']]);
  await run(['counter', 'add', 'hits']);

  const exportRdb = (...words: string[]) =>
    runMemDb(t, ['export', '--format', 'rdb', ...words], {
      directory: node.directory,
      environment: { MEMDB_URL: node.url },
    });
  const collided = await exportRdb();
  t.like(collided, { code: 1, stdout: Buffer.alloc(0) });
  t.regex(collided.stderr, /databases 0 and 16 collide/);
  const merged = await exportRdb('--merge');
  t.like(merged, { code: 0, stderr: 'memdb: 1 counter left out, since Redis has no such type: "hits"\n' });
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'dump.rdb'), merged.stdout);
  const back = await startRedis(t, port + 1, [...SOURCE_WORDS, '--dir', directory]);
  t.is(await back.call('debug', 'digest'), await redis.call('debug', 'digest'));
  t.is(await back.pexpiretime('cache:a'), 4_102_444_800_000);
  t.like(await importOf((await exportRdb('--database', '18')).stdout), { code: 0 });
  t.deepEqual(await keysOf(0), ['cache:a', 'queue:b']);
  await run(['import', '--from', url, '--prefix', 'queue:']);
  t.regex((await exportRdb('--merge')).stderr, /collide.* both have the key "queue:a"/);
  await run(['import', '--from', url, '--database', '32']);
  t.is((await exportRdb('--database', '32')).code, 0);
});
