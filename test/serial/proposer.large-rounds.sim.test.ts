import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('a script that stores more than the log has ready is logged once, and not again for each attempt', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true, segmentBytes: 2 ** 24, valueBytesMax: 2 ** 20 });
  await stage.call('n1', ['SELECT', '16'], ['SET', 'first', '1']);
  const script = "for at = 1, 120 do redis.call('set', 'key:' .. at, ARGV[1]) end return 1";
  t.deepEqual(await stage.call('n1', ['EVAL', script, '0', 'x'.repeat(100_000)], ['DBSIZE']), [':1\r\n', ':121\r\n']);
  const logged = stage.cluster.ports('n1').telemetry.metric('log_written_bytes_total');
  t.true(Number(logged) < 1.2 * 120 * 100_000, `${logged} bytes`);
});
