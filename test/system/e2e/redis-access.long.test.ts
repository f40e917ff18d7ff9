import { appendFileSync, writeFileSync } from 'node:fs';
import { connect as dial } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { Redis } from 'ioredis';
import { TlsAuthority } from '../../harness/support/tls-authority.js';
import { runMemDb, startMemDb } from './memdb-process.js';
import { startRedisNode } from './redis-node.js';
import { makeKey, prepare, start } from './single-node.js';

/** Connects, and returns the reply to PING or the reason for the refusal. */
async function ping(url: string, options: object = {}): Promise<string> {
  const redis = new Redis(url, { ...options, lazyConnect: true, retryStrategy: () => null });
  let refusal: string | undefined;
  redis.on('error', (error) => {
    refusal ??= error.message;
  });
  try {
    await redis.connect();
    return await redis.ping();
  } catch (error) {
    return refusal ?? String(error);
  } finally {
    redis.disconnect();
  }
}

/** What the node answers to a client that speaks no TLS. */
async function answerInTheClear(port: number): Promise<string> {
  let text = '';
  for await (const chunk of dial(port, '127.0.0.1').end('PING\r\n')) text += chunk;
  return text;
}

test('a changed keys file changes the Redis passwords at once, and ends a running CLI watch', async (t) => {
  const node = await startRedisNode(t);
  t.is(await ping(node.redisUrl), 'PONG');
  const watch = startMemDb(t, ['watch', '--url', node.url], node);
  await watch.printed(/^synced$/m);
  const peers = await makeKey(t, 'node', 'peers');
  const app = await makeKey(t, 'client', 'app');
  writeFileSync(node.keysFile, peers.table + app.table);
  await node.program().logged('reloaded');
  t.regex(await ping(node.redisUrl), /^WRONGPASS/);
  const renewed = (await runMemDb(t, ['redis-url', '--database', '0', '--config', node.configFile], node)).stdout
    .toString()
    .trim();
  t.is(await ping(renewed), 'PONG');
  t.is(await ping(renewed.replace('//app:', '//:')), 'PONG', 'a password without a name');
  const { code, stderr } = await watch.ended;
  t.is(code, 1);
  t.regex(stderr, /check key id and secret/);
});

test('clients connect with rediss:// where the node has a certificate', async (t) => {
  const authority = await TlsAuthority.make('authority of the test');
  if (authority === undefined) {
    t.log('skipped: there is no openssl to make certificates');
    t.pass();
    return;
  }
  const node = await prepare(t);
  const { cert, key } = await authority.issue('node');
  writeFileSync(join(node.directory, 'cert.pem'), cert);
  writeFileSync(join(node.directory, 'key.pem'), key, { mode: 0o600 });
  appendFileSync(
    node.configFile,
    `[redis]\nlisten = "127.0.0.1:${node.port + 200}"\n[tls]\ncert = "${node.directory}/cert.pem"\nkey = "${node.directory}/key.pem"\n`,
  );
  await start(t, node);
  const url = (await runMemDb(t, ['redis-url', '--database', '0', '--config', node.configFile], node)).stdout
    .toString()
    .trim();
  t.regex(url, /^rediss:/);
  t.is(await ping(url, { tls: { ca: authority.cert } }), 'PONG');
  t.regex(await ping(url), /certificate/);
  t.regex(await answerInTheClear(node.port + 200), /^-ERR this node speaks TLS: connect with rediss:.*\r\n$/);
});
