import type { Client } from '@memdb/client';
import { CounterSearches, NAMES_KEPT } from '@memdb/clustermanager/parts/cluster/counter-searches.js';
import { realWorld } from '@memdb/clustermanager/parts/platform/world.js';
import test from 'ava';

/** A cluster in which a scan takes five seconds. */
function stage(names: string[]) {
  const cluster = { nowMs: 0, scans: 0, isDown: false, end: Promise.resolve() };
  async function* countersBytes({ prefix }: { prefix: Uint8Array }) {
    cluster.scans++;
    cluster.nowMs += 5000;
    if (cluster.isDown) throw new Error('no quorum');
    const seen = names.filter((name) => name.startsWith(`${Buffer.from(prefix)}`));
    await cluster.end;
    for (const name of seen) yield Buffer.from(name);
  }
  const searches = new CounterSearches({
    ...realWorld(),
    monotonicMs: () => cluster.nowMs,
    wallMs: () => cluster.nowMs,
  });
  const client = { countersBytes } as unknown as Client;
  const find = (prefix: string, isFresh = false) => searches.find(client, prefix, isFresh);
  return { cluster, find };
}

test('refreshing or narrowing a list of counters scans again only on request, or after a long rest', async (t) => {
  const names = ['shop:b', 'shop:a', 'blog:a'];
  const { cluster, find } = stage(names);
  t.deepEqual(await find('shop:'), { names: ['shop:a', 'shop:b'], found: 2, isSearching: false, searchedAtMs: 0 });
  names.push('shop:c');
  cluster.nowMs = 499_000;
  t.deepEqual([(await find('shop:')).found, (await find('shop:b')).names, cluster.scans], [2, ['shop:b'], 1]);
  cluster.nowMs = 500_000;
  t.is((await find('shop:')).found, 3);
  names.push('shop:d');
  t.deepEqual([(await find('shop:', true)).found, cluster.scans], [4, 3]);
});

test('of many counters the lowest are kept, a prefix finds the others, and a failed search says why', async (t) => {
  const names = Array.from({ length: 3 * NAMES_KEPT }, (_, at) => `shop:${99_999 - at}`);
  const { cluster, find } = stage(names);
  t.deepEqual((await find('shop:')).names, names.slice(-NAMES_KEPT).reverse());
  cluster.isDown = true;
  await t.throwsAsync(find('shop:99999'), { message: 'no quorum' });
  cluster.isDown = false;
  t.deepEqual((await find('shop:99999')).names, ['shop:99999']);
});

test('a fresh search finds a counter that a running search has gone by', async (t) => {
  const names: string[] = [];
  const { cluster, find } = stage(names);
  const { promise, resolve } = Promise.withResolvers<void>();
  cluster.end = promise;
  const running = find('shop:');
  names.push('shop:a');
  const fresh = [find('shop:', true), find('shop:', true)];
  resolve();
  await Promise.all([running, ...fresh]);
  t.deepEqual([(await find('shop:')).names, cluster.scans], [['shop:a'], 2]);
});

test('what a fresh search has found stays listed, although an older search covers its prefix too', async (t) => {
  const names: string[] = [];
  const { find } = stage(names);
  await find('shop:a');
  await find('shop:');
  names.push('shop:a');
  for (const isFresh of [true, false, false]) t.deepEqual((await find('shop:a', isFresh)).names, ['shop:a']);
});
