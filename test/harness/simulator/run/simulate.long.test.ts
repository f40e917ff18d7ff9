import test from 'ava';
import { simulate } from './simulate.js';

// One run of each; `kept-seeds.ts` has many.
for (const workload of [
  'default',
  'redis-moves',
  'follow',
  'bursts',
  'duels',
  'half-failures',
  'spreading',
  'atomic-reads',
  'shared-connections-format5',
  'batons',
  'contest',
  'pipelines',
  'smallest-settings',
  'transactions',
  'locks',
]) {
  test(`a simulated cluster keeps all its guarantees under random load and faults: ${workload}`, async (t) => {
    const { broken } = await simulate({ seed: 1, workload });
    t.deepEqual(broken, [], `npm run sim -- --workload ${workload} --seed 1`);
  });
}
