import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

const POPPED = '*2\r\n$1\r\nq\r\n$1\r\nx\r\n';

test('a connection that is closed at any moment of a blocking command holds up no other waiter', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  for (const keys of [['q'], ['a', 'b', 'c', 'd', 'e', 'q']]) {
    for (let delayMs = 0; delayMs < 8; delayMs += 0.5) {
      const own = keys.map((key) => (key === 'q' ? key : `${key}${delayMs}`));
      const killed = stage.connect('n1');
      const [id = ''] = await stage.call(killed, ['CLIENT', 'ID']);
      stage.send(killed, [['BLPOP', ...own, '0']]);
      await world.play(world.nowMs + delayMs);
      t.deepEqual(await stage.call('n1', ['CLIENT', 'KILL', 'ID', id.slice(1, -2)]), [':1\r\n']);
      const popped = stage.send('n1', [['BLPOP', ...own, '0']]);
      await world.play(world.nowMs + 50);
      await stage.call('n2', ['RPUSH', 'q', 'x']);
      await world.play(world.nowMs + 50);
      const waiters = cluster.ports('n1').telemetry.metric('redis_blocked_clients');
      t.deepEqual([popped, waiters], [[POPPED], 0], `${keys.length} keys, after ${delayMs} ms`);
    }
  }
});

test('the later writes of a closed connection are dropped while its long one may still be under way', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  await stage.call('n2', ['SELECT', '16'], ['SET', 'first', '1']);
  const killed = stage.connect('n1');
  const [, id = ''] = await stage.call(killed, ['SELECT', '16'], ['CLIENT', 'ID']);
  const keys = cluster.node('n1').replication?.keys as object;
  const swallow = () => Reflect.deleteProperty(keys, 'runSerially');
  Object.defineProperty(keys, 'runSerially', { value: swallow, configurable: true });
  stage.send(killed, [
    ['SET', 'long', 'x'.repeat(200_000)],
    ['SET', 'short', 'x'],
  ]);
  await world.play(world.nowMs + 100);
  t.false(Object.hasOwn(keys, 'runSerially'), 'the long write has begun, and gets no answer');
  await stage.call('n1', ['CLIENT', 'KILL', 'ID', id.slice(1, -2)]);
  await world.play(world.nowMs + 100);
  t.deepEqual(await stage.call('n2', ['EXISTS', 'short']), [':0\r\n']);
});
