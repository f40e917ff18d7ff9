import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('a promoted node takes no write that the old side has forwarded', async (t) => {
  const stage = new RedisStage({ nodes: 3, partitions: 1 });
  const { world, cluster } = stage;
  const lost = ['n2', 'n3'];
  for (const name of ['n2', 'n1']) await stage.call(name, ['SELECT', '16']);
  await stage.call('n1', ['SET', 'count', '0']);
  await world.play(world.nowMs + 100);
  world.network.link('n2', 'n1').detour(5000);
  stage.send('n2', [['INCR', 'count']]);
  await world.play(world.nowMs + 10);
  for (const name of lost) world.pause(name);
  await world.play(world.nowMs + 3000);
  const numbers = lost.map((name) => cluster.node(name).number);
  t.is(cluster.node('n1').reconfigurer?.promote({ epoch: 1, lost: numbers, acceptsEmpty: false }), undefined);
  await world.play(world.nowMs + 1500);
  t.deepEqual(await stage.call('n1', ['INCR', 'count']), [':1\r\n']);
  await world.play(world.nowMs + 1500);
  t.deepEqual(await stage.call('n1', ['INCR', 'count']), [':2\r\n']);
});
