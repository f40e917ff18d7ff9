import test from 'ava';
import { ELEMENT, MEMORY_BYTES, names, smallCluster } from '../harness/support/small-cluster.js';

for (const eviction of ['reject', 'lru'] as const) {
  test(`${eviction}: a list fills max_memory and is not evicted, then drains, and gives its memory back`, async (t) => {
    const { run, send, push, pass, seen, pageBytes } = smallCluster(1, { eviction });
    t.regex(await push('queue', 2 * MEMORY_BYTES), /^-OOM /);
    const length = Number((await run('LLEN', 'queue')).slice(1));
    t.true(length * ELEMENT.length > 0.7 * MEMORY_BYTES, `${length} elements`);
    await pass(1000);
    t.regex(await push('queue', 2 * MEMORY_BYTES), /^-OOM /);
    const popped: string[] = [];
    for (let at = 0; at < 20; at++) popped.push(await run('LPOP', 'queue'));
    while (!popped.includes('$-1') && !popped.at(-1)?.startsWith('-'))
      popped.push(...(await send(new Array(100).fill(['LPOP', 'queue']))));
    t.deepEqual([...new Set(popped)], [`$${ELEMENT.length}`, '$-1']);
    t.true(popped.indexOf('$-1') >= length);
    t.true(seen.peakBytes < 1.1 * MEMORY_BYTES, `${seen.peakBytes} bytes`);
    t.is(pageBytes(), 0);
    t.regex(await push('queue', MEMORY_BYTES / 2), /^:/);
  });
}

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
