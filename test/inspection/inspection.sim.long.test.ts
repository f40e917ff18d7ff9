import { type Client, createClient } from '@memdb/client';
import { clusterActivity, clusterConnections, clusterSlowRequests } from '@memdb/client/tools';
import test from 'ava';
import { keyText } from '../../src/cli/commands/report-text.js';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { simulateInspection } from '../harness/simulator/scenarios/inspection.js';
import { SIM_PORT, SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

/** A cluster with an operator, a client of MemDB's own, and a Redis client at n1. */
class Stage {
  readonly world: SimWorld = new SimWorld(1);
  readonly cluster: SimCluster;
  readonly admin: Client;
  readonly client: Client;
  readonly #redis: RedisConnection;

  constructor(options: SimClusterOptions) {
    const { world } = this;
    this.cluster = new SimCluster(world, { redis: true, ...options });
    this.cluster.start();
    this.cluster.awaitReady();
    const seeds = [{ host: 'n1', port: SIM_PORT }];
    this.admin = createClient({ ports: world.createPorts('operator'), seeds, key: TEST_KEYS.admin, role: 'admin' });
    this.client = createClient({ ports: world.createPorts('app'), seeds, key: TEST_KEYS.client });
    this.#redis = new RedisConnection(world.createPorts('redis'), 'n1', [['CLIENT', 'SETNAME', 'worker']]);
    world.runUntil(() => this.#redis.isReady, world.nowMs + 1000);
  }

  settle<Result>(promise: Promise<Result>): Promise<Result> {
    return this.world.settle(promise, this.world.nowMs + 60_000);
  }

  /** Pipelines Redis commands, and returns the last reply. */
  redis(...lines: readonly string[]): Promise<string | undefined> {
    const commands = lines.map((line) => line.split(' '));
    return this.settle(
      new Promise((resolve) => this.#redis.send(commands, (at, reply) => at === lines.length - 1 && resolve(reply))),
    );
  }
}

const times = (count: number, line: (at: number) => string): string[] =>
  Array.from({ length: count }, (_, at) => line(at));

test('an operation counts once, under its client key and its own key, whichever nodes it passes', async (t) => {
  const stage = new Stage({ nodes: 5 });
  const { admin, client, cluster } = stage;
  await stage.redis(...times(20, (at) => `HSET cart:${at} item 1`), ...times(20, (at) => `GET cart:${at}`));
  await stage.redis(...times(9, () => 'SET hot 1'), 'SELECT 3', ...times(7, () => 'INCR hot'));
  await stage.redis('SELECT 16', ...times(5, () => 'RPUSH jobs 1'), 'NO-SUCH-COMMAND');
  for (let at = 0; at < 4; at++) await stage.settle(client.counter('hot').add(1n));
  await t.throwsAsync(stage.settle(client.get('cart:1')), { code: 'wrong-type' });

  const reports = await stage.settle(Promise.all(cluster.names.map((_, at) => admin.admin.activity(at + 1))));
  const counts: Record<string, number> = {};
  for (const { byOperation, errors } of reports.flatMap(({ clients }) => clients))
    for (const [name, count] of Object.entries({ ...byOperation, ...errors }))
      counts[name] = (counts[name] ?? 0) + count;
  t.deepEqual(counts, {
    hset: 20,
    get: 21,
    set: 9,
    incr: 7,
    rpush: 5,
    counterAdd: 4,
    WRONGTYPE: 20,
    ERR: 1,
    'wrong-type': 1,
  });
  const { keys, clients, missing } = await stage.settle(clusterActivity(admin));
  t.deepEqual(
    keys.slice(0, 4).map(({ database, key, counter }) => [database, key, counter]),
    [
      [0, 'hot', undefined],
      [3, 'hot', undefined],
      [16, 'jobs', undefined],
      [0, 'hot', true],
    ],
  );
  t.deepEqual([clients.map(({ clientKey }) => clientKey), missing], [['app'], []]);
});

test('the refusal that Redis libraries expect when they connect is no error of their program', async (t) => {
  const stage = new Stage({ nodes: 1 });
  for (const line of ['CLIENT MAINT_NOTIFICATIONS ON', 'client maint_notifications on', 'CLIENT NO-SUCH'])
    t.regex((await stage.redis(line)) ?? '', /^-ERR unknown subcommand/);
  t.deepEqual((await stage.settle(stage.admin.admin.activity(1))).clients[0].errors, { ERR: 1 });
});

test('a single slow request is found with its key, client, stages and error', async (t) => {
  const stage = new Stage({ nodes: 3 });
  const { world, admin } = stage;
  await stage.redis('SET quick 1');
  const withPausedPeers = async (ms: number, line: string): Promise<void> => {
    for (const name of ['n2', 'n3']) world.pause(name);
    world.at(world.nowMs + ms, () => ['n2', 'n3'].map((name) => world.resume(name)));
    await stage.redis(line);
    await world.play(world.nowMs + 5000);
  };
  await withPausedPeers(300, 'SET slow 1');
  await withPausedPeers(2500, 'SET failed 1');
  const { requests, thresholdMs } = await stage.settle(clusterSlowRequests(admin));
  t.deepEqual([thresholdMs, ...requests.map(({ key }) => key)], [100, 'failed', 'slow']);
  const node = stage.cluster.node('n1').number;
  t.like(requests[1], { node, operation: 'set', clientKey: 'app', clientName: 'worker', error: undefined });
  t.regex(requests[1].address, /^redis:\d+$/);
  t.regex(requests[1].stages, /^log at \d+ ms, node \d at 3\d\d ms/);
  t.truthy(requests[0].error);
  const entry =
    /^\*1\r\n\*6\r\n:\d+\r\n:\d+\r\n:\d{6,}\r\n\*3\r\n\$3\r\nSET\r\n\$6\r\nfailed\r\n.*\r\n\(db 0; client key app; stages: log/;
  t.regex((await stage.redis('SLOWLOG GET 1')) ?? '', entry);
});

test('a command of many quick operations is slow as a whole, and a blocking pop is not', async (t) => {
  const stage = new Stage({ nodes: 3 });
  await stage.redis('BLPOP nothing 0.5', 'SELECT 2');
  Object.assign(stage.world.network.behaviour, { spikeChance: 1, spikeMs: 16 });
  await stage.redis('SET one 1', 'RENAME one two');
  const { requests } = await stage.settle(clusterSlowRequests(stage.admin));
  t.deepEqual(
    requests.map(({ operation, database, key, stages }) => [operation, database, key, stages]),
    [['rename', 2, 'one', '']],
  );
});

test('reports name the nodes that are dead', async (t) => {
  const stage = new Stage({ nodes: 3 });
  const dead = stage.cluster.node('n3').number;
  await stage.settle(stage.admin.ready());
  stage.cluster.crash('n3');
  const { connections, missing } = await stage.settle(clusterConnections(stage.admin));
  t.deepEqual(
    missing.map(({ node }) => node),
    [dead],
  );
  t.like(
    connections.find(({ protocol }) => protocol === 'redis'),
    { clientKey: 'app', clientName: 'worker', requests: 2, lastOperation: 'client' },
  );
});

test('usage counts each key once, and the held locks are listed, while nodes crash and partitions move', async (t) => {
  t.deepEqual((await simulateInspection({ seed: 1 })).broken, []);
});

test("the errors of a collection's calls count once, and so do those of a transaction", async (t) => {
  const stage = new Stage({ nodes: 5 });
  const { admin, client, cluster } = stage;
  await stage.settle(client.setMany(times(10, (at) => `text:${at}`).map((key) => [key, 'v'])));
  const calls = times(10, (at) => `text:${at}`).flatMap((key) => [
    client.hash(key).size(),
    client.list(key).pushLast('x'),
  ]);
  const sale = client.database(16).transaction((tx) => tx.add('left', -1, { min: 0 }));
  await stage.settle(Promise.allSettled([...calls, sale, client.hash('hash').set('-field', '-value')]));
  const reports = await stage.settle(Promise.all(cluster.names.map((_, at) => admin.admin.activity(at + 1))));
  const counts: Record<string, number> = {};
  for (const { errors } of reports.flatMap(({ clients }) => clients))
    for (const [code, count] of Object.entries(errors)) counts[code] = (counts[code] ?? 0) + count;
  t.deepEqual(counts, { WRONGTYPE: 20, BOUNDS: 1 });
});

test('the reports name the key inside a space, and the space as a whole', async (t) => {
  const stage = new Stage({ nodes: 1 });
  const acme = stage.client.space('acme');
  for (const key of ['plan', 'plan', 'seats']) await stage.settle(acme.set(key, 'x'));
  const { keys } = await stage.settle(clusterActivity(stage.admin));
  t.deepEqual(
    keys.map((one) => keyText(one)),
    ['"acme"', '"plan" in the space "acme"', '"seats" in the space "acme"'],
  );
});

test("a refused login counts under the access key that it names, if that may be an application's", async (t) => {
  const stage = new Stage({ nodes: 1 });
  const key = { id: 'shop.0123abcd', secret: new Uint8Array(32) };
  const seeds = [{ host: 'n1', port: SIM_PORT }];
  await t.throwsAsync(stage.settle(createClient({ ports: stage.world.createPorts('old'), seeds, key }).get('k')));
  await stage.redis('AUTH blog.0123abcd wrong', 'AUTH a-password-in-the-wrong-place wrong');
  const { clients } = await stage.settle(clusterActivity(stage.admin));
  t.deepEqual(
    clients.flatMap(({ clientKey, errors }) => (errors[0]?.name === 'authentication-failed' ? clientKey : [])).sort(),
    ['blog.0123abcd', 'shop.0123abcd'],
  );
});
