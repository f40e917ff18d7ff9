import test from 'ava';
import { simulateQuestions } from '../harness/simulator/scenarios/questions.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('CLIENT LIST and CLIENT KILL cover the nodes that a fault spares, and wait for no other', async (t) => {
  t.deepEqual((await simulateQuestions({ seed: 1 })).broken, []);
});

test('below format 4 a node asks no peer, and lists its own connections', async (t) => {
  const stage = new RedisStage({ nodes: 3, formats: new Map([['n3', 3]]) });
  await stage.call('n2', ['PING']);
  const [list] = await stage.call('n1', ['CLIENT', 'LIST']);
  t.is(list?.match(/\bid=/g)?.length, 1);
});
