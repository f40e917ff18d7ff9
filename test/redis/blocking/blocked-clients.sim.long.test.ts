import test from 'ava';
import { simulateTurns } from '../../harness/simulator/scenarios/turns.js';
import { simulateWakeUps } from '../../harness/simulator/scenarios/wake-ups.js';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

test('a waiter is woken when a list replaces a collection of another type in one step', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const popped = stage.send('n1', [['BLPOP', 'jobs', '0']]);
  await stage.world.play(stage.world.nowMs + 200);
  await stage.call('n2', ['HSET', 'jobs', 'field', 'value']);
  await stage.world.play(stage.world.nowMs + 200);
  await stage.call('n2', ['HSET', 'jobs', 'other', 'value']);
  await stage.call('n2', ['MULTI'], ['DEL', 'jobs'], ['RPUSH', 'jobs', 'job'], ['EXEC']);
  await stage.until(() => popped.length === 1);
  t.deepEqual(popped, ['*2\r\n$4\r\njobs\r\n$3\r\njob\r\n']);
});

test('a slow or lost link, or a crash, leaves no waiter asleep and no subscriber unaware of a lost message', async (t) => {
  t.deepEqual((await simulateWakeUps({ seed: 1 })).broken, []);
});

test('waiters take turns across nodes, one that hung up takes nothing, and empty keys cost no rounds', async (t) => {
  t.deepEqual((await simulateTurns({ seed: 1 })).broken, []);
});
