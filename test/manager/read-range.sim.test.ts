import type { RangeOptions } from '@memdb/client';
import type { DataContext } from '@memdb/clustermanager/parts/data/data-context.js';
import { type RangeCaller, readRange } from '@memdb/clustermanager/parts/data/read-range.js';
import test from 'ava';
import { clientOn, withClient } from '../client/support/client-stage.js';

/** Reads a page as a manager does that has this client, in a cluster with the application `shop`. */
function readWith(client: object, options: RangeOptions): ReturnType<typeof readRange> {
  const context = {
    world: { monotonicMs: () => 0 },
    budget: { reserve: () => {} },
    keyLinks: { key: () => ({}), linkOf: () => ({ client }) },
    watcher: { nodes: [{ status: { applications: { revision: 1, all: [{ name: 'shop' }] } } }] },
  };
  return readRange(context as unknown as DataContext, { principal: { clientKeyId: 'k' } } as RangeCaller, options);
}

test('the manager joins small pages, and leaves a large row to its next one', async (t) => {
  const sizes = [1000, 200_000, 3_500_000];
  const range = {
    cursor: '0',
    async nextPage() {
      const value = new Uint8Array(sizes[Number(this.cursor)]);
      this.cursor = `${Number(this.cursor) + 1}`;
      return { rows: [{ key: Uint8Array.of(1), value }] };
    },
  };
  const page = async () => {
    const { rows, cursor = '' } = await readWith({ rangeBytes: () => range }, {});
    range.cursor = cursor;
    return rows.map(({ value }) => value?.length);
  };
  t.deepEqual([await page(), await page()], [[1000, 200_000], [3_500_000]]);
});

test("the manager goes on from the cursor of an application's own client", (t) =>
  withClient({}, async (db, cluster) => {
    const shop = await clientOn(cluster, 'shop', { keyPrefix: 'shop:' });
    await shop.setMany(['order:1', 'order:2'].map((key) => [key, 'v']));
    const first = shop.range({ prefix: 'order:', limit: 1 });
    await Array.fromAsync(first);
    const { rows } = await readWith(db, { prefix: 'shop:order:', cursor: first.cursor });
    t.deepEqual(
      rows.map(({ key }) => Buffer.from(key).toString()),
      ['shop:order:2'],
    );
    await t.throwsAsync(readWith(db, { prefix: 'blog:order:', cursor: first.cursor }), { code: 'bad-request' });
  }));
