import test from 'ava';
import fc from 'fast-check';
import { Recency } from '../../src/collections/recency.js';

test('the table of recent uses holds what a Map would, while it grows and shrinks', (t) => {
  const changes = fc.array(fc.tuple(fc.integer({ min: 1, max: 300 }), fc.nat(3)), { maxLength: 600, size: 'max' });
  const property = fc.property(changes, fc.constantFrom(0, 2 ** 40), (all, offset) => {
    const [recency, model] = [new Recency(false), new Map<number, number>()];
    for (const [ms, [number, dice]] of all.entries()) {
      recency.set(offset + number, ms);
      model.set(offset + number, ms);
      if (dice === 0 && model.delete(offset + number)) recency.delete(offset + number);
    }
    for (let position = recency.drawOld(); position !== 0; position = recency.drawOld()) {
      if (model.size <= 16 && model.get(position) !== Math.min(...model.values())) return false;
      if (recency.usedMs(position) !== model.get(position) || !model.delete(position)) return false;
      recency.delete(position);
    }
    return model.size === 0;
  });
  t.notThrows(() => fc.assert(property, { numRuns: 30 }));
});
