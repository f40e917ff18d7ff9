import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

const SELECT = ['SELECT', '16'];
const VALUE = 'x'.repeat(10_000);

const pass = ({ world }: RedisStage, ms: number): Promise<unknown> => world.play(world.nowMs + ms);

async function evicting(value: string): Promise<RedisStage> {
  const stage = new RedisStage({ nodes: 3, memoryBytesMax: 4_000_000, segmentBytes: 262_144, valueBytesMax: 16_384 });
  stage.cluster.node('n1').reconfigurer?.submit({ kind: 'set', name: 'database.16.eviction', value }, false);
  await pass(stage, 1000);
  await stage.call('n1', SELECT);
  return stage;
}

async function fill(
  stage: RedisStage,
  prefix: string,
  count: number,
  ...options: string[]
): Promise<string | undefined> {
  for (let at = 0; at < count; at++) {
    const [reply] = await stage.call('n1', ['SET', prefix + at, VALUE, ...options]);
    if (reply !== '+OK\r\n') return reply;
  }
  return undefined;
}

test('volatile-lru gives up the keys with an expiry, and then says why it is out of memory', async (t) => {
  const stage = await evicting('volatile-lru');
  t.is(await fill(stage, 'cache', 50, 'EX', '1000'), undefined);
  t.regex(`${await fill(stage, 'job', 300)}`, /^-OOM .*volatile-lru/);
  const [info, deleted] = await stage.call('n1', ['INFO'], ['DEL', 'job0', 'job1', 'job2', 'job3', 'job4']);
  t.regex(`${info}`, /maxmemory_policy:volatile-lru.*evicted_keys:50\r.*db16:keys=2[56]\d,expires=0/s);
  t.is(deleted, ':5\r\n');
  t.is(await fill(stage, 'job', 1), undefined);
});

test('an idle atomic database evicts for its fullest replica, the oldest keys first', async (t) => {
  const stage = await evicting('allkeys-lru');
  t.is(await fill(stage, 'k', 100), undefined);
  await stage.call('n1', ['GET', 'k0']);
  Object.assign(stage.cluster.node('n3').store?.bounds ?? {}, { memoryBytesMax: 1_200_000 });
  await pass(stage, 1000);
  const [size, recent, old] = await stage.call('n1', ['DBSIZE'], ['EXISTS', 'k0', 'k99'], ['EXISTS', 'k1', 'k2']);
  t.regex(`${size}`, /^:[67]\d\r/);
  t.deepEqual([recent, old], [':2\r\n', ':0\r\n']);
});

test('keys of an atomic database expire without traffic, after the loss of its proposer or of all nodes', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { cluster } = stage;
  for (const struck of [['n1'], ['n1', 'n2', 'n3']]) {
    const database = `${16 + struck.length}`;
    await stage.call(stage.connect('n1'), ['SELECT', database], ['SET', 'brief', '1', 'PX', '2000']);
    await pass(stage, 100);
    t.is(cluster.node('n2').store?.census.atomicDatabases, 1);
    for (const name of struck) cluster.crash(name, { powerLoss: true });
    if (struck.length === 3) cluster.start(struck);
    await pass(stage, 6000);
    t.is(cluster.node('n2').store?.census.atomicDatabases, 0);
    if (struck.length === 1) cluster.start(struck);
    await pass(stage, 2000);
  }
});

test('every node lists an atomic database in INFO, and looking at a key does not end its idle time', async (t) => {
  const stage = new RedisStage({ nodes: 4 });
  await stage.call('n1', SELECT, ['SET', 'a', '1'], ['SET', 'b', '1', 'EX', '100']);
  await pass(stage, 3000);
  for (const name of stage.cluster.names)
    t.regex(`${await stage.call(name, ['INFO', 'keyspace'])}`, /db16:keys=2,expires=1,/);
  const [, , a, b] = await stage.call(
    'n1',
    ['TTL', 'a'],
    ['GET', 'b'],
    ['OBJECT', 'IDLETIME', 'a'],
    ['OBJECT', 'IDLETIME', 'b'],
  );
  t.regex(`${a}${b}`, /^:[34]\r\n:0\r\n$/);
});

test('a key that only long commands use is not evicted', async (t) => {
  const stage = await evicting('allkeys-lru');
  const long = (command: string, key: string) => [
    'EVAL',
    `for n = 1, 1e7 do end return redis.call('${command}', KEYS[1])`,
    '1',
    key,
  ];
  await stage.call('n1', ['SET', 'read', 'x'], ['SET', 'written', '0'], ['SET', 'unused', 'x']);
  for (let round = 1; round <= 6; round++) {
    await fill(stage, `${round}:`, 60);
    t.deepEqual(await stage.call('n1', long('strlen', 'read'), long('incr', 'written')), [':1\r\n', `:${round}\r\n`]);
  }
  t.deepEqual(await stage.call('n1', ['EXISTS', 'unused']), [':0\r\n']);
});
