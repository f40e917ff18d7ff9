import { type Client, createClient, type KeyWatch, type MemDbError, type WatchEvent } from '@memdb/client';
import { textBytes } from '@memdb/protocol';
import test from 'ava';
import { withSetting } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { WATCH_LIMITS } from '../../src/model/limits.js';
import { SIM_PORT, SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

function running(seed: number, options: Partial<SimClusterOptions> = {}) {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes: 3, ...options });
  cluster.start();
  cluster.awaitReady();
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const connect = (name: string, more = {}): Client =>
    createClient({ ports: world.createPorts(name), seeds, key: TEST_KEYS.client, timeoutMs: 10_000, ...more });
  const settle = <Result>(promise: Promise<Result>, ms = 60_000): Promise<Result> =>
    world.settle(promise, world.nowMs + ms);
  /** Advances simulated time while async code keeps running. */
  const pass = (ms: number): Promise<void> =>
    settle(new Promise((resolve) => world.at(world.nowMs + ms, resolve)), ms + 1);
  const total = (metric: string): number => {
    const names = cluster.names.filter((name) => world.isRunning(name));
    return names.reduce((sum, name) => sum + (cluster.ports(name).telemetry.metric(metric) ?? 0), 0);
  };
  const serving = (): string =>
    cluster.names.find((name) => cluster.ports(name).telemetry.metric('watchers') === 1) ?? '';
  return { world, cluster, connect, settle, pass, total, serving, db: connect('client') };
}

async function take(watch: KeyWatch, count: number): Promise<WatchEvent[]> {
  const events: WatchEvent[] = [];
  while (events.length < count) events.push((await watch.next()).value as WatchEvent);
  return events;
}

async function untilSynced(watch: KeyWatch): Promise<WatchEvent[]> {
  const events: WatchEvent[] = [];
  while (events.at(-1)?.kind !== 'synced') events.push(...(await take(watch, 1)));
  return events;
}

const said = (events: readonly WatchEvent[]): string[] =>
  events.map(({ kind, key, value }) => [kind, key, value].filter((part) => part !== undefined).join(' '));

test('a watch lists the existing keys with its prefix, then reports each plain or serial change once', async (t) => {
  const { db, settle, pass } = running(1);
  await settle(Promise.all([db.set('c/a', '1'), db.set('other', '1'), db.counter('c/count').add(1n)]));
  const watch = db.watch({ prefix: 'c/' });
  t.deepEqual(said(await settle(untilSynced(watch))), ['gap', 'put c/a 1', 'synced']);
  const changes: [() => Promise<unknown>, string][] = [
    [() => db.set('c/b', '2'), 'put c/b 2'],
    [() => db.delete('c/a'), 'delete c/a'],
    [() => db.cas('c/b', '2', '3'), 'put c/b 3'],
    [() => db.change('c/b', { then: 'delete' }), 'delete c/b'],
    [() => db.set('c/one', '', { consistency: 'one' }), 'put c/one '],
  ];
  for (const [change, expected] of changes) {
    const next = take(watch, 1);
    await pass(3000);
    await settle(Promise.all([change(), db.set('other', expected)]));
    t.deepEqual(said(await settle(next, 50)), [expected], 'within milliseconds');
  }
  await settle(db.set(Uint8Array.of(99, 47, 255), Uint8Array.of(254), { ttlMs: 60_000 }));
  const [event] = await settle(take(watch, 1));
  const { stamp, expiresAt } = await settle(db.getVersion(Uint8Array.of(99, 47, 255)));
  t.like(event, { keyBytes: Uint8Array.of(99, 47, 255), bytes: Uint8Array.of(254), stamp, expiresAt });
});

test('a written collection is a put with its type for a watch that asks for collections, and otherwise of its own kind', async (t) => {
  const { db, settle, pass } = running(21, { nodes: 5 });
  const run = (command: string) =>
    settle(db.relayCommands(command.split(' ')[1], [command.split(' ').map(textBytes)], true));
  await run('HSET hash field 1');
  const [typed, plain] = [db.watch({ collections: true }), db.watch()];
  const next = async () => (await settle(typed.next())).value;
  t.like(
    [await next(), await next(), await next()],
    [{ kind: 'gap' }, { kind: 'put', collection: 'hash' }, { kind: 'synced' }],
  );
  t.deepEqual(said(await settle(untilSynced(plain))), ['gap', 'collection hash', 'synced']);
  for (const [command, kind, collection] of [
    ['SADD set a', 'put', 'set'],
    ['ZADD zset 1 a', 'put', 'zset'],
    ['RPUSH list a b', 'put', 'list'],
    ['LPOP list', 'put', 'list'],
    ['LPOP list', 'delete', undefined],
    ['PEXPIRE hash 5000', 'put', 'hash'],
  ] as const) {
    await run(command);
    const [event, key] = [await next(), command.split(' ')[1]];
    const { stamp, expiresAt } = await settle(db.explain(key));
    t.like(event, { kind, key, collection, value: undefined, stamp, expiresAt }, command);
    t.like(await settle(take(plain, 1)), [
      { kind: collection === undefined ? kind : 'collection', key, collection, stamp, expiresAt },
    ]);
  }
  await pass(5000);
  const expired = await next();
  t.like(expired, { kind: 'delete', key: 'hash', collection: undefined });
  t.truthy(expired?.expiresAt);
});

test('a watch from now lists no existing keys, and counters are reported as numbers', async (t) => {
  const { db, settle } = running(2);
  await settle(Promise.all([db.set('a', '1'), db.counter('old').add(7n, { consistency: 'all' })]));
  const keys = db.watch({ from: 'now' });
  const counters = db.watch({ counters: true });
  t.deepEqual(said(await settle(untilSynced(keys))), ['synced']);
  t.deepEqual(said(await settle(untilSynced(counters))), ['gap', 'put old 7', 'synced']);
  await settle(db.counter('new').add(-2n, { consistency: 'all' }));
  t.deepEqual(said(await settle(take(counters, 1))), ['put new -2']);
  await settle(db.counter('old').add(1n, { consistency: 'serial' }));
  t.deepEqual(said(await settle(take(counters, 1))), ['put old 8']);
  await settle(db.set('b', '2'));
  t.deepEqual(said(await settle(take(keys, 1))), ['put b 2']);
});

test('a watch reports a delete when a delivered value expires, unless the key was written again', async (t) => {
  const { db, settle, pass, world } = running(3);
  const watch = db.watch({ from: 'now' });
  await settle(untilSynced(watch));
  await settle(Promise.all(['plain', 'renewed'].map((key) => db.set(key, 'x', { ttlMs: 2000 }))));
  await settle(db.cas('serial', undefined, 'x', { ttlMs: 3000 }));
  const puts = await settle(take(watch, 3));
  await settle(db.set('renewed', 'y'));
  const beganMs = world.nowMs;
  const events = await settle(take(watch, 3));
  t.deepEqual(said(events), ['put renewed y', 'delete plain', 'delete serial']);
  t.deepEqual(events[1].expiresAt, puts.find(({ key }) => key === 'plain')?.expiresAt);
  t.true(world.nowMs - beganMs < 3500);
  const more = take(watch, 1);
  t.is(await Promise.race([more, pass(15_000)]), undefined);
});

test('a watch continues without a gap when its node crashes, hangs or stops', async (t) => {
  const { db, settle, pass, cluster, world, serving, connect, total } = running(4);
  const watch = connect('watcher').watch({ from: 'now' });
  await settle(untilSynced(watch));
  const faults: [(name: string) => void, (name: string) => void, number][] = [
    [(name) => cluster.crash(name, { powerLoss: true }), (name) => cluster.start([name]), 1000],
    [(name) => world.pause(name), (name) => world.resume(name), 5000],
    [(name) => cluster.shutDown(name), (name) => cluster.start([name]), 1000],
  ];
  for (const [index, [strike, heal, withinMs]] of faults.entries()) {
    const next = take(watch, 1);
    await pass(3000);
    const name = serving();
    const struckMs = world.nowMs;
    strike(name);
    const write = (): Promise<void> => db.set('k', `${index}`, { timeoutMs: 300 }).catch(write);
    const [[event]] = await settle(Promise.all([next, write()]));
    t.deepEqual(said([event]), [`put k ${index}`]);
    t.true(world.nowMs - struckMs < withinMs, `fault ${index} took ${world.nowMs - struckMs} ms`);
    heal(name);
    cluster.awaitReady();
  }
  t.is(total('watch_gaps_total'), 0);
});

test('a watch resumes from its token within a minute; after tombstones are purged it reports a gap and relists keys', async (t) => {
  const { db, settle, pass, total } = running(5);
  await settle(db.setMany(['a', 'b', 'c'].map((key) => [key, '1'])));
  const first = db.watch();
  const listed = await settle(untilSynced(first));
  t.deepEqual(new Set(listed.slice(0, -1).map(({ token }) => token)), new Set(['start']));
  await settle(db.delete('a'));
  await pass(50_000);
  t.is(total('audit_purged_total'), 0);
  const [deleted] = await settle(take(db.watch({ from: first.token }), 1));
  t.deepEqual(said([deleted]), ['delete a']);
  await settle(db.delete('b'));
  await pass(70_000);
  t.is(total('audit_purged_total'), 6);
  t.deepEqual(said(await settle(untilSynced(db.watch({ from: deleted.token })))), ['gap', 'put c 1', 'synced']);
  t.is(total('watch_gaps_total'), 1);
});

test('deletions that no watcher needs are purged promptly, and purges cause no gap for an idle watch', async (t) => {
  const { db, settle, pass, total } = running(6);
  await settle(db.delete('before'));
  await pass(8000);
  t.is(total('audit_purged_total'), 3);
  const watch = db.watch({ prefix: 'quiet', from: 'now' });
  const [{ token }] = await settle(untilSynced(watch));
  const next = take(watch, 1);
  await settle(db.delete('other'));
  await pass(75_000);
  t.is(total('audit_purged_total'), 6);
  t.not(watch.token, token);
  await settle(db.set('quiet', 'no more'));
  t.deepEqual(said(await settle(next)), ['put quiet no more']);
});

test('a watch reports a gap when replicas change or its token is of another prefix or cluster, but not when a setting changes', async (t) => {
  const { db, settle, pass, cluster } = running(7, { nodes: 4 });
  await settle(db.set('a', '1'));
  const watch = db.watch();
  await settle(untilSynced(watch));
  const change = new SimReconfiguration(cluster);
  const next = take(watch, 1);
  change.epochs('n1').propose(withSetting(change.epochs('n1').current, 'simulated', 'x'));
  await pass(1000);
  await settle(db.set('a', '2'));
  t.deepEqual(said(await settle(next)), ['put a 2']);
  const { token } = watch;
  t.deepEqual(said(await settle(untilSynced(db.watch({ prefix: 'a', from: token })))), ['gap', 'put a 2', 'synced']);
  const other = running(8, { nodes: 4 });
  t.deepEqual(said(await other.settle(untilSynced(other.db.watch({ from: token })))), ['gap', 'synced']);
  const again = untilSynced(watch);
  await pass(100);
  change.begin('n1', [change.leaveOf('n4')], cluster.names);
  change.awaitComplete(cluster.names);
  change.commit('n1', ['n1', 'n2', 'n3']);
  t.deepEqual(said(await settle(again)), ['gap', 'put a 2', 'synced']);
});

test('the initial scan of a watch considers a key deleted on only a minority, and a quorum read decides its state', async (t) => {
  const { db, settle, cluster, connect } = running(9);
  await settle(db.set('a', '1', { consistency: 'all' }));
  // The deletion is stored on one replica only, as after a coordinator died before it could send it.
  const { hash } = await settle(db.explain('a'));
  const key = Buffer.from('a');
  for (const name of cluster.names.slice(0, 2)) cluster.node(name).replication?.antiEntropy.stop();
  cluster.node('n1').store?.append(3, 100, 2, hash, key, 0, 1, key, 0, 0, 0);
  cluster.node('n1').store?.commit();
  cluster.crash('n3');
  const listed = await settle(untilSynced(connect('watcher').watch()));
  t.deepEqual(said(listed), ['gap', 'delete a', 'synced']);
});

test('a thousand watchers share their reads, and do not crowd out other calls of their client', async (t) => {
  const { db, settle, total, pass } = running(10);
  const watches = Array.from({ length: 1000 }, () => db.watch({ prefix: 'hot', from: 'now' }));
  await settle(Promise.all(watches.map(untilSynced)));
  const value = 'x'.repeat(5000);
  for (const round of [1, 2]) {
    const next = Promise.all(watches.map((watch) => take(watch, 1)));
    await pass(2000);
    t.is(total('watchers'), 1000);
    const before = total('watch_reads_total');
    await settle(db.set('hot', value + round), 100);
    t.true((await settle(next)).every(([event]) => event.value === value + round));
    t.true(total('watch_reads_total') - before <= 3);
  }
});

test('a watcher that is far behind, or does not read, delays no other watcher', async (t) => {
  const watchLimits = { ...WATCH_LIMITS, walkRecords: 20 };
  const { db, settle, pass, total, world } = running(11, { watchLimits });
  const [behind, stopped] = [db.watch({ from: 'now' }), db.watch({ from: 'now' })];
  await settle(Promise.all([untilSynced(behind), untilSynced(stopped)]));
  await settle(db.setMany(Array.from({ length: 4000 }, (_, index) => [`k${index}`, 'x'])));
  await pass(1000);
  t.is(total('watchers') + total('watch_reads_total'), 0, 'nothing is kept, or done, for programs that do not ask');
  const live = db.watch({ from: 'now' });
  await settle(untilSynced(live));
  let hasCaughtUp = false;
  const all = take(behind, 4001).finally(() => {
    hasCaughtUp = true;
  });
  const next = take(live, 1);
  await pass(50);
  const writtenMs = world.nowMs;
  await settle(Promise.all([next, db.set('new', 'x')]));
  t.true(world.nowMs - writtenMs < 100 && !hasCaughtUp);
  t.is(new Set((await settle(all)).map(({ key }) => key)).size, 4001);
});

test('a watch delivers all long values and long keys, in replies of bounded length', async (t) => {
  const { db, settle } = running(12, { keyBytesMax: 16_384, segmentBytes: 8 * 1024 * 1024, partitions: 1 });
  const keys = Array.from({ length: 60 }, (_, index) => `${index}`.padEnd(index < 5 ? 16_384 : 3, '.'));
  for (const key of keys) await settle(db.set(key, 'x'.repeat(250_000)));
  const lengths: number[] = [];
  const read = async (): Promise<void> => {
    for await (const events of db.watch().batches()) {
      lengths.push(events.filter(({ kind }) => kind === 'put').length);
      if (events.at(-1)?.kind === 'synced') return;
    }
  };
  await settle(read());
  t.is(
    lengths.reduce((sum, length) => sum + length),
    60,
  );
  t.true(Math.max(...lengths) * 250_000 < 5 * 1024 * 1024, `${lengths}`);
});

test('without a majority a watch waits, or times out and resumes afterwards', async (t) => {
  const { db, settle, cluster, pass } = running(13);
  const [unlimited, limited] = [db.watch({ from: 'now' }), db.watch({ from: 'now', timeoutMs: 3000 })];
  await settle(Promise.all([untilSynced(unlimited), untilSynced(limited)]));
  const next = take(unlimited, 1);
  const failing = take(limited, 1).catch((error: MemDbError) => error.code);
  t.is(await Promise.race([failing, pass(10_000)]), undefined, 'a quiet cluster is no failure');
  for (const name of ['n1', 'n2']) cluster.crash(name);
  t.is(await settle(failing, 6000), 'unavailable');
  await pass(30_000);
  cluster.start(['n1', 'n2']);
  cluster.awaitReady();
  await settle(db.set('k', 'back'));
  t.deepEqual(said([...(await settle(next)), ...(await settle(take(limited, 1)))]), ['put k back', 'put k back']);
});

test('a watch ends at once when its loop exits, its signal aborts or its client closes', async (t) => {
  const { db, settle, pass } = running(14);
  const stopper = new AbortController();
  const watches = [
    db.watch({ from: 'now' }),
    db.watch({ from: 'now', signal: stopper.signal }),
    db.watch({ from: 'now' }),
  ];
  await settle(Promise.all(watches.map(untilSynced)));
  const [left, aborted, closed] = watches.map((watch) => watch.next().catch((error: MemDbError) => error.code));
  await pass(100);
  void watches[0].return();
  t.deepEqual(await settle(left, 1), { done: true, value: undefined });
  stopper.abort();
  t.is(await settle(aborted, 1), 'aborted');
  await settle(db.close(), 100);
  t.deepEqual(await settle(closed, 1), { done: true, value: undefined });
});

test('an invalid watch is refused with advice, and the connection stays usable', async (t) => {
  const { db, settle, connect } = running(15);
  const failureOf = (watch: KeyWatch): Promise<MemDbError> => settle(watch.next().then(undefined, (error) => error));
  t.throws(() => db.watch({ from: 'not a token' }), { code: 'bad-request', message: /token of an event/ });
  t.throws(() => db.watch({ form: 'now' } as never), { message: /did you mean from/ });
  const [{ token }] = await settle(untilSynced(db.watch({ from: 'now' })));
  const lost = db.stats.connectionsLost;
  t.like(await failureOf(db.watch({ from: token.slice(0, -4) })), { code: 'bad-request' });
  t.is(db.stats.connectionsLost, lost);
  t.deepEqual(said(await settle(untilSynced(db.watch({ from: ' now\n' })))), ['synced']);
  const small = connect('small', { maxInFlight: 4 });
  const early = small.watch({ from: 'now' });
  await settle(untilSynced(early));
  for (const _ of [1, 2]) void untilSynced(small.watch({ from: token }));
  t.regex((await failureOf(small.watch())).message, /2 watches, half of maxInFlight/);
  const [heard] = await settle(Promise.all([take(early, 1), db.set('key', 'value')]));
  t.deepEqual(said(heard), ['put key value'], 'one that has begun goes on');
});

test('a watch begun after a node has crashed reports a gap when the node returns, instead of replaying its log', async (t) => {
  const { db, settle, cluster, pass } = running(16);
  await settle(db.set('old', '1', { consistency: 'all' }));
  cluster.crash('n3');
  const watch = db.watch({ from: 'now' });
  await settle(untilSynced(watch));
  t.deepEqual(said((await settle(Promise.all([take(watch, 1), db.set('new', '2')])))[0]), ['put new 2']);
  const next = untilSynced(watch);
  await pass(3000);
  cluster.start(['n3']);
  t.deepEqual(said(await settle(next)).sort(), ['gap', 'put new 2', 'put old 1', 'synced']);
});

test('abandoned watch requests do not count against the in-flight limit of their connection', async (t) => {
  const { db, settle, pass, total } = running(17, { nodes: 1 });
  for (let round = 0; round < 5; round++) {
    const watches = Array.from({ length: 2000 }, () => db.watch({ from: 'now' }));
    await settle(Promise.all(watches.map(untilSynced)));
    for (const watch of watches) void watch.next();
    await pass(100);
    for (const watch of watches) void watch.return();
    await pass(1);
  }
  t.true(total('watchers') > 8192);
  await settle(db.set('key', 'value'), 100);
});

test('beside many watchers that all get events, an event takes no longer than three writes', async (t) => {
  const { db, settle, pass, world } = running(23, { nodes: 1 });
  const watches = Array.from({ length: 500 }, (_, at) => db.watch({ prefix: `${at}/`, from: 'now' }));
  await settle(Promise.all(watches.map(untilSynced)));
  const heard = watches.map(async (watch) => {
    await take(watch, 1);
    return world.nowMs;
  });
  const writes: Promise<{ sentMs: number; answeredMs: number }>[] = [];
  for (let at = 0; at < watches.length; at++) {
    const sentMs = world.nowMs;
    writes.push(db.set(`${at}/key`, 'x').then(() => ({ sentMs, answeredMs: world.nowMs })));
    if (at % 4 === 3) await pass(1);
  }
  const [heardMs, written] = await settle(Promise.all([Promise.all(heard), Promise.all(writes)]));
  const median = (numbers: number[]): number => numbers.sort((one, other) => one - other)[numbers.length >> 1];
  const writeMs = median(written.map(({ sentMs, answeredMs }) => answeredMs - sentMs));
  const eventMs = median(written.map(({ answeredMs }, at) => heardMs[at] - answeredMs));
  t.true(eventMs <= 3 * writeMs, `an event took ${eventMs} ms, and a write ${writeMs} ms`);
});

test('many watchers of a busy key get fewer events than there are writes, and all get the last one', async (t) => {
  const { db, settle, pass } = running(24, { nodes: 1 });
  const watches = Array.from({ length: 500 }, () => db.watch({ prefix: 'hot', from: 'now' }));
  await settle(Promise.all(watches.map(untilSynced)));
  const counts = watches.map(async (watch) => {
    let count = 1;
    while ((await take(watch, 1))[0].value !== '100') count++;
    return count;
  });
  for (let value = 1; value <= 100; value++) {
    void db.set('hot', `${value}`);
    await pass(10);
  }
  const most = Math.max(...(await settle(Promise.all(counts))));
  t.true(most <= 30, `${most} events`);
});

test("a client that fills a node with watches shuts out no other client's", async (t) => {
  const { db, connect, settle, pass, total } = running(1, { nodes: 1 });
  for (let at = 0; at < 2040; at++)
    take(db.watch({ prefix: `${at}:`.padEnd(16_384, 'k'), from: 'now' }), 9).catch(() => {});
  await pass(1000);
  const waiting = total('watchers');
  t.true(waiting > 1900 && waiting < 2040, `${waiting}`);
  t.deepEqual(said(await settle(untilSynced(connect('other').watch({ prefix: 'k' })), 500)), ['gap', 'synced']);
});
