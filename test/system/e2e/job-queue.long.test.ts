import test from 'ava';
import { assertNoJobIsLost } from './job-queue-example.js';

test('BullMQ does all of 180 acknowledged jobs while each node in turn is killed and started again', async (t) => {
  await assertNoJobIsLost(t, 180);
});
