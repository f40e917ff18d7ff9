import test from 'ava';
import { simulate } from './simulate.js';

const RUNS = [
  { workload: 'hot-zones', seed: 21 },
  { workload: 'serial-zones', seed: 4 },
  { workload: 'redis-moves-zones', seed: 22 },
];

for (const { workload, seed } of RUNS) {
  test.serial(
    `a cluster over three zones keeps its guarantees: npm run sim -- --workload ${workload} --seed ${seed}`,
    async (t) => {
      t.timeout(300_000);
      t.deepEqual((await simulate({ seed, workload })).broken, []);
    },
  );
}
