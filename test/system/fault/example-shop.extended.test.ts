import { type Client, connect, keyOf } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { Shop } from '../../../examples/shop/shop.js';
import { runMemDb, temporaryDirectory } from '../e2e/memdb-process.js';
import { deadlineMs, hold, within } from './events.js';
import { can } from './machine.js';
import { RealCluster } from './real-cluster.js';
import { TestNetwork } from './test-network.js';

const NODES = [0, 1, 2];
const [CUSTOMERS, CENTS, STOCK] = [4, 300, 1_000_000];
const [BUYERS, ITEMS] = [1000, 300];
/** Longer than a call may take by default. */
const AWAY_MS = 3000;
const PAUSES_MS = [50, 200, 500, 1500];
/** The faults begin again until so much time has passed. */
const RUN_MS = 60_000 * Number(process.env.SHOP_MINUTES ?? 0);
const BURSTS = Number(process.env.SHOP_BURSTS ?? 3);

/** Two clients of an application, with the default options. */
async function openShops(t: ExecutionContext, cluster: RealCluster): Promise<Client[]> {
  const environment = { MEMDB_URL: cluster.url('admin'), MEMDB_AUTH_KEYS_FILE: cluster.keysFile };
  const words = ['app', 'create', 'shop', '--memory', '64MiB', '--timeout', '60s', '--json'];
  const { stdout } = await runMemDb(t, words, { directory: temporaryDirectory(t), environment });
  const clients = await Promise.all([1, 2].map(() => connect(JSON.parse(`${stdout}`).clientUrl)));
  t.teardown(() => Promise.all(clients.map((db) => db.close())));
  return clients;
}

async function takeJobs(shop: Shop): Promise<string[]> {
  const jobs: string[] = [];
  for (let job = await shop.takeJob(); job !== undefined; job = await shop.takeJob()) jobs.push(job);
  return jobs;
}

/** Waits until each node answers the others, so that the next fault is the only one. */
async function untilWhole(t: ExecutionContext, cluster: RealCluster): Promise<void> {
  const options = { directory: temporaryDirectory(t), environment: { MEMDB_URL: cluster.url('admin') } };
  for (const endMs = performance.now() + deadlineMs; (await runMemDb(t, ['status', '--check'], options)).code !== 0;)
    if (performance.now() > endMs) throw new Error('the cluster does not recover');
}

test.serial(
  'the example shop sees no error while each node in turn is paused, killed, frozen and cut off',
  async (t) => {
    if (!can(t, 'namespaces')) return;
    t.timeout(RUN_MS + 10 * deadlineMs);
    const network = new TestNetwork(t, NODES.length);
    const place = (node: number): object => ({ host: network.addressOf(node), through: network.through(node) });
    const cluster = await RealCluster.start(t, { nodes: NODES.length, hasApplications: true, place });
    const clients = await openShops(t, cluster);
    const shops = clients.map((db) => new Shop(db));
    await shops[0].restock('tea', STOCK, CENTS);

    const [orders, jobs, errors] = [[], [], []] as string[][];
    const longestMs: Record<string, number> = {};
    let [phase, visits, isOver] = ['none', 0, false];
    const timed = async <Result>(name: string, call: Promise<Result>): Promise<Result | undefined> => {
      const beganMs = performance.now();
      const result = await call.catch((error) => void errors.push(`${name} during ${phase}: ${error.message}`));
      longestMs[phase] = Math.max(longestMs[phase] ?? 0, Math.round(performance.now() - beganMs));
      return result;
    };
    const visit = async (shop: Shop): Promise<void> => {
      const customer = `customer ${visits++}`;
      await timed('addToCart', shop.addToCart(customer, 'tea'));
      orders.push(`${await timed('checkOut', shop.checkOut(customer))}`);
      jobs.push(`${await timed('takeJob', shop.takeJob())}`);
      await timed('rate', shop.rate(customer, 'tea', 5));
      await timed('ordersOf', shop.ordersOf(customer));
    };
    const repeat = async (pauseMs: number, work: () => Promise<unknown>): Promise<void> => {
      for (; !isOver; await hold(pauseMs)) await work();
    };
    const load = Promise.all([
      ...Array.from({ length: CUSTOMERS }, (_, at) => repeat(100, () => visit(shops[at % 2]))),
      repeat(1000, () => timed('report', shops[0].report())),
    ]);
    const moreOrders = (goal = orders.length + 20): Promise<void> =>
      within(
        deadlineMs,
        () => orders.length >= goal,
        () => 'more orders',
      );
    const stayAway = (): Promise<unknown> => Promise.all([hold(AWAY_MS), moreOrders()]);
    const freeze = async (node: number, wait: () => Promise<unknown>): Promise<void> => {
      cluster.node(node).program.signal('SIGSTOP');
      await wait().finally(() => cluster.node(node).program.signal('SIGCONT'));
    };
    const faults: Record<string, (node: number) => Promise<void>> = {
      pause: async (node) => {
        for (const pauseMs of PAUSES_MS) {
          await freeze(node, () => hold(pauseMs));
          await moreOrders();
        }
      },
      kill: async (node) => {
        await cluster.node(node).kill();
        await stayAway();
        await cluster.node(node).start();
      },
      freeze: (node) => freeze(node, stayAway),
      cut: async (node) => {
        network.isolate(node);
        await stayAway();
        t.true(network.hits('cut', node) > 0);
        for (const each of NODES) network.heal(each);
      },
    };
    try {
      await moreOrders();
      const endMs = performance.now() + RUN_MS;
      do
        for (const [name, fault] of Object.entries(faults))
          for (const node of NODES) {
            phase = `${name} ${node + 1}`;
            await fault(node);
            await untilWhole(t, cluster);
            await moreOrders();
          }
      while (performance.now() < endMs);
    } finally {
      isOver = true;
      await load;
    }

    t.log(`${orders.length} orders; the longest call in ms: ${JSON.stringify(longestMs)}`);
    t.deepEqual(errors, []);
    t.deepEqual(jobs.sort(), orders.sort());
    t.deepEqual(await shops[1].report(), { orders: visits, cents: visits * CENTS });
    t.is(await clients[0].atomic().get(keyOf('stock', 'tea')), `${STOCK - visits}`);
    t.deepEqual(await clients[0].json().get(keyOf('rating', 'tea')), { votes: visits, stars: 5 * visits });
  },
);

test.serial('no buyer of a burst times out while each node in turn is killed', async (t) => {
  t.timeout((2 + BURSTS) * deadlineMs);
  const cluster = await RealCluster.start(t, { nodes: NODES.length, hasApplications: true });
  const shops = (await openShops(t, cluster)).map((db) => new Shop(db));
  const lengthsMs: number[] = [];
  for (let burst = 0; burst < BURSTS; burst++) {
    const [node, item] = [cluster.node(burst % NODES.length), `item ${burst}`];
    const buyers = Array.from({ length: BUYERS }, (_, at) => ({ name: `buyer ${at} of ${item}`, shop: shops[at % 2] }));
    await shops[0].restock(item, ITEMS, CENTS);
    await Promise.all(buyers.map(({ name, shop }) => shop.addToCart(name, item)));
    const beganMs = performance.now();
    const checkouts = buyers.map(({ name, shop }) => shop.checkOut(name).catch((error) => error.message));
    await Promise.race(checkouts);
    await node.kill();
    const orders = (await Promise.all(checkouts)).filter((result) => result !== `${item} is sold out`);
    lengthsMs.push(Math.round(performance.now() - beganMs));
    t.deepEqual([...new Set(orders.filter((result) => !result.startsWith('order')))], [], `burst ${burst}`);
    t.is(orders.length, ITEMS);
    await node.start();
    t.deepEqual((await takeJobs(shops[0])).sort(), orders.sort());
    await untilWhole(t, cluster);
  }
  t.log(`the bursts took ${lengthsMs.join(', ')} ms`);
});
