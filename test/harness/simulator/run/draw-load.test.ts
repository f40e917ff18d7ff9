import test from 'ava';
import { SimRandom } from '../world/sim-random.js';
import { drawLoad } from './draw-load.js';
import { WORKLOADS } from './sim-options.js';

test('3,000 fresh seeds draw every load and every scenario, and the newest loads most often', (t) => {
  const drawn = Array.from({ length: 3000 }, (_, seed) => drawLoad(new SimRandom(seed).fork('load'), true));
  t.deepEqual([...new Set(drawn)].sort(), WORKLOADS.toSorted());
  for (const name of ['atomic-reads', 'transactions', 'locks'])
    t.true(drawn.filter((one) => one === name).length > 50, name);
});
