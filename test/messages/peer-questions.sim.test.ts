import test from 'ava';
import { simulateQuestions } from '../harness/simulator/scenarios/questions.js';

test('CLIENT LIST and CLIENT KILL cover the nodes that a fault spares, and wait for no other', async (t) => {
  t.deepEqual((await simulateQuestions({ seed: 1 })).broken, []);
});
