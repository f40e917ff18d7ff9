import test from 'ava';
import { Troubles } from '../../src/replicas/troubles.js';

const relieves = (troubles: Troubles, other: number, holder: number) =>
  troubles.isSuspect(holder) && troubles.mayRelieve(other, holder);

test('a link that flaps moves a key once, to the node that is no end of it', (t) => {
  const troubles = new Troubles();
  troubles.pass(600, [[1, 2]]);
  t.false(relieves(troubles, 3, 1));
  for (let flap = 0; flap < 5; flap++) {
    troubles.pass(700, []);
    troubles.pass(600, [[2, 1]]);
    t.deepEqual(
      [
        [3, 1],
        [2, 1],
        [1, 3],
      ].map(([other, holder]) => relieves(troubles, other, holder)),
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
  t.deepEqual([relieves(troubles, 3, 1), relieves(troubles, 3, 2)], [true, false]);
});

test('a node whose links fail briefly and in turns is relieved at the second, and is forgiven in seconds', (t) => {
  const troubles = new Troubles();
  troubles.pass(80, [[2, 1]]);
  troubles.pass(1000, []);
  t.false(troubles.isSuspect(1));
  troubles.pass(20, [[3, 1]]);
  t.deepEqual([relieves(troubles, 2, 1), troubles.isSuspect(2), troubles.isSuspect(3)], [true, false, false]);
  troubles.pass(5000, []);
  t.false(troubles.isSuspect(1));
});

test('links that are not up yet, and those of an earlier process, make nobody suspect', (t) => {
  const troubles = new Troubles();
  const links = [[2, 1] as const, [3, 1] as const];
  troubles.pass(100, links, (member) => member === 1);
  troubles.pass(1000, []);
  t.false(troubles.isSuspect(1));
  troubles.pass(100, links);
  t.true(troubles.isSuspect(1));
  troubles.pass(20, [], (member) => member === 1);
  t.false(troubles.isSuspect(1));
});
