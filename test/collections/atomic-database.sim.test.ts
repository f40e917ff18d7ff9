import test from 'ava';
import { simulateAtomicClocks } from '../harness/simulator/run/simulate-atomic-clocks.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('wrong clocks neither bring back an expired key of an atomic database, nor expire one early', async (t) => {
  t.deepEqual((await simulateAtomicClocks({ seed: 1 })).broken, []);
});

test('when the proposer of an atomic database dies, the operations that it had go to one successor', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  for (const node of ['n1', 'n2', 'n3']) await stage.call(node, ['SELECT', '16'], ['INCR', 'count']);
  stage.world.pause('n1');
  const replies = ['n2', 'n3'].map((node) => stage.send(node, [['INCR', 'count']]));
  await stage.until(() => replies.flat().length === 2);
  t.deepEqual(replies.flat().sort(), [':4\r\n', ':5\r\n']);
  t.is(['n2', 'n3'].filter((node) => stage.cluster.ports(node).telemetry.metric('serial_rounds_total')).length, 1);
});
