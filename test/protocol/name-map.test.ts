import { NameMap } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';

test('a name map holds what a Map holds, while it grows and its buckets collide', async (t) => {
  const step = fc.tuple(fc.nat(300), fc.option(fc.nat(), { nil: undefined, freq: 3 }));
  await fc.assert(
    fc.asyncProperty(fc.array(step, { maxLength: 1000, size: 'max' }), async (steps) => {
      const [names, model] = [new NameMap<number>(), new Map<string, number>()];
      for (const [number, value] of steps) {
        const name = number === 0 ? '' : `\xff${number}`;
        if (names.get(name) !== model.get(name) || names.has(name) !== model.has(name)) return false;
        for (const map of [names, model])
          if (value === undefined) map.delete(name);
          else map.set(name, value);
      }
      t.is(names.size, model.size);
      t.deepEqual(names.keys().sort(), [...model.keys()].sort());
      return t.deepEqual(names.values().sort(), [...model.values()].sort());
    }),
    { numRuns: 30 },
  );
});
