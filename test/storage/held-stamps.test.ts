import test from 'ava';
import * as fc from 'fast-check';
import { HeldStamps } from '../../src/storage/index/held-stamps.js';

test('a replica is never wrong about a stamp that it has held or has not, though it may be unsure', async (t) => {
  const stamp = fc.tuple(fc.nat(3), fc.integer({ min: 1, max: 3 }), fc.nat(2));
  const seen = new Set<string>();
  await fc.assert(
    fc.property(fc.array(stamp), stamp, (noted, asked) => {
      const stamps = new HeldStamps();
      const named = ([lap, slot, node]: number[]) => [lap * 32_749 + slot, node] as const;
      for (const one of noted) stamps.note(...named(one));
      const history = stamps.historyOf(...named(asked));
      seen.add(history);
      return history !== (noted.some((one) => `${one}` === `${asked}`) ? 'never' : 'held');
    }),
    { numRuns: 500 },
  );
  t.is(seen.size, 3);
});

test('a replica is unsure of the stamps from before its restart, and of its own that it has withdrawn', (t) => {
  const stamps = new HeldStamps();
  stamps.forgottenUpTo = 10;
  stamps.note(12, 1);
  stamps.disown(12, 1);
  t.deepEqual(
    [10, 11, 12].map((counter) => stamps.historyOf(counter, 1)),
    ['unsure', 'never', 'unsure'],
  );
});
