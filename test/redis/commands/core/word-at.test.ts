import test from 'ava';
import { wordAt } from '../../../../src/redis/commands/core/word-at.js';
import { SimRandom } from '../../../harness/simulator/world/sim-random.js';

test('a short word is never taken for another, whatever its length and its zero bytes', (t) => {
  const random = new SimRandom(1);
  const wrong: string[] = [];
  for (let left = 100_000; left > 0; left--) {
    const bytes = Buffer.from(Array.from({ length: 1 + random.below(15) }, () => random.pick([0, 0, 0, 1, 2, 255])));
    if (wordAt(bytes, 1, bytes.length) !== bytes.toString('latin1', 1)) wrong.push(bytes.toString('hex', 1));
  }
  t.deepEqual(wrong, []);
});
