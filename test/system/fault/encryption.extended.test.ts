import { mkdirSync, readdirSync, readFileSync, readlinkSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { connect } from '@memdb/client';
import { KeyValue } from '@memdb/clustermanager/parts/grpc/generated/memdb_pb.js';
import test from 'ava';
import { Cluster, Redis } from 'ioredis';
import { freePorts } from '../e2e/free-ports.js';
import { type Program, runMemDb, startMemDb, temporaryDirectory } from '../e2e/memdb-process.js';
import { eventually, lacksRedis, SOURCE_WORDS, stopFollower, untilInStep } from '../e2e/moving.js';
import { startRedis } from '../e2e/redis-process.js';
import { loginHeaders, startManager } from './application-cluster.js';
import { Ledger } from './ledger.js';
import { Load } from './load.js';
import { readBack } from './read-back.js';
import { RealCluster } from './real-cluster.js';

const MARKER = 'Zq7marker';
const DOORS = ['set', 'cas', 'counter', 'hash', 'atomic', 'redis', 'script', 'shards', 'http', 'grpc', 'cli', 'follow'];
const PATIENT = { timeoutMs: 30_000, connectTimeoutMs: 60_000 };

/** Undefined if the file or its process has gone meanwhile. */
function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return undefined;
  }
}

function filesIn(directory: string): string[] {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name));
  return paths.filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
}

/** A spool has no name, so it is found among the open files of its process. */
function spoolsOf({ pid }: Program): string[] {
  const open = readdirSync(`/proc/${pid}/fd`).map((number) => `/proc/${pid}/fd/${number}`);
  return open.filter((path) => unlessGone(() => readlinkSync(path))?.endsWith('scratch (deleted)'));
}

function withText(paths: readonly string[], text: string): string[] {
  return paths.filter((path) => unlessGone(() => readFileSync(path))?.includes(text));
}

test('three nodes turn encryption on, rotate the key and turn it off under load, and no file shows a marker meanwhile', async (t) => {
  if (lacksRedis(t)) return;
  t.timeout(10 * 60_000);
  const directory = temporaryDirectory(t);
  const [data, temporary, keyFile] = ['data', 'tmp', 'encryption.key'].map((name) => join(directory, name));
  mkdirSync(temporary);
  const ofNodes: Record<string, string> = { TMPDIR: temporary };
  const cluster = await RealCluster.start(t, {
    nodes: 3,
    hasApplications: true,
    redisCluster: '',
    place: (index) => ({ dataDir: join(data, `${index}`), environment: ofNodes }),
  });
  const programs = cluster.programs;
  const environment = { MEMDB_URL: cluster.url('admin'), MEMDB_AUTH_KEYS_FILE: cluster.keysFile, TMPDIR: temporary };
  const memdb = async (...words: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runMemDb(t, words, { directory, environment });
    t.is(code, 0, stderr);
    return `${stdout}`;
  };
  const shop = JSON.parse(await memdb('app', 'create', 'shop', '--memory', '256MiB', '--json', '--timeout', '60s'));
  await using db = await connect(shop.clientUrl, PATIENT);
  const ledger = new Ledger();
  const load = new Load(t, db, ledger, { writers: 8 });
  let [tickets, isDrawing] = [0, true];
  const drawing = (async () => {
    while (isDrawing) t.is(await db.json<number>().update('tickets', (old = 0) => old + 1), ++tickets);
  })();

  const changeKeys = async (lines: string, expected: RegExp): Promise<void> => {
    writeFileSync(keyFile, lines, { mode: 0o600 });
    ofNodes.MEMDB_STORAGE_ENCRYPTION_KEY_FILE = keyFile;
    for (const [index, node] of cluster.nodes.entries()) {
      await load.more('acknowledged', 300);
      node.program.signal('SIGTERM');
      t.is((await node.program.ended).code, 0);
      await node.start();
      programs.push(node.program);
      await node.program.logged('log-converted');
      await eventually(async () => (await runMemDb(t, ['status', '--check'], { directory, environment })).code === 0);
      const status = await memdb('status');
      t.is(/the encryption keys differ/.test(status), index < 2, status);
      if (index === 2) t.regex(status, expected);
    }
  };
  const [first, second] = [await memdb('keygen', '--encryption'), await memdb('keygen', '--encryption')];
  const onAll = (line: string): RegExp => new RegExp(`encrypted with key ${line.trim().slice(-8)} on node 1, 2, 3`);
  await changeKeys(first, onAll(first));

  const [name, value] = [(door: string) => `${MARKER}-${door}-name`, (door: string) => `${MARKER}-${door}-value`];
  await db.set(name('set'), value('set'));
  await db.cas(name('cas'), undefined, value('cas'));
  await db.counter(name('counter')).add(1n, { consistency: 'quorum' });
  await db.hash(name('hash')).set(MARKER, value('hash'));
  await db.atomic().set(name('atomic'), value('atomic'));
  const redis = new Redis(shop.redisUrl);
  await redis.rpush(name('redis'), value('redis'));
  await redis.eval(`return redis.call('set', KEYS[1], '${value('script')}')`, 1, name('script'));
  redis.disconnect();
  const { password } = new URL(cluster.redisUrl(0));
  const shards = new Cluster([`redis://${cluster.clusterAddresses[0]}`], { redisOptions: { password } });
  await shards.set(name('shards'), value('shards'));
  shards.disconnect();
  await memdb('set', name('cli'), value('cli'));

  const manager = await startManager(t, cluster, { TMPDIR: temporary });
  const headers = await loginHeaders(manager.url, shop.clientUrl);
  const put = await fetch(`${manager.url}/v1/kv/shop:${name('http')}`, { method: 'PUT', headers, body: value('http') });
  t.true(put.ok, await put.text());
  const keyValue = createClient(KeyValue, createGrpcTransport({ baseUrl: manager.grpcUrl }));
  await keyValue.set({ key: Buffer.from(`shop:${name('grpc')}`), value: Buffer.from(value('grpc')) }, { headers });

  const port = await freePorts(t, 1);
  const source = await startRedis(t, port, SOURCE_WORDS);
  const follow = ['import', '--from', `redis://127.0.0.1:${port}`, '--follow', '--timeout', '60s'];
  const follower = startMemDb(t, follow, { directory, environment });
  await untilInStep(follower);
  // The source is faster than the cluster, so that its writes pile up in the spool.
  let spooled: Buffer | undefined;
  while (!spooled?.length) {
    await source.eval(
      "for i = 1, 20000 do redis.call('set', KEYS[1] .. i % 200, ARGV[1]) end",
      1,
      name('follow'),
      value('follow').repeat(20),
    );
    spooled = spoolsOf(follower).map((path) => unlessGone(() => readFileSync(path)))[0];
  }
  t.false(spooled.includes(MARKER));
  t.is((await stopFollower(follower)).code, 0);

  const checkNothingShows = (): void => {
    t.deepEqual(withText([...filesIn(data), ...filesIn(temporary)], MARKER), []);
    const lines = [...programs, manager.program, follower].map(({ stdout, stderr }) => stdout + stderr).join();
    for (const text of [MARKER, first.slice(0, 64), second.slice(0, 64)]) t.false(lines.includes(text), text);
  };
  checkNothingShows();
  await changeKeys(second + first, onAll(second));
  checkNothingShows();
  await changeKeys(`turn-encryption-off\n${second}`, /^(?!.*encrypt)/s);
  // The search does find what is there.
  for (const door of DOORS) t.notDeepEqual(withText(filesIn(data), name(door)), [], door);

  isDrawing = false;
  await Promise.all([load.stop(), drawing]);
  t.deepEqual([ledger.count('not-applied'), ledger.count('unknown'), load.failedReads, load.broken], [0, 0, 0, []]);
  t.deepEqual(await readBack(db, ledger), []);
  t.log(`${ledger.summary()}; ${load.reads} reads, ${tickets} updates`);
});
