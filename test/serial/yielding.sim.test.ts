import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('a command runs once if the successor of its proposer has adopted it', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  for (const name of cluster.names) await stage.call(name, ['SELECT', '16']);
  await stage.call('n1', ['SET', 'count', '0']);
  await world.play(world.nowMs + 100);
  const { store } = cluster.node('n2');
  const lastLsn = store?.lastLsn;
  const replies = stage.send('n1', [['INCR', 'count']]);
  await stage.until(() => store?.lastLsn !== lastLsn);
  world.pause('n1');
  for (const other of ['n2', 'n3']) world.reset('n1', other);
  t.deepEqual(await stage.call('n2', ['INCRBY', 'count', '10']), [':11\r\n']);
  world.resume('n1');
  await stage.until(() => replies.length === 1);
  t.deepEqual([...replies, ...(await stage.call('n2', ['GET', 'count']))], [':1\r\n', '$2\r\n11\r\n']);
});
