import test from 'ava';
import { SAMPLES_PER_SECOND, Sampler } from '../../src/inspection/sampler.js';

const NO_BOUND = 2 ** 20;

/** The weights of the operations of one second, evenly spread. */
function second(sampler: Sampler, at: number, operations: number, intervalMax = NO_BOUND): number[] {
  return Array.from({ length: operations }, (_, index) => sampler.next(1000 * (at + index / operations), intervalMax));
}

const sum = (weights: readonly number[]): number => weights.reduce((total, weight) => total + weight, 0);
const samplesOf = (weights: readonly number[]): number => weights.filter((weight) => weight !== 0).length;

test('a quiet node samples every operation, also right after a burst', (t) => {
  const sampler = new Sampler(1);
  t.deepEqual(new Set(second(sampler, 0, SAMPLES_PER_SECOND - 1)), new Set([1]));
  second(sampler, 1, 200_000);
  second(sampler, 2, 5);
  t.deepEqual(second(sampler, 4, 5), [1, 1, 1, 1, 1]);
});

test('under load the number of samples is bounded, and their weights estimate the number of operations', (t) => {
  const sampler = new Sampler(2);
  const [burst, steady] = [0, 1].map((at) => second(sampler, at, 200_000));
  t.true(samplesOf(burst) < 5 * SAMPLES_PER_SECOND, `${samplesOf(burst)}`);
  t.true(samplesOf(steady) < 1.25 * SAMPLES_PER_SECOND, `${samplesOf(steady)}`);
  // Three standard deviations of an estimate from 250 samples.
  for (const weights of [burst, steady]) t.true(Math.abs(sum(weights) / 200_000 - 1) < 0.2, `${sum(weights)}`);
});

test('both steps of a loop are sampled alike', (t) => {
  const sampler = new Sampler(3);
  second(sampler, 0, 63_500);
  const weights = second(sampler, 1, 63_500);
  const share = sum(weights.filter((_, index) => index % 2 === 0)) / sum(weights);
  t.true(share > 0.4 && share < 0.6, `${share}`);
});

test('with a longest interval of 1, every operation is sampled at any load', (t) => {
  t.is(samplesOf(second(new Sampler(4), 0, 5000, 1)), 5000);
});
