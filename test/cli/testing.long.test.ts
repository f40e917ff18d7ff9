import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { createConnection } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { connect } from '@memdb/client';
import test from 'ava';
import { Redis } from 'ioredis';
import { startCluster } from '../../src/cli/testing.js';
import { runMemDb } from '../system/e2e/memdb-process.js';

test('clusters run side by side, and a killed node returns with its data', async (t) => {
  const [one, other] = await Promise.all([startCluster(), startCluster({ nodes: 1 })]);
  t.teardown(() => Promise.all([one.stop(), other.stop()]));
  await using db = await connect(one.clientUrl, { timeoutMs: 60_000, connectTimeoutMs: 60_000 });
  await db.set('a', '1');
  await one.kill(1);
  await one.start(1);
  for (const [{ redisUrl }, value] of [
    [one, '1'],
    [other, null],
  ] as const) {
    const redis = new Redis(redisUrl);
    t.is(await redis.get('a').finally(() => redis.disconnect()), value);
  }
  await t.throwsAsync(one.kill(0), { message: /1 to 1, and not 0/ });
  await one.stop();
  t.false(existsSync(one.directory));
});

test('createApp gives a test the URLs, the rights and the limit of an application', async (t) => {
  await using cluster = await startCluster();
  const app = await cluster.createApp('shop', { memory: '1MiB', databases: 2 });
  const patient = { timeoutMs: 60_000, connectTimeoutMs: 60_000 };
  await using db = await connect(app.clientUrl, patient);
  await using all = await connect(cluster.clientUrl, patient);
  await Promise.all([db.set('a', '1'), db.atomic(1).set('b', '2')]);
  const redis = new Redis(app.redisUrl, { db: 1 });
  t.deepEqual([await all.get('shop:a'), await redis.get('b').finally(() => redis.disconnect())], ['1', '2']);
  await db.set('large', 'x'.repeat(1024 * 1024));
  await t.throwsAsync(db.set('more', ''), { code: 'memory-full' });
  await t.throwsAsync(cluster.createApp('blog', { memory: 'much' }), { message: /must be a size/ });
  await t.throwsAsync(cluster.createApp('blog', undefined as never), { message: /takes a name and \{ memory/ });
});

test('bad options are refused with their reason', async (t) => {
  await t.throwsAsync(startCluster({ nodes: 0 }), { message: /1 to 24 nodes/ });
  await t.throwsAsync(startCluster({ settings: { storage: { durability: 'soon' } } }), {
    message: /storage.durability/,
  });
});

test('neither a node nor a file outlives a process that is killed', async (t) => {
  const script =
    "require('@memdb/server/testing').startCluster().then((cluster) => console.log(JSON.stringify(cluster))); process.stdin.resume()";
  const child = spawn(process.execPath, ['--eval', script], { stdio: ['pipe', 'pipe', 'inherit'] });
  const { redisUrl, directory } = JSON.parse(`${(await once(child.stdout, 'data'))[0]}`);
  t.teardown(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const { port, username, password } = new URL(redisUrl);
  const socket = createConnection(Number(port), '127.0.0.1');
  socket.write(`AUTH ${username} ${password}\r\n`);
  t.is(`${(await once(socket, 'data'))[0]}`, '+OK\r\n');
  child.kill('SIGKILL');
  await new Promise((resolve) => socket.on('error', resolve).on('close', resolve).resume());
  while (existsSync(directory)) await setTimeout(20);
});

test('the command line adds with an expiry, deletes, and exports and imports each part', async (t) => {
  const cluster = await startCluster({ nodes: 1 });
  t.teardown(() => cluster.stop());
  const memdb = async (...words: string[]): Promise<string> =>
    `${(await runMemDb(t, [...words, '--url', cluster.clientUrl, '--timeout', '60s'], { directory: cluster.directory })).stdout}`;
  await using db = await connect(cluster.clientUrl, { timeoutMs: 60_000, connectTimeoutMs: 60_000 });
  await db.counter('c').add(1n);
  await memdb('counter', 'add', 'c', '2', '--ttl', '1h');
  const [parts, file] = [await db.counter('c').parts(), `${cluster.directory}/counters.jsonl`];
  t.is(parts.length, 2);
  await writeFile(file, await memdb('export'));
  await memdb('counter', 'delete', 'c');
  t.is(await db.counter('c').get(), 0n);
  await memdb('import', file);
  t.deepEqual(await db.counter('c').parts(), parts);
});
