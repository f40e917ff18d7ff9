import test from 'ava';
import { PURGE_TIMING } from '../../src/model/limits.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('a script that stores more than the log has ready is logged once, and not again for each attempt', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true, segmentBytes: 2 ** 24, valueBytesMax: 2 ** 20 });
  await stage.call('n1', ['SELECT', '16'], ['SET', 'first', '1']);
  const script = "for at = 1, 120 do redis.call('set', 'key:' .. at, ARGV[1]) end return 1";
  t.deepEqual(await stage.call('n1', ['EVAL', script, '0', 'x'.repeat(100_000)], ['DBSIZE']), [':1\r\n', ':121\r\n']);
  const logged = stage.cluster.ports('n1').telemetry.metric('log_written_bytes_total');
  t.true(Number(logged) < 1.2 * 120 * 100_000, `${logged} bytes`);
});

const SMALL_SEGMENTS = { hasUsualFuel: true, segmentBytes: 2 ** 18, valueBytesMax: 2 ** 17 - 4096 };
const pairs = (length: number, pair: (at: number) => string[]) => Array.from({ length }, (_, at) => pair(at)).flat();

for (const [what, nodes, database, words] of [
  ['values', 1, '16', ['MSET', ...pairs(40, (at) => [`k${at}`, 'v'.repeat(50_000)])]],
  ['names', 3, '16', ['MSET', ...pairs(500, (at) => [`${at}`.padEnd(4000, 'k'), 'v'])]],
  ['fields', 3, '0', ['HSET', 'first', ...pairs(40, (at) => [`k${at}`, 'v'.repeat(50_000)])]],
] as const)
  test(`a command whose ${what} fill eight segments takes a few phases`, async (t) => {
    const stage = new RedisStage({ nodes, ...SMALL_SEGMENTS });
    await stage.call('n1', ['SELECT', database], ['HSET', 'first', 'f', '1']);
    const phases = () => Number(stage.cluster.ports('n1').telemetry.metric('serial_rounds_total'));
    const before = phases();
    t.regex(`${await stage.call('n1', words)}`, /^(\+OK|:40)/);
    t.true(phases() - before <= 4, `${phases() - before} phases`);
  });

test('a write is refused with the setting if the top of its tree would not fit into a segment beside its key', async (t) => {
  const stage = new RedisStage({ nodes: 1, hasUsualFuel: true, segmentBytes: 2 ** 19, valueBytesMax: 300_000 });
  const key = 'k'.repeat(4000);
  const members = pairs(4, (at) => ['1', `${'m'.repeat(261_000)}${at}`]);
  const [refused, ...later] = await stage.call(
    'n1',
    ['ZADD', key, ...members],
    ['ZADD', key, '1', 'short'],
    ['ZCARD', key],
  );
  t.regex(`${refused}`, /^-ERR .*nothing was changed.*storage\.segment_size/);
  t.deepEqual(later, [':1\r\n', ':1\r\n']);
});

for (const nodes of [1, 3])
  test(`the first write of a database on ${nodes} nodes succeeds, although it takes longer than from one purge to the next`, async (t) => {
    const purgePace = { ...PURGE_TIMING, tickMs: 2, intervalMs: 2, intervalShortMs: 2, ageMs: 2 };
    const stage = new RedisStage({ nodes, ...SMALL_SEGMENTS, purgePace });
    const write = ['MSET', ...pairs(40, (at) => [`k${at}`, 'v'.repeat(50_000)])];
    t.deepEqual(await stage.call('n1', ['SELECT', '16'], write, ['DBSIZE']), ['+OK\r\n', '+OK\r\n', ':40\r\n']);
  });
