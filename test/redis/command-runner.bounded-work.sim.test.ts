import test from 'ava';
import { keyWithReplicas } from '../harness/simulator/checks/hashed-key.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

const range = (length: number): string[] => Array.from({ length }, (_, at) => `${at}`);
const total = ({ cluster }: RedisStage, name: string): number =>
  cluster.names.reduce((sum, node) => sum + cluster.ports(node).telemetry.counter(name, '').value, 0);

test('an entry wakes few of the idle consumers of a group, and a batch reaches all', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  const { world } = stage;
  await stage.call('n1', ['XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM']);
  const readers = range(45).map((name, at) =>
    stage.send(stage.connect(`n${1 + (at % 3)}`), [
      `XREADGROUP GROUP g ${name} COUNT 1 BLOCK 0 STREAMS s >`.split(' '),
    ]),
  );
  await world.play(world.nowMs + 500);
  const before = total(stage, 'serial_operations_total');
  const add = ['XADD', 's', '*', 'f', 'v'];
  await stage.call('n1', add);
  await world.play(world.nowMs + 500);
  t.is(readers.flat().length, 1);
  t.true(total(stage, 'serial_operations_total') - before < 10);
  await stage.call('n1', ['MULTI'], ...range(44).map(() => add), ['EXEC']);
  await stage.until(() => readers.flat().length === 45);
});

test('a question about a long string sends no value between nodes, and keeps its place in a pipeline', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  const { world } = stage;
  await stage.call('n1', ['SET', 'k', 'a'.repeat(200_000)], ['SETBIT', 'k', '0', '1'], ['EXPIRE', 'k', '100']);
  // The first read of a new serial key takes a round.
  await stage.call('n1', ['EXISTS', 'k']);
  await world.play(world.nowMs + 500);
  for (const from of ['n1', 'n2', 'n3']) for (const to of ['n1', 'n2', 'n3']) world.network.link(from, to).clog(1e9);
  const questions = ['GETBIT k 0', 'STRLEN k', 'TTL k', 'GETRANGE k 1 2', 'BITCOUNT k 0 0'].map((text) =>
    text.split(' '),
  );
  t.is((await stage.call('n2', ...questions)).join(''), ':1\r\n:200000\r\n:99\r\n$2\r\naa\r\n:4\r\n');
  t.true(world.faults.count('bytes-clogged') < 10_000);
  const replies = await stage.call('n2', ['SET', 'k', 'four'], ['STRLEN', 'k'], ['SET', 'k', 'v']);
  t.is(replies[1], ':4\r\n');
});

test('a question about a long string repairs a stale replica with the whole value', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const key = keyWithReplicas(stage.cluster, () => true);
  stage.world.cut('n1', 'n3');
  await stage.call('n1', ['SET', key.key, 'a'.repeat(50_000)]);
  stage.cluster.crash('n1');
  t.deepEqual(await stage.call('n2', ['STRLEN', key.key]), [':50000\r\n']);
  t.is(stage.valueAt('n3', key)?.length, 50_000);
});

test('a command removes only some of many keys and fields that expire together, and shows none', async (t) => {
  const stage = new RedisStage({ nodes: 1, hasUsualFuel: true });
  const names = range(3000);
  await stage.call('n1', ['SELECT', '16'], ...names.map((name) => ['SET', name, 'v', 'EX', '100']));
  const door = stage.connect('n1');
  await stage.call(
    door,
    ['HSET', 'h', 'stays', 'v', ...names.flatMap((name) => [name, 'v'])],
    ['HEXPIRE', 'h', '100', 'FIELDS', '3000', ...names],
  );
  stage.world.jumpWallClock('n1', 200_000);
  const ofHash = stage.send(door, [
    ['MULTI'],
    ['HMGET', 'h', ...range(9)],
    ['HLEN', 'h'],
    ['HDEL', 'h', 'stays', '77'],
    ['EXISTS', 'h'],
    ['EXEC'],
  ]);
  const [size, listed] = await stage.call('n1', ['DBSIZE'], ['KEYS', '*']);
  t.true(Number(size?.slice(1)) > 1000, size);
  t.is(listed, '*0\r\n');
  await stage.world.play(stage.world.nowMs + 1000);
  t.is(ofHash.at(-1), `*4\r\n*9\r\n${'$-1\r\n'.repeat(9)}:1\r\n:1\r\n:0\r\n`);
  t.deepEqual(await stage.call('n1', ['DBSIZE']), [':0\r\n']);
});

test('a script is stopped without effect while it passes the memory limit', async (t) => {
  const stage = new RedisStage({ nodes: 1, memoryBytesMax: 8_000_000, hasUsualFuel: true });
  const script = "for i = 1, 1000 do redis.pcall('RPUSH', KEYS[1], ARGV[1]) end return redis.call('DEL', KEYS[1])";
  const [stopped, exists] = await stage.call('n1', ['EVAL', script, '1', 'k', 'v'.repeat(60_000)], ['EXISTS', 'k']);
  t.regex(`${stopped}`, /^-OOM/);
  t.is(exists, ':0\r\n');
});
