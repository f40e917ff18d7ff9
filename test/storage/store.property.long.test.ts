import test from 'ava';
import { StorageMix } from '../harness/support/storage-mix.js';

/** `MEMDB_MIX_SEEDS` for more runs, `MEMDB_MIX_SEED` for one. */
const SEEDS = Number(process.env.MEMDB_MIX_SEEDS ?? 8);
const FIRST_SEED = Number(process.env.MEMDB_MIX_SEED ?? 1);
const STEPS = 600;

test('after any mix of operations and restarts the store holds exactly what was logged', (t) => {
  const done = new Map<string, number>();
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const mix = new StorageMix(seed);
    try {
      for (let step = 0; step < STEPS; step++) mix.step();
      mix.end();
    } catch (error) {
      if (SEEDS === 1) t.log(mix.trace.join('\n'));
      const repeat = `MEMDB_MIX_SEED=${seed} MEMDB_MIX_SEEDS=1 npx ava dist/test/storage/store.property.long.test.js`;
      throw new Error(`seed ${seed}; to repeat: ${repeat}`, { cause: error });
    }
    for (const [what, count] of mix.done) done.set(what, (done.get(what) ?? 0) + count);
  }
  for (const what of ['restart', 'purge', 'drop', 'evict', 'receive', 'serial', 'count', 'snapshot', 'cut-start']) {
    t.true((done.get(what) ?? 0) >= SEEDS, `${what}: only ${done.get(what)}`);
  }
});
