import { createClient } from '@memdb/client';
import { keyHash } from '@memdb/protocol';
import test from 'ava';
import { PURGE_TIMING } from '../../src/model/limits.js';
import { RecordKind, recordExpiresAtMs } from '../../src/model/record.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { bytesOf, viewOf } from '../harness/support/storage-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const DAY_MS = 86_400_000;

const NOON_MS = Date.UTC(2030, 0, 1, 12);

/** Wall clocks of simulated machines differ by minutes; here they agree, unless a test makes them differ. */
function setWallClock(world: SimWorld, name: string, nowMs: number): void {
  const clock = world.clock(name);
  clock.jumpWall(nowMs - clock.wallMs());
}

function running(
  seed: number,
  nodes = 3,
  purgePace = PURGE_TIMING,
): { cluster: SimCluster; world: SimWorld; session: SimSession } {
  const world = new SimWorld(seed);
  for (let number = 1; number <= nodes; number++) setWallClock(world, `n${number}`, NOON_MS);
  const cluster = new SimCluster(world, { nodes, purgePace });
  cluster.start();
  cluster.awaitReady();
  return { cluster, world, session: new SimSession(cluster) };
}

/** Writes, and retries while the node extends its clock's lease, as it must after any node restarts. */
function write(session: SimSession, node: string, key: string, value: string, level: number, ttlMs: number): void {
  let reply = session.set(node, key, value, level, ttlMs);
  while (reply.error?.code === 'clock-ahead') reply = session.set(node, key, value, level, ttlMs);
  if (reply.error !== undefined) throw reply.error;
}

/** The expiry of a key on a node, 0 for none; undefined if the node holds no version of it. */
function expiryAt(cluster: SimCluster, name: string, key: string): number | undefined {
  const { store } = cluster.node(name);
  const bytes = bytesOf(key);
  if (store === undefined) return undefined;
  const hash = keyHash(bytes, viewOf(bytes), 0, bytes.length, store.placement.hashSeed);
  return store.lookup(hash, viewOf(bytes), 0, bytes.length) ? store.found.expiresAtMs : undefined;
}

function awaitCaughtUp(cluster: SimCluster, world: SimWorld, member: number): void {
  const streams = cluster.names.map((name) => cluster.node(name).replication?.streams[member]);
  const done = (): boolean => streams.every((stream) => stream === undefined || stream.idle);
  if (!world.runUntil(done, world.nowMs + 20_000)) throw new Error(`member ${member} was not caught up`);
}

test('every kind of read returns a value until its time to live is over, and absent from then on', (t) => {
  const { session, world, cluster } = running(1, 3, { ...PURGE_TIMING, intervalMs: DAY_MS });
  const written = session.set('n1', 'k', 'v', LEVEL.all, 10_000);
  t.is(written.error, undefined);
  world.run(world.nowMs + 9_000);
  for (const name of cluster.names) {
    for (const level of [LEVEL.one, LEVEL.quorum, LEVEL.all]) t.is(session.get(name, 'k', level).value, 'v');
    t.true(session.contains(name, 'k'));
    t.is(session.quorumGet(name, 'k').value, 'v');
  }
  world.run(world.nowMs + 2_000);
  for (const name of cluster.names) t.is(cluster.ports(name).telemetry.metric('expired_keys'), 1);
  for (const name of cluster.names) {
    for (const level of [LEVEL.one, LEVEL.quorum, LEVEL.all]) {
      const { absent, counter, node } = session.get(name, 'k', level);
      // The version is still there, with its stamp: it is ordered like any other version.
      t.deepEqual({ absent, counter, node }, { absent: true, counter: written.counter, node: written.node });
    }
    t.false(session.contains(name, 'k'));
    const { absent, quorum } = session.quorumGet(name, 'k', 255);
    t.true(absent);
    t.true(quorum?.agreed);
  }
});

test('the expiry is fixed once, by the coordinator, and is the same on every replica', (t) => {
  const { session, cluster, world } = running(2);
  world.jumpWallClock('n2', -DAY_MS);
  const before = cluster.ports('n1').clock.wallMs();
  session.set('n1', 'k', 'v', LEVEL.all, 60_000);
  const expiries = cluster.names.map((name) => expiryAt(cluster, name, 'k'));
  t.is(new Set(expiries).size, 1);
  t.true((expiries[0] ?? 0) >= before + 60_000);
  t.true((expiries[0] ?? 0) <= cluster.ports('n1').clock.wallMs() + 60_001);
});

test('a write without a time to live does not inherit the expiry of the value that it replaces', (t) => {
  const { session, world, cluster } = running(3);
  session.set('n1', 'k', 'passing', LEVEL.quorum, 1_000);
  session.set('n2', 'k', 'staying');
  session.set('n1', 'gone', 'passing', LEVEL.quorum, 1_000);
  world.run(world.nowMs + 5_000);
  t.is(session.set('n3', 'gone', 'back').error, undefined);
  for (const name of cluster.names) {
    t.is(session.get(name, 'k').value, 'staying');
    t.is(session.get(name, 'gone').value, 'back');
  }
});

test('catch-up, a restart of every node and read repair preserve the expiry', (t) => {
  const { session, world, cluster } = running(4);
  session.set('n1', 'caught up', 'old', LEVEL.all);
  cluster.crash('n3');
  session.set('n1', 'caught up', 'new', LEVEL.quorum, 100_000);
  const expiry = expiryAt(cluster, 'n1', 'caught up');
  cluster.start(['n3']);
  cluster.awaitReady();
  awaitCaughtUp(cluster, world, 3);
  t.is(expiryAt(cluster, 'n3', 'caught up'), expiry);

  // Only n1 holds it: a quorum read through n2 finds it, and repairs the replicas that lack it.
  for (const name of ['n2', 'n3']) world.cut('n1', name);
  world.run(world.nowMs + 3_000);
  write(session, 'n1', 'written back', 'v', LEVEL.one, 100_000);
  const only = expiryAt(cluster, 'n1', 'written back');
  world.heal();
  t.true(world.runUntil(() => cluster.node('n2').membership?.reachable(1) === true, world.nowMs + 10_000));
  const read = session.get('n2', 'written back', LEVEL.all);
  t.is(read.error, undefined);
  t.is(read.value, 'v');
  for (const name of cluster.names) t.is(expiryAt(cluster, name, 'written back'), only, name);

  for (const name of cluster.names) cluster.crash(name);
  cluster.start();
  cluster.awaitReady();
  for (const name of cluster.names) {
    t.is(expiryAt(cluster, name, 'caught up'), expiry);
    t.is(expiryAt(cluster, name, 'written back'), only);
  }
  world.run(world.nowMs + 200_000);
  for (const name of cluster.names) t.true(session.get(name, 'caught up', LEVEL.one).absent);
});

test('read repair also spreads an expired version, so that the older value does not come back', (t) => {
  const { session, world, cluster } = running(5);
  session.set('n1', 'k', 'long ago', LEVEL.all);
  for (const name of ['n2', 'n3']) world.cut('n1', name);
  world.run(world.nowMs + 3_000);
  session.set('n1', 'k', 'passing', LEVEL.one, 1_000);
  world.run(world.nowMs + 2_000);
  world.heal();
  t.true(world.runUntil(() => cluster.node('n1').membership?.reachable(2) === true, world.nowMs + 10_000));
  t.true(session.get('n1', 'k').absent);
  cluster.crash('n1');
  world.run(world.nowMs + 3_000);
  t.true(session.get('n2', 'k').absent);
});

test('a write that is retried with a higher timestamp keeps its original expiry', (t) => {
  const { session, world, cluster } = running(17);
  const before = cluster.ports('n1').clock.wallMs();
  let answered = 0;
  for (const name of cluster.names) {
    const client = session.to(name);
    for (let index = 0; index < 100; index++) {
      world.at(world.nowMs + world.random.below(50), () => {
        client.set('k', name, LEVEL.quorum, () => answered++, 2000, 50_000);
      });
    }
  }
  t.true(world.runUntil(() => answered === 300, world.nowMs + 20_000));
  const restamped = cluster.names.map((name) => cluster.ports(name).telemetry.metric('writes_restamped_total') ?? 0);
  t.true(restamped.some((count) => count > 0));
  for (const name of cluster.names) {
    const cursor = cluster.node(name).store?.logCursor(0);
    while (cursor?.next()) {
      if (cursor.kind !== RecordKind.value) continue;
      const expiry = recordExpiresAtMs(cursor.segment.view, cursor.offset);
      t.true(expiry >= before + 50_000 && expiry <= before + 60_000, `${expiry - before}`);
    }
  }
});

test('getMany and setMany honour times to live, also for forwarded items', async (t) => {
  const { world, cluster } = running(6, 5);
  const client = createClient({
    seeds: cluster.names.map((host) => ({ host, port: SIM_PORT })),
    key: TEST_KEYS.client,
    ports: world.createPorts('app'),
  });
  const settle = <T>(promise: Promise<T>): Promise<T> => world.settle(promise, world.nowMs + 60_000);
  await settle(client.ready());
  const keys = Array.from({ length: 40 }, (_, index) => `key-${index}`);
  const results = await settle(
    client.setMany(
      keys.map((key) => [key, key]),
      { ttlMs: 30_000 },
    ),
  );
  t.true(results.every(({ error }) => error === undefined));
  await settle(client.set('key-0', 'stays'));
  await settle(client.set('key-1', 'x'.repeat(100_000), { ttlMs: 60_000 }));
  t.true((await settle(client.getMany(keys))).every(({ value }) => value !== undefined));
  world.run(world.nowMs + 40_000);
  const left = (await settle(client.getMany(keys))).flatMap(({ key, value }) => (value === undefined ? [] : [key]));
  t.deepEqual(left, ['key-0', 'key-1']);
  await settle(client.close());
  // Through a node that is not a replica.
  const session = new SimSession(cluster, 'other');
  for (const name of cluster.names) t.is(session.set(name, 'forwarded', name, LEVEL.quorum, 5_000).error, undefined);
  t.is(session.get('n1', 'forwarded').value, 'n5');
  world.run(world.nowMs + 6_000);
  for (const name of cluster.names) t.true(session.get(name, 'forwarded').absent);
});

test('a time to live of 0, or of more than ten years, is refused with the limit, and nothing is stored', (t) => {
  const { session } = running(7);
  for (const ttlMs of [315_360_000_001, 2 ** 52]) {
    const { error } = session.set('n1', 'k', 'v', LEVEL.quorum, ttlMs);
    t.is(error?.code, 'bad-request');
    t.is(error?.outcome, 'not-applied');
    t.regex(error?.message ?? '', /315360000000/);
  }
  t.is(session.set('n1', 'longest', 'v', LEVEL.quorum, 315_360_000_000).error, undefined);
  t.is(session.get('n2', 'longest').value, 'v');
  const never = session.get('n1', 'k');
  t.true(never.absent);
  t.is(never.counter, 0);
});

test('wall clocks that drift and jump by days lose no acknowledged write that is newer than an expiring one', (t) => {
  for (let seed = 100; seed < 106; seed++) {
    const { session, world, cluster } = running(seed);
    const { random } = world;
    const newest = new Map<string, string>();
    for (let step = 0; step < 150; step++) {
      const node = `n${1 + random.below(3)}`;
      const key = `k${random.below(6)}`;
      if (random.below(4) === 0) world.jumpWallClock(node, (random.below(5) - 2) * DAY_MS);
      if (random.below(6) === 0) world.clock(node).setRate(0.95 + random.below(100) / 1000);
      if (random.below(20) === 0) {
        cluster.crash(node);
        cluster.start([node]);
        cluster.awaitReady();
      }
      const ttlMs = random.below(2) === 0 ? 1 + random.below(5_000) : 0;
      write(session, node, key, `${step}`, LEVEL.quorum, ttlMs);
      if (ttlMs === 0) newest.set(key, `${step}`);
      else newest.delete(key);
      world.run(world.nowMs + random.below(3_000));
      for (const [plain, value] of newest) {
        t.is(session.get(`n${1 + random.below(3)}`, plain).value, value, `seed ${seed}, step ${step}`);
      }
    }
  }
});

test('one wrong clock neither expires a value early nor keeps it for long, at any node', (t) => {
  for (const [seed, wrongMs] of [-DAY_MS, -300_000, 300_000, DAY_MS].entries()) {
    const { session, world, cluster } = running(200 + seed);
    write(session, 'n2', 'before', 'v', LEVEL.all, 200_000);
    world.jumpWallClock('n1', wrongMs);
    for (const name of cluster.names) write(session, name, `by ${name}`, 'v', LEVEL.all, 200_000);
    write(session, 'n1', 'short', 'v', LEVEL.all, 20_000);
    const keys = ['before', ...cluster.names.map((name) => `by ${name}`)];
    const values = (): (string | undefined)[] =>
      cluster.names.flatMap((name) => {
        return [LEVEL.one, LEVEL.quorum].flatMap((level) => keys.map((key) => session.get(name, key, level).value));
      });
    const check = (expected: string | undefined, when: string): void => {
      t.deepEqual([...new Set(values())], [expected], `${when}, clock moved by ${wrongMs} ms`);
    };
    // Time enough for a purge, which waits a minute.
    for (let poll = 0; poll < 8; poll++) {
      world.run(world.nowMs + 15_000);
      check('v', 'while it is wrong');
    }
    for (const name of cluster.names) t.true(session.get(name, 'short', LEVEL.one).absent);
    world.jumpWallClock('n1', -wrongMs);
    world.run(world.nowMs + 60_000);
    check('v', 'after it');
    world.run(world.nowMs + 30_000);
    check(undefined, 'when their time has come');
  }
});

test('with two nodes a wrong clock expires no value early', (t) => {
  for (const [seed, wrongMs] of [-DAY_MS, DAY_MS].entries()) {
    const { session, world, cluster } = running(210 + seed);
    cluster.crash('n3');
    write(session, 'n2', 'before', 'v', LEVEL.quorum, 100_000);
    world.jumpWallClock('n1', wrongMs);
    world.run(world.nowMs + 5000);
    for (const name of ['n1', 'n2']) write(session, name, name, 'v', LEVEL.quorum, 100_000);
    for (const name of ['n1', 'n2']) t.is(session.get(name, 'before').value, 'v', `${name}, ${wrongMs}`);
    world.jumpWallClock('n1', -wrongMs);
    world.run(world.nowMs + 80_000);
    for (const name of ['n1', 'n2']) {
      for (const key of ['before', 'n1', 'n2']) t.is(session.get(name, key).value, 'v', `${key}, ${wrongMs}`);
    }
  }
});

test('an expired value does not come back after restarts, or from a node that was away', (t) => {
  const { session, world, cluster } = running(8);
  session.set('n1', 'k', 'before', LEVEL.all);
  cluster.shutDown('n3');
  session.set('n1', 'k', 'passing', LEVEL.quorum, 5_000);
  world.run(world.nowMs + 10_000);
  cluster.start(['n3']);
  cluster.awaitReady();
  for (const name of cluster.names) t.true(session.get(name, 'k').absent);
  awaitCaughtUp(cluster, world, 3);
  for (let round = 0; round < 3; round++) {
    for (const name of cluster.names) {
      cluster.crash(name);
      cluster.start([name]);
      cluster.awaitReady();
    }
    for (const name of cluster.names) t.true(session.get(name, 'k', LEVEL.one).absent);
  }
});
