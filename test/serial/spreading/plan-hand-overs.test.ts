import test from 'ava';
import { type Placed, planHandOvers } from '../../../src/serial/spreading/plan-hand-overs.js';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';

function placed(counts: readonly number[], heirs = counts.map((_, at) => at + 1)): Placed[] {
  const proposers = counts.flatMap((count, at) => new Array(count).fill(at + 1));
  return proposers.map((proposer, at) => ({ database: 16 + at, proposer, heirs }));
}

function after(databases: readonly Placed[], moves = planHandOvers(databases)): Placed[] {
  return databases.map((one) => ({
    ...one,
    proposer: moves.find(({ database }) => database === one.database)?.to ?? one.proposer,
  }));
}

const countsOf = (databases: readonly Placed[], members = [1, 2, 3]) =>
  members.map((member) => databases.filter(({ proposer }) => proposer === member).length);

test('a plan evens out 14, 4 and 0 databases with the fewest hand-overs, the first of the list first', (t) => {
  const plan = planHandOvers(placed([14, 4, 0]));
  t.deepEqual(countsOf(after(placed([14, 4, 0]))), [6, 6, 6]);
  t.deepEqual(
    plan.map(({ database }) => database),
    [16, 17, 18, 19, 20, 21, 22, 23],
  );
});

test('no database is handed over for a difference of one, or to a node that is no heir', (t) => {
  t.deepEqual(planHandOvers(placed([2, 1, 1])), []);
  t.deepEqual(planHandOvers(placed([1, 0, 0])), []);
  t.deepEqual(countsOf(after(placed([6, 0, 0], [1, 2]))), [3, 3, 0]);
});

test('two proposers that carry out their parts of a plan one after the other do not overfill an heir', (t) => {
  const first = placed([9, 9, 0]);
  const second = after(
    first,
    planHandOvers(first).filter(({ from }) => from === 1),
  );
  t.deepEqual(countsOf(second), [6, 9, 3]);
  t.true(planHandOvers(second).every(({ from, to }) => from === 2 && to === 3));
  t.deepEqual(countsOf(after(second)), [6, 6, 6]);
});

test('plans come to rest for any replica sets, and no proposer then has two more than a replica', (t) => {
  const random = new SimRandom(1);
  const members = [1, 2, 3, 4, 5, 6, 7];
  for (let round = 0; round < 200; round++) {
    let databases = Array.from({ length: 1 + random.below(40) }, (_, at): Placed => {
      const heirs = [...new Set([1, 2, 3].map(() => random.pick(members)))];
      return { database: 16 + at, proposer: Math.min(...heirs), heirs };
    });
    for (let plans = 0; plans < 4; plans++) databases = after(databases);
    const counts = countsOf(databases, members);
    t.true(databases.every(({ proposer, heirs }) => heirs.every((one) => counts[proposer - 1] <= counts[one - 1] + 1)));
  }
});
