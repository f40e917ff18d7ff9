import test from 'ava';
import { keyWithReplicas } from '../../harness/simulator/checks/hashed-key.js';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

test('the retry of a pop that has emptied its list gets the element', async (t) => {
  const stage = new RedisStage({ nodes: 4 });
  const { cluster, world } = stage;
  const { key } = keyWithReplicas(cluster, (replicas) => !replicas.includes('n4'));
  let lostReplies = 0;
  for (const replica of ['n1', 'n2', 'n3']) {
    await stage.call('n4', ['RPUSH', key, 'last']);
    world.cut(replica, 'n4', { oneWay: true });
    const popped = stage.send('n4', [['LPOP', key]]);
    await world.play(world.nowMs + 20);
    if (popped.length === 0) lostReplies++;
    world.reset(replica, 'n4');
    world.heal();
    await stage.until(() => popped.length === 1);
    t.deepEqual(popped, ['$4\r\nlast\r\n']);
    await world.play(world.nowMs + 1000);
  }
  t.true(lostReplies > 0);
});
