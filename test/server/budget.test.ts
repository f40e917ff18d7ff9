import test from 'ava';
import { Budget, Share } from '../../src/server/admission/budget.js';

test('an oversized share goes alone, others follow in turn, and another lane is not held up', (t) => {
  const budget = new Budget({ bytes: 100, turn: { nowMs: 0, wake: () => {} } });
  const begun: string[] = [];
  const enter = (name: string, lane: number, bytes: number): Share => {
    const share = new Share(() => {
      if (!budget.enter(share, lane)) return;
      begun.push(name);
      budget.resize(share, lane, bytes);
    });
    share.onTurn();
    return share;
  };
  const [huge] = [enter('huge', 0, 1000), enter('second', 0, 60), enter('third', 0, 60), enter('neighbour', 1, 10)];
  budget.serve(9);
  t.deepEqual(begun, ['huge', 'neighbour']);
  budget.resize(huge, 0, 0);
  enter('late', 0, 1);
  budget.serve(9);
  t.deepEqual(begun.slice(2), ['second']);
});
