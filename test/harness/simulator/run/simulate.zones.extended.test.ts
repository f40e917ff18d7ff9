import test from 'ava';
import { simulate } from './simulate.js';

/** A hot plain key, serial keys at unequal distances, and a run that is slow while partitions move. */
const RUNS = [
  { workload: 'zones', seed: 21 },
  { workload: 'serial-zones', seed: 4 },
  { workload: 'serial-zones', seed: 22 },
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
