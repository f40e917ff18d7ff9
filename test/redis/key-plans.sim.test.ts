import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('of two DELs of a key at the same moment, at different nodes, exactly one answers 1', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  for (let round = 0; round < 10; round++) {
    const key = `token:${round}`;
    await stage.call('n1', ['SET', key, 'unused']);
    const replies = await Promise.all(['n2', 'n3'].map((node) => stage.call(node, ['DEL', key])));
    t.deepEqual(replies.flat().sort(), [':0\r\n', ':1\r\n']);
  }
});
