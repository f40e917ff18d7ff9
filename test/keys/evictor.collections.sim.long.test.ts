import test from 'ava';
import { checkFillAndDrain, MEMORY_BYTES, names, smallCluster } from '../harness/support/small-cluster.js';

test('reject: a list fills max_memory and is not evicted, then drains, and gives its memory back', (t) =>
  checkFillAndDrain(t, 'reject'));

test('allkeys-lru: of a few large collections, only as many are evicted as the memory needs', async (t) => {
  const { push, present } = smallCluster(5, { eviction: 'allkeys-lru' });
  const keys = names('list', 16);
  const counts: number[] = [];
  for (const key of keys) {
    t.regex(await push(key, MEMORY_BYTES / 8), /^:/);
    counts.push(await present(keys));
  }
  t.true(Math.min(...counts.slice(6)) >= 5, `${counts}`);
});
