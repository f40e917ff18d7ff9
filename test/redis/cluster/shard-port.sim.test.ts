import test from 'ava';
import { Rights } from '../../../src/model/rights.js';
import { redisPassword } from '../../../src/redis/endpoint/password.js';
import { RedisConnection } from '../../harness/simulator/actors/redis-connection.js';
import { SimCluster, type SimClusterOptions } from '../../harness/simulator/world/sim-cluster.js';
import { SIM_CLUSTER_PORT, SIM_REDIS_PORT } from '../../harness/simulator/world/sim-redis.js';
import { SimWorld } from '../../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../../harness/support/test-keys.js';
import { fromResp } from '../support/entry-points.js';
import type { Words } from '../support/raw-redis.js';

const SHOP = { id: 'shop', secret: Buffer.alloc(32, 's'), rights: Rights.of('shop', { atomicFrom: 32 }) };
const BLIND = { id: 'blind', secret: Buffer.alloc(32, 'b'), rights: Rights.of('blind', { databases: [0] }) };
const HOSTS = ['n1', 'n2', 'n3'];
const LIBRARY = "#!lua name=sums\nredis.register_function('one', function() return 1 end)";

async function start(options: Partial<SimClusterOptions> = {}) {
  const world = new SimWorld(1);
  const redisKeys = [TEST_KEYS.client, SHOP, BLIND];
  const cluster = new SimCluster(world, { nodes: 3, redis: true, redisCluster: 'nodes', redisKeys, ...options });
  cluster.hasSlowThreads = false;
  cluster.start();
  cluster.awaitReady();
  const ports = world.createPorts('app', true);
  const settle = <Result>(promise: Promise<Result>) => world.settle(promise, world.nowMs + 60_000);
  const pass = (ms: number) => settle(new Promise<void>((resolve) => world.at(world.nowMs + ms, resolve)));
  await pass(1500);
  const connect = async (host: string, port = SIM_CLUSTER_PORT, key = TEST_KEYS.client) => {
    const connection = new RedisConnection(ports, host, [['AUTH', redisPassword(key.secret)]], port);
    const pushes: unknown[] = [];
    connection.onPush = (push) => pushes.push(fromResp(push));
    await settle(connection.settled);
    const send = (command: string | Words) =>
      new Promise<unknown>((resolve) =>
        connection.send([typeof command === 'string' ? command.split(' ') : command], (_, reply) =>
          resolve(reply && fromResp(reply)),
        ),
      );
    return Object.assign((...commands: (string | Words)[]) => settle(Promise.all(commands.map(send))), { pushes });
  };
  return { connect, pass };
}

test('all nodes give one map, with one shard whose ids belong to the addresses', async (t) => {
  const { connect } = await start();
  const answers = [];
  for (const host of HOSTS)
    answers.push(await (await connect(host))('cluster slots', 'cluster shards', 'cluster myid', 'cluster nodes'));
  const [[slots, shards]] = answers;
  const [[first, last, ...listed]] = slots as [[number, number, ...[string, number, string][]]];
  t.deepEqual([first, last, listed.map(([host]) => host).sort()], [0, 16_383, HOSTS]);
  const [[master, , masterId]] = listed;
  t.regex(
    `${shards}`,
    new RegExp(`^slots,0,16383,nodes,id,${masterId},port,7000,ip,${master},.*role,master,.*role,replica`),
  );
  for (const [at, [ownSlots, ownShards, id, nodes]] of answers.entries()) {
    t.deepEqual([ownSlots, ownShards], [slots, shards]);
    t.deepEqual(
      listed.find(([host]) => host === HOSTS[at]),
      [HOSTS[at], 7000, id, []],
    );
    t.regex(`${nodes}`, new RegExp(`^${id} ${HOSTS[at]}:7000@0 myself,`, 'm'));
    t.regex(
      `${nodes}`,
      new RegExp(`^${masterId} \\S+ \\S*master - 0 0 1 connected 0-16383\n(\\S+ \\S+ \\S*slave ${masterId} .*\n){2}$`),
    );
  }
  const blind = await connect('n1', SIM_CLUSTER_PORT, BLIND);
  const [map, replicas, info, slot, asking, refused, meet, count] = await blind(
    ...['cluster slots', `cluster replicas ${masterId}`, 'cluster info', 'cluster keyslot foo', 'asking', 'get k'],
    ...['cluster meet n4 1', 'cluster countkeysinslot 1'],
  );
  t.deepEqual([map, (replicas as string[]).length, slot, asking], [slots, 2, 12_182, '+OK']);
  t.regex(`${info}`, /^cluster_state:ok\r\ncluster_slots_assigned:16384\r\n.*cluster_my_epoch:1\r\n$/s);
  t.regex(`${refused}`, /^-NOPERM .* database 16/);
  t.regex(`${meet} ${count}`, /^-ERR .* memdb leave -ERR .* use SCAN/);
});

test('behind a load balancer the map names only that, and counts cover all nodes', async (t) => {
  const { connect } = await start({ redisCluster: 'balanced' });
  const [one, other] = [await connect('n1'), await connect('n2')];
  const [slots, nodes] = await one('cluster slots', 'cluster nodes');
  t.regex(`${slots}`, /^0,16383,balancer,7000,\w{40},$/);
  t.regex(`${nodes}`, /^\w{40} balancer:7000@0 myself,master [^\n]*\n$/);
  await one('subscribe news');
  const [ownSlots, counts, clients] = await other('cluster slots', 'pubsub numsub news', 'client list');
  t.deepEqual([ownSlots, counts, `${clients}`.match(/^id=/gm)?.length], [slots, ['news', 1], 2]);
});

test("the shard is database 16, or a key's first, and no command leaves it", async (t) => {
  const { connect } = await start();
  const [shard, shop, plain] = [
    await connect('n1'),
    await connect('n2', SIM_CLUSTER_PORT, SHOP),
    await connect('n3', SIM_REDIS_PORT),
  ];
  const inEach = async (command: string) =>
    (await plain(...[0, 16, 17, 32, 33].flatMap((one) => [`select ${one}`, command]))).filter((_, at) => at % 2 === 1);
  await inEach('set k v');
  await shop('set shop 1');
  t.deepEqual(await shard('mset a 1 b 2', 'copy a c db 0', 'select 0', 'select 1', 'select 16'), [
    ...['+OK', 1, '+OK'],
    ...['-ERR DB index is out of range', '-ERR DB index is out of range'],
  ]);
  t.deepEqual(await inEach('dbsize'), [1, 4, 1, 2, 1]);
  const [info, hello] = await shard('info', 'hello');
  t.regex(`${info}`, /redis_mode:cluster\r.*tcp_port:7000\r.*cluster_enabled:1\r.*# Keyspace\r\ndb0:keys=4,[^\n]*\n$/s);
  t.regex(`${hello}`, /mode,cluster/);
  const [plainInfo, refused] = await plain('info', 'cluster slots');
  t.regex(`${plainInfo}`, /redis_mode:standalone.*cluster_enabled:0/s);
  t.regex(`${refused}`, /^-ERR unknown command 'cluster': .* memdb redis-url --cluster/);
  await shard('reset', `auth ${redisPassword(TEST_KEYS.client.secret)}`, 'flushall');
  t.deepEqual(await inEach('dbsize'), [1, 0, 1, 2, 1]);
  await shop('flushall');
  t.deepEqual(await inEach('dbsize'), [1, 0, 1, 0, 1]);
});

test('messages and events reach every port, and lists cover the connections to one address', async (t) => {
  const { connect, pass } = await start();
  const [listener, monitor, asking] = [await connect('n1'), await connect('n1'), await connect('n1')];
  const [other, plain] = [await connect('n2'), await connect('n1', SIM_REDIS_PORT)];
  await listener('subscribe news');
  await listener('subscribe __keyspace@0__:k');
  await monitor('monitor');
  await plain('set k 0', 'select 16', 'del k', 'sadd k 16', 'publish news hello');
  t.deepEqual(await other('pubsub numsub news', 'pubsub channels'), [['news', 0], []]);
  t.deepEqual(await asking('pubsub numsub news', 'pubsub channels'), [['news', 1], ['news']]);
  await pass(500);
  t.deepEqual(listener.pushes.sort(), [
    ['message', '__keyspace@0__:k', 'sadd'],
    ['message', 'news', 'hello'],
  ]);
  t.regex(monitor.pushes.join(' '), /^\S+ \[0 \S+\] "pubsub" "numsub" "news" \S+ \[0 \S+\] "pubsub" "channels"$/);
  const lines = async (client: typeof plain) => `${await client('client list')}`.match(/ db=\d+/g)?.length;
  t.deepEqual([await lines(asking), await lines(other), await lines(plain)], [3, 1, 5]);
});

test('what clients send to every node may be repeated, and scripts reach all nodes', async (t) => {
  const { connect } = await start();
  const [one, other, plain] = [await connect('n1'), await connect('n2'), await connect('n3', SIM_REDIS_PORT)];
  const [sha] = await one(['script', 'load', 'return 7']);
  t.deepEqual(await other(`evalsha ${sha} 0`), [7]);
  await one('script flush');
  t.deepEqual(await other(`script exists ${sha}`), [[0]]);
  const load = ['function', 'load', LIBRARY];
  const [, payload] = await one(load, 'function dump');
  t.deepEqual(await other(load, ['function', 'restore', `${payload}`]), ['sums', '+OK']);
  for (const refused of [...(await plain(load)), ...(await other(['function', 'load', `${LIBRARY} -- other`]))])
    t.regex(`${refused}`, /already exists/);
  t.deepEqual(await one('function delete sums', 'function delete sums'), ['+OK', '+OK']);
  t.deepEqual(await plain('function delete sums'), ['-ERR Library not found']);
});
