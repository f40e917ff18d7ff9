import test from 'ava';
import type { RunReport } from './simulate.js';
import { WorkerPool } from './worker-pool.js';

const SEED = 11;

async function run(seed: number): Promise<RunReport> {
  const pool = new WorkerPool(1);
  try {
    return await pool.runOne({ seed });
  } finally {
    pool.close();
  }
}

test('two processes that simulate the same seed produce identical events', async (t) => {
  const [one, two] = await Promise.all([run(SEED), run(SEED)]);
  t.is(one.hash, two.hash);
  t.deepEqual(one.faults, two.faults);
  t.is(one.operations, two.operations);
  t.regex(one.hash, /^[0-9a-f]{16}$/);
});

test('a run with checkpoints of an atomic database does not depend on earlier runs in its process', async (t) => {
  const pool = new WorkerPool(1);
  t.teardown(() => pool.close());
  const hashes = new Set<string>();
  for (let left = 3; left > 0; left--) hashes.add((await pool.runOne({ seed: 992000209 })).hash);
  t.is(hashes.size, 1);
});
