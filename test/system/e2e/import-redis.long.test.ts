import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, cpSync, createReadStream, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { createSecureContext, createServer as createTlsServer } from 'node:tls';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import type { EntryOrRejection } from '../../../src/migrate/entry.js';
import { readFile } from '../../../src/migrate/files/read-file.js';
import { Selection } from '../../../src/migrate/selection.js';
import { TlsAuthority } from '../../harness/support/tls-authority.js';
import { freePorts } from './free-ports.js';
import { runMemDb, temporaryDirectory } from './memdb-process.js';
import { hasRedis, PROGRAM, startRedis } from './redis-process.js';
import { sourceAt } from './redis-source.js';
import { prepare, start } from './single-node.js';

const ignore = (): void => {};

async function pairsOf(source: AsyncIterable<EntryOrRejection>): Promise<string[]> {
  const pairs: string[] = [];
  for await (const line of source) {
    pairs.push('entry' in line && line.entry.kind === 'key' ? `${line.entry.key}=${line.entry.value}` : line.place);
  }
  return pairs.sort();
}

async function refusalOf(t: ExecutionContext, source: AsyncIterable<EntryOrRejection>): Promise<string> {
  return (await t.throwsAsync(pairsOf(source))).message;
}

/** Runs the Redis command that an error message suggests. */
async function follow(redis: Redis, message: string): Promise<void> {
  const [command, ...words] = (/ACL SETUSER .*|REPLICAOF NO ONE/.exec(message)?.[0] ?? message).split(' ');
  await redis.call(command, ...words);
}

async function listen(t: ExecutionContext, server: Server): Promise<number> {
  t.teardown(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

function withRedis(title: string, run: (t: ExecutionContext, redis: Redis, port: number) => Promise<void>): void {
  test(title, async (t) => {
    if (!hasRedis(7)) {
      t.log('skipped: redis-server 7 or later is not installed');
      t.pass();
      return;
    }
    const port = await freePorts(t, 2);
    const redis = await startRedis(t, port, ['--repl-diskless-sync-delay', '0', '--enable-debug-command', 'yes']);
    await redis.set('a', '1');
    await run(t, redis, port);
  });
}

test('import times out on a Redis server that never responds', async (t) => {
  const port = await listen(
    t,
    createServer((socket) => socket.on('error', ignore).resume()),
  );
  for (const scheme of ['redis', 'rediss']) {
    t.regex(await refusalOf(t, sourceAt(`${scheme}://127.0.0.1:${port}`, { timeoutMs: 50 })), /silent for 50ms/);
  }
});

withRedis('import times out on a Redis server that stops responding midway', async (t, redis, port) => {
  await redis.mset(Object.fromEntries(Array.from({ length: 3000 }, (_, index) => [index, index])));
  const source = sourceAt(`redis://127.0.0.1:${port}`, { timeoutMs: 2000 });
  await source.next();
  await redis.call('CLIENT', 'PAUSE', 600_000);
  t.regex(await refusalOf(t, source), /silent for 2s/);
});

withRedis('import refuses a Redis replica that is out of sync, and its advice works', async (t, master, port) => {
  const replica = await startRedis(t, port + 1, ['--replicaof', '127.0.0.1', `${port}`]);
  const url = `redis://127.0.0.1:${port + 1}`;
  await master.set('a', '2');
  await master.wait(1, 0);
  t.deepEqual(await pairsOf(sourceAt(url)), ['a=2']);

  await replica.call('ACL', 'SETUSER', 'reader', 'on', '>secret', '~*', '+@all', '-@dangerous');
  const asReader = () => sourceAt(url.replace('//', '//reader:secret@'));
  await follow(replica, await refusalOf(t, asReader()));
  t.deepEqual(await pairsOf(asReader()), ['a=2']);

  const begun = sourceAt(url);
  await begun.next();
  await replica.replicaof(
    '127.0.0.1',
    await listen(
      t,
      createServer((socket) => socket.destroy()),
    ),
  );
  t.regex(await refusalOf(t, begun), /is a replica, and not in sync/);
  await replica.config('SET', 'replica-serve-stale-data', 'no');
  await follow(replica, await refusalOf(t, sourceAt(url)));
  t.deepEqual(await pairsOf(sourceAt(url)), ['a=2']);
});

withRedis('import works without the INFO permission, and names missing read permissions', async (t, redis, port) => {
  await redis.select(1);
  await redis.set('b', '2');
  await redis.call('ACL', 'SETUSER', 'reader', 'on', '>secret');
  const url = `redis://reader:secret@127.0.0.1:${port}`;
  await follow(redis, await refusalOf(t, sourceAt(url)));
  const notes: string[] = [];
  t.deepEqual(await pairsOf(sourceAt(url, { onNote: (text) => notes.push(text) })), ['a=1']);
  t.regex(notes.join(), /^only database 0 is read/);
  t.is((await pairsOf(sourceAt(`${url}/1`))).length, 1);
});

withRedis('import names the other databases with keys, also those of a Valkey cluster', async (t, redis, port) => {
  const [, version] = /valkey_version:(\d+)/.exec(await redis.info()) ?? [];
  const words = ['--cluster-enabled', 'yes', '--cluster-port', `${port + 101}`, '--cluster-databases', '4'];
  // Only Valkey 9 has databases in a cluster.
  const server = Number(version) >= 9 ? await startRedis(t, port + 1, words) : redis;
  if (server !== redis) await server.call('cluster', 'addslotsrange', 0, 16_383);
  while (server !== redis && !(await server.cluster('INFO')).includes('cluster_state:ok'));
  await server.set('a', '1');
  await server.select(3);
  await server.set('b', '2');
  const [url, notes]: [string, string[]] = [`redis://127.0.0.1:${server.options.port}`, []];
  t.deepEqual(await pairsOf(sourceAt(url, { onNote: (text) => notes.push(text) })), ['a=1']);
  t.regex(notes.join(), /^database 3 holds 1 key, .*--all-databases/);
  t.deepEqual(await pairsOf(sourceAt(url, { selection: new Selection({ atomic: true }) })), ['a=1', 'b=2']);
});

withRedis('import reads a long list whose elements move meanwhile', async (t, redis, port) => {
  await redis.rpush('queue', ...Array.from({ length: 5000 }, (_, at) => at));
  let count = 0;
  for await (const line of sourceAt(`redis://127.0.0.1:${port}`)) {
    t.true('entry' in line);
    if ('entry' in line && line.entry.kind === 'collection') count += line.entry.elements.length;
    await redis.lmove('queue', 'queue', 'LEFT', 'RIGHT');
  }
  t.is(count, 5000);
});

withRedis('import waits, with a note, for a Redis server that is loading its data', async (t, redis, port) => {
  await redis.call('DEBUG', 'POPULATE', 9999, 'key', 100);
  await redis.call(
    'CONFIG',
    'SET',
    'key-load-delay',
    20_000,
    'loading-process-events-interval-bytes',
    1024,
    'rdbcompression',
    'no',
  );
  const other = redis.duplicate();
  t.teardown(() => other.disconnect());
  await other.ping();
  const reloaded = redis.call('DEBUG', 'RELOAD');
  while (!(await other.info('persistence')).includes('\nloading:1'));
  const onNote = (text: string) => {
    t.regex(text, /^waiting until Redis has loaded/);
    void other.config('SET', 'key-load-delay', 0);
  };
  t.is((await pairsOf(sourceAt(`redis://127.0.0.1:${port}`, { onNote }))).length, 10_000);
  await reloaded;
});

withRedis('a slow import does not extend expiries, and a distant expiry stays exact', async (t, redis, port) => {
  await redis.set('a', '1', 'EX', 3600);
  await redis.set('b', '1', 'EX', 3600);
  await redis.set('far', '1', 'EXAT', 4102444800);
  let nowMs = 0;
  const expiries: number[] = [];
  for await (const line of sourceAt(`redis://127.0.0.1:${port}`, { nowMs: () => nowMs })) {
    if ('entry' in line && line.entry.kind === 'key') expiries.push(line.entry.expiresAtMs ?? 0);
    nowMs += 3_600_000;
  }
  expiries.sort((a, b) => a - b);
  t.true(expiries[1] <= 3_600_000);
  t.is(expiries[2], 4102444800000);
});

withRedis(
  'the advice for importing an append-only file recovers all keys and leaves it intact',
  async (t, redis, port) => {
    const directory = join(temporaryDirectory(t), "Ada's files");
    const [, own] = (await redis.config('GET', 'dir')) as string[];
    await redis.save();
    mkdirSync(directory);
    const later = '*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$1\r\n2\r\n';
    writeFileSync(join(directory, 'plain.aof'), later);
    for (const name of ['mixed.aof', 'parts/db.aof.1.base.rdb']) cpSync(join(own, 'dump.rdb'), join(directory, name));
    appendFileSync(join(directory, 'mixed.aof'), later);
    writeFileSync(join(directory, 'parts/db.aof.1.incr.aof'), later);
    const manifest = 'file db.aof.1.base.rdb seq 1 type b\nfile db.aof.1.incr.aof seq 1 type i\n';
    writeFileSync(join(directory, 'parts/db.aof.manifest'), manifest);
    const files = readdirSync(directory, { recursive: true });

    for (const [name, ...pairs] of [
      ['plain.aof', 'b=2'],
      ['mixed.aof', 'a=1', 'b=2'],
      ['parts/db.aof.1.base.rdb', 'a=1', 'b=2'],
      ['parts/db.aof.manifest', 'a=1', 'b=2'],
    ]) {
      const path = join(directory, name);
      const advice = await refusalOf(
        t,
        readFile(createReadStream(path), { path, encoding: undefined, nowMs: Date.now }),
      );
      const [, serve, , read] = advice.replaceAll(/(?<=--port |127\.0\.0\.1:)6390/g, `${port + 1}`).split('\n');
      const env = { ...process.env, TMPDIR: temporaryDirectory(t) };
      const shell = spawn('sh', ['-c', serve.replace('redis-server', `exec ${PROGRAM}`)], { env, stdio: 'ignore' });
      t.teardown(() => void shell.kill('SIGKILL'));
      const ended = once(shell, 'exit');
      const probe = new Redis({ port: port + 1, retryStrategy: () => 20, enableReadyCheck: false }).on('error', ignore);
      await Promise.race([new Promise((resolve) => probe.once('connect', resolve)), ended]);
      probe.disconnect();
      t.deepEqual(await pairsOf(sourceAt(read.replace('  memdb import --from ', ''))), pairs, name);
      shell.kill('SIGKILL');
      await ended;
    }
    t.deepEqual(readdirSync(directory, { recursive: true }), files);
  },
);

withRedis('import sends SNI, and gives advice for an unknown certificate authority', async (t, _redis, port) => {
  const authority = await TlsAuthority.make('authority');
  if (authority === undefined) {
    t.log('skipped: openssl is not installed');
    t.pass();
    return;
  }
  const context = createSecureContext(await authority.issue('redis', { subjectAltName: 'DNS:localhost' }));
  const proxy = createTlsServer({ SNICallback: (_name, give) => give(null, context) }, (socket) => {
    socket.on('error', ignore).pipe(connect(port, '127.0.0.1').on('error', ignore)).pipe(socket);
  });
  const url = `rediss://localhost:${await listen(t, proxy)}`;
  const [variable = ''] = /\w+$/.exec(await refusalOf(t, sourceAt(url))) ?? [];
  const node = await prepare(t);
  await start(t, node, ['--set', 'cluster.partitions=4']);
  writeFileSync(join(node.directory, 'ca.pem'), authority.cert);
  const options = { directory: node.directory, environment: { MEMDB_URL: node.url, [variable]: 'ca.pem' } };
  const { stdout, stderr } = await runMemDb(t, ['import', '--from', url], options);
  t.is(`${stdout}`, '1 key stored\n', stderr);
});
