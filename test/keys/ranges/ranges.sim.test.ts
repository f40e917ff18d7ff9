import type { Client, RangeOptions } from '@memdb/client';
import { cursorOfWholeNames } from '@memdb/client/tools';
import test from 'ava';
import type { Ranges } from '../../../src/keys/ranges/ranges.js';
import { clientAt, clientOn, failureOf, pass, withClient } from '../../client/support/client-stage.js';
import type { SimCluster } from '../../harness/simulator/world/sim-cluster.js';

const named = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${10_000 + at}`);
const fill = (db: Client, names: readonly string[]) => db.setMany(names.map((key) => [key, 'v']));
const keysOf = async (db: Client, options?: RangeOptions): Promise<string[]> =>
  (await Array.fromAsync(db.range(options))).map(({ key }) => key);

/** How much a range adds to the listings and to the single reads of all nodes. */
async function costOf(cluster: SimCluster, range: () => Promise<unknown>): Promise<number[]> {
  const totals = (): number[] =>
    ['range_listings_total', 'range_reads_total'].map((metric) =>
      cluster.names.reduce((sum, name) => sum + (cluster.ports(name).telemetry.metric(metric) ?? 0), 0),
    );
  const before = totals();
  await range();
  return totals().map((total, at) => total - before[at]);
}

const treesOf = (cluster: SimCluster, name: string): string[] | undefined =>
  cluster
    .node(name)
    .store?.orderedNames.all.flatMap(({ scopes }) => scopes.trees.map(({ scope, size }) => `${scope} ${size}`));

test('a page takes one listing from each of a majority, for plain and serial keys', (t) =>
  withClient({}, async (db, cluster) => {
    await fill(db, [...named('order:', 50), ...named('user:', 500)]);
    await Promise.all(named('cart:', 50).map((key) => db.json().update(key, () => 1)));
    t.deepEqual(treesOf(cluster, 'n1'), []);
    for (const prefix of ['order:', 'cart:']) await keysOf(db, { prefix });
    await pass(cluster, 100);
    for (const name of cluster.names) t.deepEqual(treesOf(cluster, name), ['order: 50', 'cart: 50']);
    t.deepEqual(await costOf(cluster, () => keysOf(db, { prefix: 'order:', limit: 10 })), [2, 0]);
    // Only all three replicas can show that the first round of a key is decided.
    t.deepEqual(await costOf(cluster, () => keysOf(db, { prefix: 'cart:', limit: 10 })), [3, 0]);
  }));

test('a page of new serial keys waits for a replica that is only slow, and takes no rounds', (t) =>
  withClient({}, async (db, cluster) => {
    const carts = named('cart:', 200);
    await Promise.all(carts.map((key) => db.json().update(key, () => 1)));
    await keysOf(db, { prefix: 'cart:' });
    const { world, names } = cluster;
    for (const name of names) for (const other of names) if (name !== other) world.network.link(name, other).clog(100);
    const [, reads] = await costOf(cluster, async () => t.deepEqual(await keysOf(db, { prefix: 'cart:' }), carts));
    t.is(reads, 0);
  }));

for (const slow of ['n1', 'n2', 'n3'])
  test(`a page of new serial keys waits for a slow sync of ${slow}, and not for one that hangs`, (t) =>
    withClient({}, async (db, cluster) => {
      const { world } = cluster;
      const { behaviour } = world.disk(slow);
      const pages = () => Promise.all(cluster.names.map(() => keysOf(db, { prefix: 'cart:' })));
      await pages();
      await pass(cluster, 100);
      await Promise.all(named('cart:', 10).map((key) => db.json().update(key, () => 1)));
      // A listing waits until its records are durable.
      const writes = [db.set('cart:a', 'v')];
      behaviour.syncMsMin = behaviour.syncMsMax = 100;
      await pass(cluster, 20);
      t.is((await costOf(cluster, pages))[1], 0);
      behaviour.isHung = true;
      writes.push(db.set('cart:b', 'v'));
      await pass(cluster, 20);
      const beganAtMs = world.nowMs;
      await pages();
      t.true(world.nowMs - beganAtMs < 500, `${world.nowMs - beganAtMs}`);
      behaviour.isHung = false;
      await Promise.all(writes);
    }));

test('many pages of new serial keys advance with a node dead, although their rounds outlast the timeout', (t) =>
  withClient({}, async (db, cluster) => {
    const scopes = Array.from({ length: 8 }, (_, at) => `cart:${at}:`);
    for (const prefix of scopes) await Promise.all(named(prefix, 500).map((key) => db.json().update(key, () => 1)));
    await keysOf(db, { prefix: 'cart:', limit: 1 });
    cluster.crash('n3');
    await pass(cluster, 1000);
    cluster.world.network.link('n1', 'n2').clog(300);
    cluster.world.network.link('n2', 'n1').clog(300);
    const found = await Promise.all(scopes.map((prefix) => keysOf(db, { prefix })));
    t.deepEqual(
      found,
      scopes.map((prefix) => named(prefix, 500)),
    );
  }));

test('the head of a queue costs what a fresh one does, although a dead node keeps its tombstones', (t) =>
  withClient({}, async (db, cluster) => {
    const jobs = named('job:', 2510);
    const head = () => keysOf(db, { prefix: 'job:', limit: 10 });
    await fill(db, jobs);
    cluster.crash('n3');
    await pass(cluster, 100);
    await Promise.all(jobs.splice(0, 2500).map((key) => db.delete(key)));
    t.deepEqual(await head(), jobs);
    await pass(cluster, 100);
    t.is(cluster.ports('n1').telemetry.metric('tombstones'), 2500);
    t.deepEqual([treesOf(cluster, 'n1'), await costOf(cluster, head)], [['job: 10'], [2, 0]]);
    await db.set('job:10007', 'again');
    t.deepEqual(await head(), ['job:10007', ...jobs.slice(0, 9)]);
    cluster.start(['n3']);
    cluster.crash('n1');
    await pass(cluster, 3000);
    t.deepEqual(await head(), ['job:10007', ...jobs.slice(0, 9)]);
  }));

for (const fault of ['crash', 'pause'] as const)
  test(`no page waits a second for a replica after its ${fault}`, (t) =>
    withClient({}, async (db, cluster) => {
      const { world } = cluster;
      const names = named('k:', 20);
      await fill(db, names);
      await keysOf(db);
      world[fault]('n2');
      const waits = await Promise.all(
        names.map(async (_, at) => {
          await pass(cluster, 50 * at);
          const beganAtMs = world.nowMs;
          t.deepEqual(await keysOf(db), names);
          return world.nowMs - beganAtMs;
        }),
      );
      t.true(Math.max(...waits) < 1000, `${waits}`);
    }));

test('a range fails without a majority, and goes on once the nodes are back and have built their index', (t) =>
  withClient({}, async (db, cluster) => {
    const names = named('k:', 1200);
    await fill(db, names);
    const range = db.range({ prefix: 'k:' });
    const found: string[] = [];
    while (found.length < 1000) found.push((await range.next()).value?.key as string);
    for (const name of ['n1', 'n2']) cluster.crash(name);
    t.regex(await failureOf(range.next()), /^(unavailable|timeout) not-applied/);
    cluster.start(['n1', 'n2']);
    await pass(cluster, 3000);
    t.deepEqual(treesOf(cluster, 'n1'), ['k: 1200']);
    t.is([...found, ...(await Array.fromAsync(range)).map(({ key }) => key)].join(), names.join());
  }));

test('a keyPrefix bounds the open ends of a range, and is in no key or cursor', (t) =>
  withClient({}, async (db, cluster) => {
    await fill(db, ['shop', 'shop:a', 'shop:b/1', 'shop:c', 'shop;', 'tent:a']);
    const shop = await clientOn(cluster, 'shop', { keyPrefix: 'shop:' });
    t.deepEqual(await keysOf(shop, { delimiter: '/' }), ['a', 'b/', 'c']);
    t.deepEqual(await keysOf(shop, { start: 'b', reverse: true }), ['c', 'b/1']);
    const range = shop.range({ end: 'c', limit: 1 });
    await Array.fromAsync(range);
    t.notRegex(Buffer.from(range.cursor as string, 'base64url').toString(), /shop/);
    t.deepEqual(await keysOf(shop, { end: 'c', cursor: range.cursor }), ['b/1']);
  }));

test('a cursor passes between a client with a keyPrefix and one that spells whole names', (t) =>
  withClient({}, async (db, cluster) => {
    await fill(db, ['shop:a:1', 'shop:a:2']);
    const shop = await clientOn(cluster, 'shop', { keyPrefix: 'shop:' });
    const [short, whole] = [shop.range({ prefix: 'a:', limit: 1 }), db.range({ prefix: 'shop:a:', limit: 1 })];
    await Promise.all([Array.fromAsync(short), Array.fromAsync(whole)]);
    t.deepEqual(await keysOf(shop, { prefix: 'a:', cursor: whole.cursor }), ['a:2']);
    for (const { cursor } of [short, whole])
      t.is(cursorOfWholeNames({ prefix: 'shop:a:', cursor }, 'shop:'), whole.cursor as string);
    t.is(cursorOfWholeNames({ prefix: 'shop:b:', cursor: short.cursor }, 'shop:'), short.cursor as string);
    t.throws(() => shop.range({ prefix: 'b:', cursor: whole.cursor }), { code: 'bad-request' });
  }));

for (const nodes of [3, 6])
  test(`a range writes nothing for decided values that no listing carries, on ${nodes} nodes`, (t) =>
    withClient({ nodes }, async (db, cluster) => {
      const [names, text] = [named('doc:', 90), 'x'.repeat(2000)];
      await Promise.all(names.map((key, at) => (at % 3 === 0 ? db.set(key, text) : db.cas(key, undefined, text))));
      for (const key of names.slice(0, 20)) await db.cas(key, text, text);
      await keysOf(db, { prefix: 'doc:', values: false });
      await pass(cluster, 3000);
      const logEnds = () => cluster.names.map((name) => cluster.node(name).store?.lastLsn);
      const before = logEnds();
      t.deepEqual(
        await Array.fromAsync(db.range({ prefix: 'doc:' })),
        names.map((key) => ({ key, value: text })),
      );
      t.deepEqual(logEnds(), before);
    }));

test('many pages read their long values some megabytes at a time', (t) =>
  withClient({ nodes: 1 }, async (db, cluster) => {
    const text = 'x'.repeat(30_000);
    await db.setMany(named('doc:', 30).map((key) => [key, text]));
    await keysOf(db, { prefix: 'doc:', limit: 1 });
    const ranges = cluster.node('n1').replication?.ranges as Ranges;
    const reads = (): number => cluster.ports('n1').telemetry.metric('range_reads_total') ?? 0;
    const flush = ranges.flush.bind(ranges);
    let [last, mostInTurn] = [reads(), 0];
    ranges.flush = () => {
      flush();
      mostInTurn = Math.max(mostInTurn, reads() - last);
      last = reads();
    };
    const pages = await Promise.all(Array.from({ length: 40 }, () => keysOf(db, { prefix: 'doc:', limit: 30 })));
    t.true(pages.every(({ length }) => length === 30));
    t.true(mostInTurn > 0 && mostInTurn * text.length < 20e6, `${mostInTurn}`);
  }));

test('a range finds the keys again that had expired while the clocks were ahead', (t) =>
  withClient({}, async (db, cluster) => {
    const names = named('k:', 20);
    await Promise.all(names.map((key) => db.set(key, 'v', { ttlMs: 1_800_000, consistency: 'all' })));
    cluster.crash('n3');
    for (const [byMs, expected] of [
      [3_600_000, []],
      [-3_600_000, names],
    ] as const) {
      for (const name of ['n1', 'n2']) cluster.world.jumpWallClock(name, byMs);
      await pass(cluster, 15_000);
      t.deepEqual(await keysOf(db, { prefix: 'k:' }), [...expected]);
      await pass(cluster, 100);
      t.deepEqual(treesOf(cluster, 'n1'), [`k: ${expected.length}`]);
    }
  }));

test('a node tells its peers of no more scopes than it keeps', (t) =>
  withClient({}, async (db, cluster) => {
    const messagesOf = async (prefixOf: (at: number) => string): Promise<number> => {
      const before = cluster.world.network.messages;
      for (let at = 0; at < 90; at++) await keysOf(db, { prefix: prefixOf(at) });
      return cluster.world.network.messages - before;
    };
    await messagesOf((at) => `first${at}:`);
    const [ofOneScope, ofMany] = [await messagesOf((at) => `first0:${at}`), await messagesOf((at) => `new${at}:`)];
    t.true(ofMany < 1.2 * ofOneScope, `${ofMany} against ${ofOneScope}`);
  }));

test('few pages with long bounds may wait at a node', (t) =>
  withClient({}, async (db, cluster) => {
    await keysOf(db);
    for (const name of cluster.names) cluster.world.network.link(name, name === 'n1' ? 'n2' : 'n1').detour(300);
    const long = 'k'.repeat(16_000);
    const pages = Array.from({ length: 900 }, () => db.range({ prefix: long, timeoutMs: 60_000 }).nextPage());
    await Promise.all(pages);
    t.true(db.stats.retries > 0);
  }));

test('a folder is listed although a stale replica stops at its first name, which is deleted', (t) =>
  withClient({ partitions: 1 }, async (_db, cluster) => {
    const db = await clientAt(cluster, 'n1');
    for (const key of ['files/old/a', 'files/old/b']) await db.set(key, 'v', { consistency: 'all' });
    const options = { prefix: 'files/', delimiter: '/' };
    await keysOf(db, options);
    await pass(cluster, 100);
    for (const name of cluster.names) {
      const { antiEntropy, streams } = cluster.node(name).replication ?? t.fail();
      antiEntropy.stop();
      Object.assign(streams[cluster.node('n3').number] ?? {}, { flush: () => {} });
    }
    await db.delete('files/old/a');
    cluster.crash('n2');
    t.deepEqual(await keysOf(db, options), ['files/old/']);
  }));
