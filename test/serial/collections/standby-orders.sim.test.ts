import type { Client } from '@memdb/client';
import test from 'ava';
import { clientOn, pass, proposerOf, withClient } from '../../client/support/client-stage.js';
import type { SimCluster } from '../../harness/simulator/world/sim-cluster.js';

const DATABASE = 16;
/** Several requests would have to fill a tree of so many. */
const KEYS = 4000;
/** Small buckets, and a checkpoint after about a thousand writes. */
const OPTIONS = { replayFuelMax: 300_000 };

const orderOf = (at: number): string => `order:${100_000 + at}`;
const ordersOf = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, at) => orderOf(from + at));

async function store(db: Client, names: readonly string[]): Promise<void> {
  for (let at = 0; at < names.length; at += 500)
    await db.database(DATABASE).setMany(names.slice(at, at + 500).map((name) => [name, 'v']));
}

/** All orders, and how many pages have waited for the index. */
async function readAll(db: Client): Promise<{ names: string[]; waits: number }> {
  const range = db.database(DATABASE).range({ prefix: 'order:', values: false, timeoutMs: 20_000 });
  const read = { names: [] as string[], waits: 0 };
  for (let page = await range.nextPage(); page !== undefined; page = await range.nextPage()) {
    read.names.push(...page.rows.map(({ key }) => key));
    read.waits += Number(page.isBuilding);
  }
  return read;
}

const indexBytesAt = (cluster: SimCluster, name: string): number =>
  cluster.ports(name).telemetry.metric('range_index_bytes') ?? 0;

test('the next proposer has the index at once, also after checkpoints and deletions', (t) =>
  withClient(OPTIONS, async (db, cluster) => {
    await store(db, ordersOf(0, KEYS));
    t.true((await readAll(db)).waits > 0);
    await pass(cluster, 1000);
    await store(db, ordersOf(KEYS, KEYS + 1500));
    for (let at = 0; at < 1000; at += 100)
      await Promise.all(ordersOf(at, at + 100).map((name) => db.database(DATABASE).delete(name)));
    await pass(cluster, 3000);
    await store(db, [orderOf(KEYS + 1500)]);
    await pass(cluster, 100);
    cluster.crash(await proposerOf(db, cluster, DATABASE));
    const { names, waits } = await readAll(db);
    t.deepEqual([names.join() === ordersOf(1000, KEYS + 1501).join(), waits], [true, 0]);
  }));

test('a replica that was cut off, or has restarted, catches up with its index', (t) =>
  withClient(OPTIONS, async (db, cluster) => {
    await store(db, ordersOf(0, KEYS));
    await readAll(db);
    await pass(cluster, 1000);
    const proposer = await proposerOf(db, cluster, DATABASE);
    const [cut, restarted] = cluster.names.filter((name) => name !== proposer);
    for (const name of [proposer, restarted]) cluster.world.cut(cut, name);
    await store(db, ordersOf(KEYS, KEYS + 1500));
    await pass(cluster, 3000);
    cluster.world.heal();
    await pass(cluster, 10_000);
    cluster.crash(restarted);
    cluster.start([restarted]);
    await pass(cluster, 10_000);
    for (const name of cluster.names) t.true(indexBytesAt(cluster, name) > 3 * KEYS, name);
    cluster.crash(proposer);
    const { names, waits } = await readAll(db);
    t.deepEqual([names.join() === ordersOf(0, KEYS + 1500).join(), waits], [true, 0]);
  }));

test('a key whose deletion was lost with its round is in the ranges of its proposer again', (t) =>
  withClient(OPTIONS, async (db, cluster) => {
    await store(db, ordersOf(0, KEYS));
    await readAll(db);
    await pass(cluster, 3000);
    const proposer = await proposerOf(db, cluster, DATABASE);
    const others = cluster.names.filter((name) => name !== proposer);
    const lone = await clientOn(cluster, 'lone');
    for (const name of others) for (const machine of [proposer, 'lone']) cluster.world.cut(machine, name);
    cluster.world.cut('client', proposer);
    await t.throwsAsync(lone.database(DATABASE).delete(orderOf(7), { timeoutMs: 2000 }));
    await db.database(DATABASE).set(orderOf(KEYS), 'v', { timeoutMs: 20_000 });
    await lone.close();
    t.true(indexBytesAt(cluster, proposer) > 3 * KEYS);
    for (const name of [...others, 'client']) cluster.world.heal(proposer, name);
    await pass(cluster, 60_000);
    t.is(await proposerOf(db, cluster, DATABASE), proposer);
    await store(db, [orderOf(KEYS + 1)]);
    t.is(await db.database(DATABASE).get(orderOf(7)), 'v');
    const { names, waits } = await readAll(db);
    t.deepEqual([names.join() === ordersOf(0, KEYS + 2).join(), waits], [true, 0]);
  }));

test('a busy proposer fills a tree without further requests', (t) =>
  withClient({ nodes: 1 }, async (db, cluster) => {
    await store(db, ordersOf(0, KEYS));
    let isOver = false;
    const write = async (): Promise<void> => {
      while (!isOver) await db.database(DATABASE).set('busy', 'v');
    };
    const writers = Promise.all([write(), write(), write()]);
    const isBuilding = async () => (await db.database(DATABASE).range({ prefix: 'order:' }).nextPage())?.isBuilding;
    t.true(await isBuilding());
    await pass(cluster, 100);
    t.false(await isBuilding());
    isOver = true;
    await writers;
  }));
