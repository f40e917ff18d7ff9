import test from 'ava';
import type { RunReport } from './simulate.js';
import { WorkerPool } from './worker-pool.js';

const SEEDS = [11, 12, 13];

async function run(seed: number): Promise<RunReport> {
  const pool = new WorkerPool(1);
  try {
    return await pool.runOne({ seed });
  } finally {
    pool.close();
  }
}

test('two processes that simulate the same seed produce identical events', async (t) => {
  for (const seed of SEEDS) {
    const [one, two] = await Promise.all([run(seed), run(seed)]);
    t.is(one.hash, two.hash);
    t.deepEqual(one.faults, two.faults);
    t.is(one.operations, two.operations);
    t.regex(one.hash, /^[0-9a-f]{16}$/);
  }
});
