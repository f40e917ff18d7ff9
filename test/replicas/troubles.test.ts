import test from 'ava';
import { Troubles } from '../../src/replicas/troubles.js';

test('a link that flaps moves a key once, to the node that is no end of it', (t) => {
  const troubles = new Troubles();
  troubles.pass(600, [[1, 2]]);
  t.false(troubles.shouldRelieve(3, 1));
  for (let flap = 0; flap < 5; flap++) {
    troubles.pass(700, []);
    troubles.pass(600, [[2, 1]]);
    t.deepEqual(
      [
        [3, 1],
        [2, 1],
        [1, 3],
      ].map(([other, holder]) => troubles.shouldRelieve(other, holder)),
      [true, false, false],
    );
  }
  troubles.pass(30_000, []);
  t.false(troubles.has(1));
});

test('a node with two bad links is relieved, and its neighbours are not', (t) => {
  const troubles = new Troubles();
  troubles.pass(1500, [[1, 2]]);
  troubles.pass(500, [
    [1, 2],
    [1, 3],
  ]);
  t.deepEqual([troubles.shouldRelieve(3, 1), troubles.shouldRelieve(3, 2)], [true, false]);
});
