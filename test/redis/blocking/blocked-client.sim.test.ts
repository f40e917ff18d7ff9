import test from 'ava';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';
import { metricSum } from '../../harness/simulator/world/sim-anti-entropy.js';
import { names } from '../../harness/support/small-cluster.js';

test('a pop on many keys takes no round for those that are known to be empty', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const pop = ['BLPOP', ...names('jobs', 20), '0.01'];
  const operations = (): number => metricSum(stage.cluster, 'serial_operations_total');
  await stage.call('n1', pop);
  await stage.call('n2', ['RPUSH', 'jobs-19', 'job']);
  const before = operations();
  t.regex(`${await stage.call('n1', pop)}`, /\njob\r/);
  t.is(operations() - before, 1);
});
