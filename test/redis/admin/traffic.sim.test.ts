import test from 'ava';
import { Rights } from '../../../src/model/rights.js';
import { JsonTelemetry } from '../../../src/platform/telemetry/json-telemetry.js';
import { SERIES_MAX, Traffic } from '../../../src/redis/admin/traffic.js';
import { COMMANDS } from '../../../src/redis/commands/table.js';
import { redisPassword } from '../../../src/redis/endpoint/password.js';
import { RedisConnection } from '../../harness/simulator/actors/redis-connection.js';
import { SimCluster } from '../../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../../harness/support/test-keys.js';
import { fromResp } from '../support/entry-points.js';

const SHOP = { id: 'shop', secret: Buffer.alloc(32, 's'), rights: Rights.of('shop', { atomicFrom: 32 }) };
const HOSTS = ['n1', 'n2', 'n3'];

async function start() {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3, redis: true, redisKeys: [TEST_KEYS.client, SHOP] });
  cluster.hasSlowThreads = false;
  cluster.start();
  cluster.awaitReady();
  const ports = world.createPorts('app', true);
  const settle = <Result>(promise: Promise<Result>) => world.settle(promise, world.nowMs + 600_000);
  const pass = (ms: number) => settle(new Promise<void>((resolve) => world.at(world.nowMs + ms, resolve)));
  const connect = async (host: string, key = TEST_KEYS.client) => {
    const connection = new RedisConnection(ports, host, [['AUTH', redisPassword(key.secret)]]);
    await settle(connection.settled);
    const send = (command: string | string[]) =>
      new Promise<unknown>((resolve) =>
        connection.send([typeof command === 'string' ? command.split(' ') : command], (_, reply) =>
          resolve(reply && fromResp(reply)),
        ),
      );
    const run = (...commands: (string | string[])[]) => settle(Promise.all(commands.map(send)));
    const info = async (section = 'all'): Promise<Record<string, string>> =>
      Object.fromEntries(`${await run(`info ${section}`)}`.split('\r\n').map((line) => line.split(':')));
    return Object.assign(run, { info });
  };
  const metric = (host: string, name: string, labels?: Record<string, string | number>) =>
    cluster.ports(host).telemetry.metric(name, labels) ?? 0;
  return { connect, pass, metric };
}

const withoutTimes = (line: string): string => line.replace(/,usec=\d+,usec_per_call=[\d.]+/, '');

test('each error of a pipeline counts for its own command and database, although replies come in any order', async (t) => {
  const { connect, metric } = await start();
  const redis = await connect('n1');
  await redis('set text a', 'rpush list a');
  const each = (at: number) => [`set key${at} a`, 'incr text', `get key${at}`, 'ping', 'hget list a', 'get', `no${at}`];
  await redis(...Array.from({ length: 20 }, (_, at) => each(at)).flat());
  await redis('multi', 'hincrby a n 1', 'hincrby b n 1', 'exec');
  await redis('select 16', 'multi', 'set a b', 'lpush a b', 'exec', ['eval', "return {err='MINE own'}", '0']);

  const errors = (database: number, command: string, error: string) =>
    metric('n1', 'redis_errors_total', { database, command, error });
  t.deepEqual(
    [errors(0, 'incr', 'ERR'), errors(0, 'hget', 'WRONGTYPE'), errors(0, 'get', 'ERR'), errors(0, 'unknown', 'ERR')],
    [20, 20, 20, 20],
  );
  t.deepEqual(
    [errors(0, 'exec', 'CROSSSLOT'), errors(16, 'exec', 'WRONGTYPE'), errors(16, 'eval', 'other')],
    [1, 1, 1],
  );
  t.is(metric('n1', 'redis_crossslot_errors_total'), 1);
  t.is(metric('n1', 'redis_commands_total', { database: 0, command: 'set' }), 21);
  t.is(metric('n1', 'redis_commands_total', { database: 16, command: 'set' }), 1);

  const info = await redis.info();
  t.deepEqual([info.cmdstat_set, info.cmdstat_get, info.cmdstat_incr].map(withoutTimes), [
    'calls=22,rejected_calls=0,failed_calls=0',
    'calls=20,rejected_calls=20,failed_calls=0',
    'calls=20,rejected_calls=0,failed_calls=20',
  ]);
  t.regex(info.cmdstat_set, /,usec=[1-9]/);
  t.like(info, { errorstat_ERR: 'count=60', errorstat_WRONGTYPE: 'count=21', total_error_replies: '83' });
  t.false('cmdstat_unknown' in info);
  t.like(await redis.info('default'), { cmdstat_set: undefined, errorstat_ERR: 'count=60' });
});

test('INFO tells a key with a Redis of its own only of its commands, errors and bytes', async (t) => {
  const { connect, metric } = await start();
  const [other, shop] = [await connect('n1'), await connect('n1', SHOP)];
  await other('select 48', 'set a b', 'incr a');
  const bytes = () => ['received', 'sent'].map((way) => metric('n1', `redis_${way}_bytes_total`, { database: 32 }));
  const [received, sent] = bytes();
  await shop(`set a ${'x'.repeat(1000)}`, 'get a', 'blpop none 1');
  t.deepEqual(bytes(), [received + 1029 + 20 + 32, sent + 5 + 1009 + 5]);
  const info = await shop.info();
  // An exporter sends these at each scrape.
  t.deepEqual(await shop('latency latest', 'latency histogram'), [[], []]);
  t.like(info, { cmdstat_incr: undefined, total_error_replies: '0', total_net_output_bytes: `${sent + 1019}` });
  t.regex(info.cmdstat_set, /^calls=1,/);
  t.regex(info.cmdstat_blpop, /^calls=1,usec=0,/);
  t.regex((await other.info()).cmdstat_set, /^calls=2,/);
});

test('one node counts each key that has expired, and none a key that was deleted or renewed in time', async (t) => {
  const { connect, pass, metric } = await start();
  const [plain, shop] = [await connect('n1'), await connect('n2', SHOP)];
  for (const redis of [plain, shop]) {
    await redis(...Array.from({ length: 30 }, (_, at) => `set key${at} a px 2000`));
    await redis('rpush list a', 'pexpire list 2000', 'set serial a nx px 2000');
    await redis('del key0', 'set key1 a', 'set key2 a px 3600000', 'persist key3');
  }
  await pass(2100);
  for (const redis of [plain, shop]) await redis('set key4 b', 'set key5 b px 3600000', 'incr key6', 'get key7');
  const counted = (database: number) =>
    HOSTS.reduce((sum, host) => sum + metric(host, 'expirations_total', { database }), 0);
  for (let seconds = 0; seconds < 120 && counted(0) < 28; seconds++) await pass(1000);
  await pass(3000);
  t.deepEqual([counted(0), counted(32)], [28, 28]);
  let ofShop = 0;
  for (const host of HOSTS) ofShop += Number((await (await connect(host, SHOP)).info('stats')).expired_keys);
  t.is(ofShop, 28);
});

test('all commands in many databases make a bounded number of series, and each still counts', (t) => {
  const telemetry = new JsonTelemetry();
  const traffic = new Traffic(telemetry);
  for (let database = 0; database < 20; database++)
    for (const { name } of COMMANDS) traffic.addCommand(traffic.of(database), name).metric.value++;
  const series = Object.entries(telemetry.reading().counters).filter(([name]) => name.startsWith('redis_commands_'));
  t.true(series.length <= SERIES_MAX + 20);
  t.is(
    series.reduce((sum, [, count]) => sum + count, 0),
    20 * COMMANDS.length,
  );
});
