import test from 'ava';
import { checkFillAndDrain, ELEMENT, MEMORY_BYTES, names, smallCluster } from '../harness/support/small-cluster.js';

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

test('allkeys-lru: an atomic database is never evicted; when it fills the memory, pushes fail and pops pass', async (t) => {
  const { run, send, push, pass, present } = smallCluster(4, { eviction: 'allkeys-lru' });
  await send([
    ['SELECT', '17'],
    ['SET', 'idle', 'v', 'EX', '1000'],
    ['SELECT', '0'],
  ]);
  t.regex(await push('cached', MEMORY_BYTES / 2), /^:/);
  await run('SELECT', '16');
  t.regex(await push('queue', 2 * MEMORY_BYTES), /^-OOM /);
  await pass(1000);
  t.regex(await push('queue', 2 * MEMORY_BYTES), /^-OOM /);
  const length = Number((await run('LLEN', 'queue')).slice(1));
  t.true(length * ELEMENT.length > 0.7 * MEMORY_BYTES, `${length} elements`);
  const pops = [
    ['LPOP', 'queue'],
    ['BLPOP', 'queue', '0'],
    ['LMOVE', 'queue', 'active', 'LEFT', 'LEFT'],
    ['DEL', 'active'],
  ];
  t.deepEqual(await send(pops), [`$${ELEMENT.length}`, '*2', `$${ELEMENT.length}`, ':1']);
  t.is(await run('LLEN', 'queue'), `:${length - 3}`);
  await run('SELECT', '17');
  t.is(await present(['idle']), 1);
  await run('SELECT', '0');
  t.is(await present(['cached']), 0);
});
