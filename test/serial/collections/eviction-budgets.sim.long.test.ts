import test from 'ava';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

const VALUE = 'x'.repeat(10_000);
const OK = '+OK\r\n';

async function stageWith(settings: Record<string, string>, options = {}): Promise<RedisStage> {
  const stage = new RedisStage({ nodes: 3, ...options });
  const node = stage.cluster.node('n1');
  for (const [name, value] of Object.entries(settings)) {
    const refusal = node.reconfigurer?.submit({ kind: 'set', name, value }, false);
    if (refusal !== undefined) throw new Error(refusal);
    await stage.until(() => node.topology?.settings.some((setting) => setting.name === name) === true);
  }
  await stage.world.play(stage.world.nowMs + 1000);
  return stage;
}

const sets = (count: number) => Array.from({ length: count }, (_, at) => ['SET', `k${at}`, VALUE]);

test('a database at its limit refuses what would outgrow it, goes on with the rest, and bothers no neighbour', async (t) => {
  const stage = await stageWith({ 'database.16.max_memory': '100KiB' });
  const replies = await stage.call('n1', ['SELECT', '16'], ...sets(12));
  t.deepEqual(replies.slice(1, 11), new Array(10).fill(OK));
  t.regex(`${replies[11]}`, /^-OOM this database is at its limit .*database\.N\.max_memory/);
  const script = (body: string) => ['EVAL', body, '0', VALUE];
  const [long, endless, size, same, deleted, again, info] = await stage.call(
    'n1',
    script("for n = 1, 1e7 do end return redis.call('SET', 'long', ARGV[1])"),
    script("for n = 1, 1e9 do redis.call('SET', n, ARGV[1]) end"),
    ['DBSIZE'],
    ['SET', 'k0', VALUE],
    ['DEL', 'k1'],
    ['SET', 'other', VALUE],
    ['INFO', 'memory'],
  );
  for (const refused of [long, endless]) t.regex(`${refused}`, /^-OOM this database is at its limit/);
  t.deepEqual([size, same, deleted, again], [':10\r\n', OK, ':1\r\n', OK]);
  t.regex(`${info}`, /maxmemory_policy:noeviction.*database_maxmemory:102400\r/s);
  t.deepEqual(await stage.call('n2', ['SELECT', '17'], ...sets(12)), new Array(13).fill(OK));
});

test('a cache with a small limit leaves the rest of its share to one with a large limit', async (t) => {
  const limits = { 16: '100KiB', 17: '1500KiB', 18: '0' };
  const settings = Object.entries(limits).flatMap(([database, limit]) => [
    [`database.${database}.eviction`, 'allkeys-lru'],
    [`database.${database}.max_memory`, limit],
  ]);
  const options = { memoryBytesMax: 8_000_000, segmentBytes: 262_144, valueBytesMax: 16_384 };
  const stage = await stageWith(Object.fromEntries(settings), options);
  for (const [database, count] of [
    [18, 400],
    [17, 160],
    [16, 20],
  ]) {
    await stage.call('n1', ['SELECT', `${database}`]);
    for (const words of sets(count)) t.deepEqual(await stage.call('n1', words), [OK]);
  }
  const sizes = await stage.call('n1', ['DBSIZE'], ['SELECT', '17'], ['DBSIZE']);
  t.deepEqual(sizes, [':10\r\n', OK, ':152\r\n']);
});

test('more databases have settings than a topology has room for, also after a restart', async (t) => {
  const settings = Array.from({ length: 34 }, (_, at) => [
    [`database.${255 - at}.eviction`, 'allkeys-lru'],
    [`database.${255 - at}.max_memory`, `${64 + at}KiB`],
  ]);
  const stage = await stageWith(Object.fromEntries(settings.flat()));
  const { cluster } = stage;
  for (const name of cluster.names) cluster.crash(name);
  cluster.start();
  cluster.awaitReady();
  t.deepEqual(await stage.call('n2', ['SELECT', '222'], ...sets(12)), new Array(13).fill(OK));
  t.deepEqual(await stage.call('n2', ['DBSIZE']), [':9\r\n']);
});

test('a limit is refused with the reason for database 0, and in a form that is too long', (t) => {
  const refusal = (name: string, value: string) => {
    const { cluster } = new RedisStage({ nodes: 1 });
    return `${cluster.node('n1').reconfigurer?.submit({ kind: 'set', name, value }, false)}`;
  };
  t.regex(refusal('database.0.max_memory', '1MiB'), /only the atomic databases 16 to 255/);
  t.regex(refusal('database.40.maxmemory', '1MiB'), /did you mean database\.40\.max_memory\?/);
  t.regex(refusal('database.16.max_memory', '1.00000000000 MiB'), /as "1MiB"/);
});
