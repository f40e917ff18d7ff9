import { setImmediate as nextTurn } from 'node:timers/promises';
import test from 'ava';
import { countUnfinished } from '../../bench/generators/unfinished.js';

test('a call that is never answered is counted, and does not hold up the benchmark', async (t) => {
  const never = new Promise<void>(() => {});
  t.is(await countUnfinished([Promise.resolve(), never, never], nextTurn()), 2);
  t.is(await countUnfinished([Promise.resolve(), nextTurn()], never), 0);
});
