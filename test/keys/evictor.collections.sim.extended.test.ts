import test from 'ava';
import { checkFillAndDrain, ELEMENT, MEMORY_BYTES, names, smallCluster } from '../harness/support/small-cluster.js';

test('lru: a list fills max_memory and is not evicted, then drains, and gives its memory back', (t) =>
  checkFillAndDrain(t, 'lru'));

test('DEL, SET, expiry and FLUSHALL free the pages of a collection for other writes', async (t) => {
  const { run, push, pass, pageBytes } = smallCluster(2, {});
  for (const removal of [['DEL', 'list'], ['PEXPIRE', 'list', '50'], ['FLUSHALL'], ['SET', 'list', 'short']]) {
    t.regex(await push('list', 0.75 * MEMORY_BYTES), /^:/, removal[0]);
    t.true(pageBytes() > 0.75 * MEMORY_BYTES);
    t.regex(await run(...removal), /^(:1|\+OK)$/);
    await pass(500);
    t.is(pageBytes(), 0, removal[0]);
  }
});

test('lru: strings are evicted beside a collection, and an expired collection goes before them', async (t) => {
  const { run, send, push, pass, present } = smallCluster(4, { eviction: 'lru' });
  await push('list', MEMORY_BYTES / 2);
  const flood = async (keys: string[]): Promise<void> => {
    const replies = new Set<string>();
    for (let at = 0; at < keys.length; at += 20)
      for (const reply of await send(keys.slice(at, at + 20).map((key) => ['SET', key, ELEMENT]))) replies.add(reply);
    t.deepEqual([...replies], ['+OK']);
  };
  const [old, fresh] = [names('old', 1000), names('fresh', 800)];
  await flood(old);
  await pass(500);
  const kept = await present(old);
  t.true(kept > 300 && kept < 1000, `${kept} strings`);
  t.is(await run('PEXPIRE', 'list', '1'), ':1');
  await pass(50);
  await flood(fresh);
  t.true((await present([...old, ...fresh])) > 0.95 * (kept + fresh.length));
});

test('allkeys-lru: collections far beyond max_memory are written, and those that are read stay', async (t) => {
  const { run, send, push, present, seen } = smallCluster(4, { eviction: 'allkeys-lru' });
  await push('read', 40_000);
  const keys = names('hash', 700);
  const fields = names('field', 50).flatMap((field) => [field, 'v'.repeat(200)]);
  const replies = new Set<string>();
  for (let at = 0; at < keys.length; at += 10) {
    for (const reply of await send(keys.slice(at, at + 10).map((key) => ['HSET', key, ...fields]))) replies.add(reply);
    replies.add(await run('LLEN', 'read'));
  }
  t.deepEqual([...replies], [':50', ':20']);
  t.true((await present(keys)) > 180);
  t.true((await present(keys.slice(0, 200))) < 10);
  t.true(seen.peakBytes < 1.1 * MEMORY_BYTES, `${seen.peakBytes} bytes`);
});
