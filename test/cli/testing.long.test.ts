import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { createConnection } from 'node:net';
import { connect } from '@memdb/client';
import test from 'ava';
import { Redis } from 'ioredis';
import { startCluster } from '../../src/cli/testing.js';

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

test('bad options are refused with their reason', async (t) => {
  await t.throwsAsync(startCluster({ nodes: 0 }), { message: /1 to 24 nodes/ });
  await t.throwsAsync(startCluster({ settings: { storage: { durability: 'soon' } } }), {
    message: /storage.durability/,
  });
});

test('no node outlives a process that is killed', async (t) => {
  const script =
    "require('@memdb/server/testing').startCluster().then((cluster) => console.log(JSON.stringify(cluster))); process.stdin.resume()";
  const child = spawn(process.execPath, ['--eval', script], { stdio: ['pipe', 'pipe', 'inherit'] });
  const { redisUrl, directory } = JSON.parse(`${(await once(child.stdout, 'data'))[0]}`);
  t.teardown(() => rm(directory, { recursive: true, maxRetries: 10 }));
  const { port, username, password } = new URL(redisUrl);
  const socket = createConnection(Number(port), '127.0.0.1');
  socket.write(`AUTH ${username} ${password}\r\n`);
  t.is(`${(await once(socket, 'data'))[0]}`, '+OK\r\n');
  child.kill('SIGKILL');
  await new Promise((resolve) => socket.on('error', resolve).on('close', resolve).resume());
});
