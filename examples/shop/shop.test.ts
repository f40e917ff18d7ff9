import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect } from '@memdb/client';
import { startCluster } from '@memdb/server/testing';
import { ORDERS_PER_MINUTE, Shop } from './shop.js';

const cluster = await startCluster({ nodes: 3 });
const { clientUrl } = await cluster.createApp('shop', { memory: '16MiB' });
const clients = await Promise.all(
  [1, 2].map(() => connect(clientUrl, { timeoutMs: 30_000, connectTimeoutMs: 30_000 })),
);
const [shop, other] = clients.map((db) => new Shop(db));

after(async () => {
  await Promise.all(clients.map((db) => db.close()));
  await cluster.stop();
});

void test('a customer can order only so often', async () => {
  await shop.restock('tea', 100, 300);
  for (let count = 0; count < ORDERS_PER_MINUTE; count++) await shop.order('ada', 'tea');
  await assert.rejects(other.order('ada', 'tea'), /too many orders; try again in \d+ s/);
  await other.order('grace', 'tea');
});

void test('a customer sees only their own orders, the newest first', async () => {
  for (const item of ['pen', 'ink']) {
    await shop.restock(item, 1, 100);
    await shop.order('ada:2', item);
  }
  const { orders } = await other.ordersOf('ada:2');
  assert.deepEqual(
    orders.map(({ item }) => item),
    ['ink', 'pen'],
  );
  assert.equal((await other.ordersOf('ada')).orders.length, ORDERS_PER_MINUTE);
});

void test('each item is sold once, although a node dies amid the orders', async () => {
  const before = await shop.report();
  await shop.restock('cup', 20, 500);
  const orders = Array.from({ length: 30 }, (_, at) =>
    (at % 2 ? shop : other).order(`customer ${at}`, 'cup').catch((error) => error.message),
  );
  await Promise.race(orders);
  await cluster.kill(1);
  const refusals = (await Promise.all(orders)).filter((result) => typeof result === 'string');
  assert.deepEqual(refusals, Array(10).fill('cup is sold out'));
  const report = { orders: before.orders + 20, cents: before.cents + 10_000 };
  assert.deepEqual(await Promise.all([shop.report(), other.report()]), [report, report]);
});
