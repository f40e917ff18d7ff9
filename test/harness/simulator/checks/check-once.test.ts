import { Consistency } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { SimWorld } from '../world/sim-world.js';
import { BrokenPromises } from './broken-promise.js';
import { checkOnce } from './check-once.js';
import { checkRegister, type RegisterOperation } from './check-register.js';
import { checkRegular } from './check-regular.js';
import { contentOf, History } from './history.js';

const WORLD = new SimWorld(1);

type Call = readonly [kind: 'set' | 'get', value: string | undefined, begun: number, answered: number];

function isAccepted(calls: readonly Call[]): boolean {
  const history = new History();
  for (const [id, [kind, value, begun, answered]] of calls.entries()) {
    const call = { key: 'key', begun, answered, begunMs: 0, answeredMs: 0, stamp: undefined };
    if (kind === 'get') history.reads.push({ ...call, quorum: true, content: contentOf(value) });
    else history.writes.push({ ...call, id, value, level: Consistency.quorum, ttlMs: 0, outcome: 'acknowledged' });
  }
  const broken = new BrokenPromises(WORLD);
  checkRegular(history, { soonMs: 0, evicts: false }, broken);
  checkOnce(history, false, broken);
  return broken.count === 0;
}

function isLinearizable(calls: readonly Call[]): boolean {
  const operations = calls.map(
    ([kind, value, begun, answered]): RegisterOperation =>
      kind === 'get'
        ? { input: { kind }, output: { kind: 'value', value }, begun, answered }
        : { input: { kind, value }, output: { kind: 'done' }, begun, answered },
  );
  return checkRegister(operations) === 'linearizable';
}

for (const value of ['x', undefined]) {
  test(`the check of plain keys finds ${value === undefined ? 'a deletion' : 'a value'} that takes effect twice`, (t) => {
    const once: Call[] = [
      ['set', 'old', 1, 2],
      ['set', value, 3, 20],
      ['get', value, 4, 5],
      ['set', 'y', 6, 7],
    ];
    t.true(isAccepted([...once, ['get', 'y', 21, 22]]));
    t.false(isAccepted([...once, ['get', value, 21, 22]]));
  });
}

test('the check of plain keys agrees with a search on histories of values, and refuses no right one with deletions', async (t) => {
  const call = fc.tuple(fc.boolean(), fc.nat(3), fc.nat(12), fc.nat(8));
  const verdicts = new Set<boolean>();
  await fc.assert(
    fc.property(fc.array(call, { minLength: 3, maxLength: 8 }), fc.boolean(), (drawn, deletes) => {
      const sets = drawn.filter(([isSet]) => isSet).length;
      let written = 0;
      const calls = drawn.map(([isSet, which, begun, length], at): Call => {
        const value = deletes && which === 0 ? undefined : `${isSet ? written++ : which % (sets || 1)}`;
        return [isSet ? 'set' : 'get', value, 100 * begun + at + 1, 100 * (begun + length) + at + 50];
      });
      const [accepted, linearizable] = [isAccepted(calls), isLinearizable(calls)];
      verdicts.add(accepted);
      return deletes ? accepted || !linearizable : accepted === linearizable;
    }),
    { numRuns: 3000 },
  );
  t.is(verdicts.size, 2);
});
