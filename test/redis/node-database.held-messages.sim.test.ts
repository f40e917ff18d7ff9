import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('PUBLISH waits while a node with subscribers is behind, and then succeeds', async (t) => {
  const stage = new RedisStage({ nodes: 3, valueBytesMax: 2 ** 18, segmentBytes: 2 ** 21 });
  const { world } = stage;
  await stage.call('n2', ['SUBSCRIBE', 'news']);
  world.network.behaviour.windowBytes = 2 ** 20;
  world.pause('n2');
  const replies = stage.send('n1', Array(200).fill(['PUBLISH', 'news', 'x'.repeat(200_000)]));
  await world.play(world.nowMs + 400);
  t.true(replies.length > 0 && replies.length < 200, `${replies.length} are answered`);
  world.resume('n2');
  await stage.until(() => replies.length === 200);
  t.deepEqual(replies, Array(200).fill(':1\r\n'));
});
