import { AnsweredIds, type TrackedId } from '@memdb/client/parts/retry/answered-ids.js';
import test from 'ava';
import * as fc from 'fast-check';

test('the range of answered ids of a client has all answered ids between the last doubtful and the first open one', async (t) => {
  const steps = fc.array(
    fc.record({ kind: fc.constantFrom('track', 'track', 'answer', 'answer', 'fail'), at: fc.nat() }),
  );
  await fc.assert(
    fc.property(steps, (all) => {
      const ids = new AnsweredIds();
      const open: TrackedId[] = [];
      const [answered, failed]: number[][] = [[], []];
      let sequence = 0;
      for (const { kind, at } of all) {
        if (kind === 'track' || open.length === 0) {
          sequence += 1 + (at % 3);
          open.push(ids.track(sequence));
        } else {
          const [id] = open.splice(at % open.length, 1);
          ids.end(id, kind === 'answer');
          (kind === 'answer' ? answered : failed).push(id.sequence);
        }
        const { above = 0, upTo = 0 } = ids.range ?? {};
        const isInRange = (one: number): boolean => one > above && one <= upTo;
        const isDue = (one: number): boolean => one > Math.max(...failed) && one < (open[0]?.sequence ?? Infinity);
        t.deepEqual([...failed, ...open.map((id) => id.sequence)].filter(isInRange), []);
        t.deepEqual(answered.filter(isInRange), answered.filter(isDue));
      }
    }),
    { numRuns: 50 },
  );
});
