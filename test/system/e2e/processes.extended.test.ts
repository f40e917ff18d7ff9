import { once } from 'node:events';
import { appendFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, connect as dial } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from '@memdb/client';
import test from 'ava';
import { Cluster, Redis } from 'ioredis';
import { TlsAuthority } from '../../harness/support/tls-authority.js';
import { isAlive, type Program, runMemDb, startMemDb } from './memdb-process.js';
import { makeKey, prepare, type SingleNode, start } from './single-node.js';
import type { Teardown } from './teardown.js';

const KEYS = Array.from({ length: 300 }, (_, index) => `key${index}`);

async function prepareServer(t: Teardown) {
  const node = await prepare(t);
  const admin = await makeKey(t, 'admin', 'root');
  appendFileSync(node.keysFile, admin.table);
  const config = readFileSync(node.configFile, 'utf8').replace('replication_factor = 1', 'partitions = 16');
  writeFileSync(node.configFile, `${config}[redis]\nlisten = "127.0.0.1:${node.port + 200}"\n`);
  const url = `memdb://root:${admin.secret}@127.0.0.1:${node.port}`;
  return {
    node,
    start: (processes: number, ...more: string[]) => start(t, node, settings(`node.processes=${processes}`, ...more)),
    ask: async (...words: string[]) => (await runMemDb(t, [...words, '--url', url], node)).stdout.toString(),
    http: async (path: string) => await (await fetch(`http://127.0.0.1:${node.port + 100}${path}`)).text(),
    redisUrl: async () =>
      (await runMemDb(t, ['redis-url', '--database', '0', '--config', node.configFile], node)).stdout.toString().trim(),
  };
}

function settings(...assignments: string[]): string[] {
  return assignments.flatMap((assignment) => ['--set', assignment]);
}

async function stop(server: Program): Promise<number | null> {
  server.signal('SIGTERM');
  return (await server.ended).code;
}

function childrenOf({ pid }: Program): number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').map(Number);
}

async function lost({ url }: SingleNode): Promise<string[]> {
  const db = await connect(url, { timeoutMs: 60_000 });
  const values = await Promise.all(KEYS.map((key) => db.get(key)));
  await db.close();
  return KEYS.filter((key, at) => values[at] !== key);
}

async function pidOf(redis: Redis): Promise<number> {
  return Number(/process_id:(\d+)/.exec(await redis.info('server'))?.[1]);
}

test.serial('a server scales to three processes, survives their crashes, and scales back', async (t) => {
  const { node, start, ask, http, redisUrl } = await prepareServer(t);
  let server = await start(1);
  const db = await connect(node.url, { timeoutMs: 60_000 });
  await Promise.all(KEYS.map((key) => db.set(key, key)));
  await db.close();
  t.is(await stop(server), 0);

  server = await start(3, 'limits.max_connections=6');
  t.deepEqual(await lost(node), []);
  while ((await http('/readyz')) !== 'ok\n') await pause(20);
  t.regex(
    await ask('nodes'),
    new RegExp(`format +copyset\\n1 +127.0.0.1:${node.port}-${node.port + 2} .* 3 up +16 +\\d+ .*\\n$`),
  );
  t.is((await ask('nodes', '--processes')).match(/ up +[56] /g)?.length, 3);
  const listed: { server: number; process: number }[] = JSON.parse(await ask('nodes', '--json')).nodes;
  t.deepEqual(listed.map(({ server, process }) => `${server}/${process}`).sort(), ['1/1', '1/2', '1/3']);
  t.regex(await ask('status'), /16 partitions, 1 replicas each \(3 wanted\)/);
  const served = (await http('/metrics')).match(/^memdb_operations_total\{process="\d",operation="get".* [1-9]\d*$/gm);
  t.is(served?.length, 3, 'a client that knew one port has asked all processes');

  const url = await redisUrl();
  const open = async (): Promise<Redis> => {
    const redis = new Redis(url, { lazyConnect: true, retryStrategy: () => null }).on('error', () => {});
    t.teardown(() => redis.disconnect());
    await redis.connect();
    return redis;
  };
  const clients: Redis[] = [];
  while (clients.length < 6) clients.push(await open());
  await t.throwsAsync(open, undefined, 'max_connections is the total');
  const pids = await Promise.all(clients.map(pidOf));
  t.deepEqual(new Set(pids), new Set(childrenOf(server)));
  const sha = String(await clients[0].script('LOAD', "return redis.call('GET', KEYS[1])"));
  for (const client of clients) t.is(await client.evalsha(sha, 1, 'key7'), 'key7');

  process.kill(pids[1], 'SIGSTOP');
  t.regex(await http('/readyz'), /^process 2: it does not answer|node 2 .* cannot be reached/);
  t.is(await http('/livez'), 'process 2: it does not answer\n');
  const late = [1, 2, 3, 4, 5, 6].map(() => once(dial(node.port + 200, '127.0.0.1').resume(), 'close'));
  // The two running processes refuse theirs as over the limit; those for the stopped one wait in the supervisor.
  await Promise.any(late);
  process.kill(pids[1], 'SIGKILL');
  await Promise.allSettled(late);
  t.like(await server.logged('process-died'), { process: 2, pauseMs: 500 });
  await server.logged('process-serving', 3);
  process.kill(childrenOf(server).find((pid) => !pids.includes(pid)) ?? 0, 'SIGKILL');
  t.like(await server.logged('process-died', 1), { process: 2, pauseMs: 1000 });
  await server.logged('process-serving', 4);
  t.deepEqual(await lost(node), []);

  appendFileSync(node.configFile, '[limits]\nmax_key = 100\n[storage]\ncompression = "off"\nmax_entries = 9999\n');
  server.signal('SIGHUP');
  t.like(await server.logged('reloaded', 2), { applied: 'limits.max_key' });
  t.like(await server.logged('reload-needs-restart'), { settings: 'storage.max_entries' });
  while ((await http('/readyz')) !== 'ok\n') await pause(20);
  const errors = new Set<string>();
  const counting = [0, 2, 3, 5].map(async (at) => {
    for (let count = 0; ; count++)
      await clients[at].incr(`counter${count % 20}`).then(() => count === 20 && at === 0 && server.signal('SIGTERM'));
  });
  for (const end of await Promise.allSettled(counting)) errors.add(end.status === 'rejected' ? end.reason.message : '');
  t.deepEqual([...errors], ['Connection is closed.'], 'what one process passed on to another is answered at a stop');
  t.is((await server.ended).code, 0);
  const data = join(node.directory, 'data');
  const salvaged = await runMemDb(t, ['salvage', '--from', data, '--to', join(node.directory, 'saved')], node);
  t.regex(salvaged.stdout.toString(), /of node 1, 2, 3 saved/);

  server = await start(1);
  await server.logged('part-removed', 1);
  t.false(readdirSync(data).some((name) => name.startsWith('process')));
  t.deepEqual(await lost(node), []);
  await ask('kill', '1', '--graceful', '--yes');
  t.is((await server.ended).code, 0);
});

test.serial(
  'a server exits with the reason if a process cannot start, and its processes exit with their supervisor',
  async (t) => {
    const { node, start } = await prepareServer(t);
    const squatter = createServer().listen(node.port + 1, '127.0.0.1');
    const words = ['server', '--config', node.configFile, ...settings('node.processes=2')];
    const { code, stderr } = await startMemDb(t, words, node).ended;
    squatter.close();
    t.is(code, 1);
    t.regex(stderr, new RegExp(`process 2: 127.0.0.1:${node.port + 1} is in use by another process`));
    t.false(readdirSync(join(node.directory, 'data')).includes('process-2'), 'or it would be started next time');
    const server = await start(2);
    const children = childrenOf(server);
    server.signal('SIGKILL');
    // An orphan may remain in the process table as a zombie.
    const runs = (pid: number): boolean => isAlive(pid) && !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
    while (children.some(runs)) await pause(20);
  },
);

test.serial('with durability none, one crash restarts all processes; their shared Redis port has TLS', async (t) => {
  const authority = await TlsAuthority.make('authority of the test');
  if (authority === undefined) {
    t.log('skipped: there is no openssl to make certificates');
    t.pass();
    return;
  }
  const { node, start, redisUrl } = await prepareServer(t);
  const files = { ...(await authority.issue('node')), ca: authority.cert };
  for (const name of ['cert', 'key', 'ca'] as const) {
    writeFileSync(join(node.directory, name), files[name], { mode: 0o600 });
  }
  appendFileSync(node.configFile, '[tls]\ncert = "cert"\nkey = "key"\nca = "ca"\n');
  const server = await start(
    2,
    'storage.durability=none',
    `redis.sentinel_listen=127.0.0.1:${node.port + 300}`,
    `redis.cluster_listen=127.0.0.1:${node.port + 450}`,
  );
  process.kill(childrenOf(server)[0], 'SIGKILL');
  t.regex(String((await server.logged('process-died')).message), /all processes are started again/);
  await server.logged('process-serving', 3);
  const { password } = new URL(await redisUrl());
  const tls = { ca: files.ca };
  const sentinels = [{ host: '127.0.0.1', port: node.port + 300 }];
  const overTls = { tls, sentinelTLS: tls, enableTLSForSentinelMode: true };
  const redis = new Redis({ name: 'memdb', sentinels, password, sentinelPassword: password, ...overTls });
  const ofCluster = new Cluster([{ host: '127.0.0.1', port: node.port + 450 }], { redisOptions: { password, tls } });
  ofCluster.on('error', () => {});
  t.teardown(() => ofCluster.disconnect());
  t.is(await ofCluster.set('key', 'of the shard'), 'OK');
  t.regex(
    `${await ofCluster.cluster('SHARDS')}`,
    new RegExp(`^slots,0,16383,nodes,id,\\w+,port,\\d+,tls-port,${node.port + 450},(?!.*role,replica)`),
  );
  redis.on('error', () => {});
  t.teardown(() => redis.disconnect());
  await redis.mset(KEYS.flatMap((key) => [key, key]));
  t.deepEqual(await redis.mget(KEYS), KEYS);
  t.is(await stop(server), 0);
});

test.serial(
  'a server process re-added while it is leaving joins as a new node, and one that lost its data fails readiness',
  async (t) => {
    const { node, start, http } = await prepareServer(t);
    let server = await start(2);
    // The join must be over, so that the next pending reconfiguration is the departure.
    await server.printed(/"process":1,"event":"epoch",.*"members":2,"pending":false/);
    await stop(server);
    const words = (processes: number) => [
      'server',
      '--config',
      node.configFile,
      ...settings(`node.processes=${processes}`),
    ];
    server = startMemDb(t, words(1), node);
    // `epoch-proposed` has the same fields, but a proposal that is interrupted may never be decided.
    await server.printed(/"event":"epoch",.*"pending":true/);
    await stop(server);
    server = startMemDb(t, words(2), node);
    await server.printed(/"process":2,"event":"process-serving".*"member":3/);
    await stop(server);
    rmSync(join(node.directory, 'data', 'process-2'), { recursive: true });
    server = startMemDb(t, words(2), node);
    await server.logged('joining');
    let said = '';
    while (/^$|starting|reads its log/.test(said)) said = await http('/readyz');
    t.regex(said, /node 3 \(.*\) of this server cannot be reached/);
    await stop(server);
  },
);
