import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from '@memdb/client';
import test from 'ava';
import { Redis } from 'ioredis';
import { runMemDb } from './memdb-process.js';
import { prepare, start } from './single-node.js';

const KEYS = Array.from({ length: 50 }, (_, index) => `key${index}`);

test('a server of two processes shares its Redis port, restarts a killed process, and reports refused files', async (t) => {
  const node = await prepare(t);
  appendFileSync(node.configFile, `[redis]\nlisten = "127.0.0.1:${node.port + 200}"\n`);
  const server = await start(t, node, ['--set', 'node.processes=2', '--set', 'cluster.partitions=16']);
  const http = async (path: string) => await (await fetch(`http://127.0.0.1:${node.port + 100}${path}`)).text();
  // A process serves a moment before the other has dialed it.
  const untilLinked = async (): Promise<void> => {
    while ((await http('/readyz')) !== 'ok\n') await pause(20);
  };
  await untilLinked();
  await using db = await connect(node.url, { connectTimeoutMs: 60_000, timeoutMs: 60_000 });
  await Promise.all(KEYS.map((key) => db.set(key, key)));
  const { limits } = await db.admin.status(1);
  t.is(JSON.stringify(limits).includes('"machine"'), process.platform === 'linux');

  const redisUrl = String(
    (await runMemDb(t, ['redis-url', '--database', '0', '--config', node.configFile], node)).stdout,
  ).trim();
  const pids = new Set<number>();
  while (pids.size < 2) {
    const redis = new Redis(redisUrl);
    t.teardown(() => redis.disconnect());
    t.deepEqual(await redis.mget(KEYS), KEYS);
    pids.add(Number(/process_id:(\d+)/.exec(await redis.info('server'))?.[1]));
    redis.disconnect();
  }
  process.kill([...pids][1], 'SIGKILL');
  await server.logged('process-serving', 2);
  await untilLinked();
  t.deepEqual(await Promise.all(KEYS.map((key) => db.get(key))), KEYS);

  // Without a URL, the command takes its access key from the node's own file.
  const environment = { MEMDB_AUTH_KEYS_FILE: node.keysFile, MEMDB_NODE_LISTEN: `127.0.0.1:${node.port}` };
  const status = async () =>
    String((await runMemDb(t, ['status', '--timeout', '60s'], { ...node, environment })).stdout);
  const [config, keys] = [node.configFile, node.keysFile].map((file) => readFileSync(file, 'utf8'));
  appendFileSync(node.keysFile, '[[key]]\nid = "half');
  await server.logged('reload-failed', 1);
  t.regex(await status(), /warning +nodes 1, 2: the keys file .* a restart would fail: .*not valid TOML/);
  t.regex(await http('/metrics'), /^memdb_reload_failed.* 1$/m);

  appendFileSync(node.configFile, 'lisen = 1\n');
  server.signal('SIGHUP');
  await server.logged('reload-failed', 2);
  t.regex(await status(), /nodes 1, 2: .* a restart would fail: .*lisen/);

  writeFileSync(node.keysFile, keys);
  await server.logged('reloaded', 1);
  writeFileSync(node.configFile, `${config}[storage]\nmax_entries = 9999\n`);
  server.signal('SIGHUP');
  await server.logged('reloaded', 3);
  const mended = await status();
  t.notRegex(mended, /refused/);
  t.regex(mended, /only a restart applies the change of storage.max_entries/);
  server.signal('SIGTERM');
  t.is((await server.ended).code, 0);
});
