import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect } from '@memdb/client';
import { startCluster } from '@memdb/server/testing';
import { RATINGS_PER_MINUTE, Shop } from './shop.ts';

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

async function takeJobs(): Promise<string[]> {
  const jobs: string[] = [];
  for (let job = await shop.takeJob(); job !== undefined; job = await shop.takeJob()) jobs.push(job);
  return jobs;
}

void test('every vote counts, and a customer can vote only so often', async () => {
  await Promise.all(Array.from({ length: RATINGS_PER_MINUTE }, () => shop.rate('ada', 'tea', 5)));
  await assert.rejects(other.rate('ada', 'tea', 5), /too many ratings; try again in \d+ s/);
  assert.equal(await other.rate('grace', 'tea', 2), 4.5);
});

void test('a checkout takes the whole cart or nothing', async () => {
  await shop.restock('tea', 2, 300);
  await shop.addToCart('grace', 'tea', 2);
  await shop.addToCart('grace', 'pot');
  await assert.rejects(shop.checkOut('grace'), { message: 'pot is sold out' });
  await shop.restock('pot', 1, 1000);
  const order = await shop.checkOut('grace');
  await assert.rejects(shop.checkOut('grace'), { message: 'the cart is empty' });
  assert.deepEqual((await shop.ordersOf('grace')).orders, [{ items: { tea: 2, pot: 1 }, cents: 1600 }]);
  assert.deepEqual(await takeJobs(), [order]);
});

void test('a customer sees and forgets only their own orders, the newest first', async () => {
  await shop.restock('pen', 6, 100);
  for (const [at, customer] of ['ada', 'ada:2', 'ada'].entries()) {
    await shop.addToCart(customer, 'pen', at + 1);
    await shop.checkOut(customer);
  }
  const centsOf = async (customer: string) => (await other.ordersOf(customer)).orders.map(({ cents }) => cents);
  assert.deepEqual(await centsOf('ada'), [300, 100]);
  assert.equal(await shop.forgetOrders('ada', new Date(0)), 0);
  assert.equal(await shop.forgetOrders('ada', new Date(Date.now() + 60_000)), 2);
  assert.deepEqual([await centsOf('ada'), await centsOf('ada:2')], [[], [200]]);
  await takeJobs();
});

void test('1,000 buyers at once get exactly the 300 items, each with one job, although a node dies', async () => {
  const before = await shop.report();
  await shop.restock('cup', 300, 500);
  const buyers = Array.from({ length: 1000 }, (_, at) => ({ name: `buyer ${at}`, at: at % 2 ? shop : other }));
  await Promise.all(buyers.map(({ name, at }) => at.addToCart(name, 'cup')));
  const checkouts = buyers.map(({ name, at }) => at.checkOut(name).catch((error) => error.message));
  await Promise.race(checkouts);
  await cluster.kill(1);
  const orders = (await Promise.all(checkouts)).filter((result) => result !== 'cup is sold out');
  assert.deepEqual((await takeJobs()).sort(), orders.sort());
  const report = { orders: before.orders + 300, cents: before.cents + 150_000 };
  assert.deepEqual(await Promise.all([shop.report(), other.report()]), [report, report]);
});
