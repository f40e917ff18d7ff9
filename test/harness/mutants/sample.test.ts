import test from 'ava';
import { MUTANTS } from './mutants.js';
import { sampleOf } from './sample.js';

test('a sample of mutants stays the same for a release, and differs in the next', (t) => {
  const sample = sampleOf(MUTANTS, 25, '1.0.0');
  t.is(sample.length, 25);
  t.deepEqual(sampleOf(MUTANTS.toReversed(), 25, '1.0.0').toReversed(), sample);
  t.notDeepEqual(sampleOf(MUTANTS, 25, '1.1.0'), sample);
});
