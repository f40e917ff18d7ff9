import { type Client, createClient } from '@memdb/client';
import { clientOperationId, Namespace, Opcode, Resolution } from '@memdb/protocol';
import test from 'ava';
import { addPlainly } from '../counters/plain-add.js';
import { BareClient, type BareReply } from '../harness/simulator/actors/bare-client.js';
import { SIM_PORT, SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

function running(seed: number, options: Partial<SimClusterOptions> = {}) {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes: 3, ...options });
  cluster.start();
  cluster.awaitReady();
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const connect = (name: string, to = seeds): Client =>
    createClient({ ports: world.createPorts(name), seeds: to, key: TEST_KEYS.client, timeoutMs: 10_000 });
  const settle = <Result>(promise: Promise<Result>): Promise<Result> => world.settle(promise, world.nowMs + 60_000);
  return { world, cluster, connect, settle, db: connect('client') };
}

async function all(names: AsyncIterable<string>): Promise<string[]> {
  return (await Array.fromAsync(names)).sort();
}

const named = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index.toString().padStart(5, '0')}`);

async function addToAll(db: Client, names: readonly string[], consistency: 'quorum' | 'serial'): Promise<void> {
  await Promise.all(
    names.map((name) => (consistency === 'serial' ? db.counter(name).add(1n) : addPlainly(db.counter(name), 1n))),
  );
}

test('a counter scan lists every counter once, whether or not it uses Paxos, and lists no ordinary keys', async (t) => {
  const { world, db, settle, cluster, connect } = running(1);
  t.deepEqual(await settle(all(db.counters())), []);
  const plain = named('plain:', 1500);
  const serial = named('serial:', 300);
  const both = named('both:', 50);
  await settle(addToAll(db, [...plain, ...both], 'quorum'));
  await settle(addToAll(db, [...serial, ...both], 'serial'));
  // Each node has an entry of its own in these.
  for (const host of cluster.names) {
    const bare = new BareClient(world.createPorts(`at ${host}`), { host, port: SIM_PORT });
    world.runUntil(() => bare.ready, world.nowMs + 5000);
    let answers = 0;
    for (const name of both) bare.counterAdd(name, 3, 1n, () => answers++);
    t.true(world.runUntil(() => answers === both.length, world.nowMs + 5000));
  }
  await settle(db.set('key', 'x'));
  await settle(db.set('both:00001', 'x'));
  await settle(db.delete('plain:00001'));
  t.deepEqual(await settle(all(db.counters())), [...both, ...plain, ...serial]);
  t.deepEqual(await settle(all(db.counters({ prefix: 'both:' }))), both);
  t.deepEqual(await settle(all(db.counters({ prefix: 'serial:00123' }))), ['serial:00123']);
  t.deepEqual(await settle(all(db.keys())), ['both:00001', 'key']);
  const bytes = Uint8Array.of(0, 255);
  await settle(db.counter(bytes).add(0n, { consistency: 'quorum' }));
  const found: Uint8Array[] = [];
  const scan = connect('reader').countersBytes({ prefix: Uint8Array.of(0) });
  for (let step = await settle(scan.next()); step.done !== true; step = await settle(scan.next()))
    found.push(step.value);
  t.deepEqual(found, [bytes]);
  t.is(cluster.fatal.size, 0);
});

test('a counter that has only Paxos state and no value is not listed', async (t) => {
  const { world, db, settle } = running(2);
  await settle(db.ready());
  const bare = new BareClient(world.createPorts('bare'), { host: 'n1', port: SIM_PORT });
  t.true(world.runUntil(() => bare.ready, world.nowMs + 5000));
  const replies: BareReply[] = [];
  bare.counter = 1;
  const id = clientOperationId(1, 1, 2);
  const nothing = { ttlMs: 0, isRepeated: false, expected: undefined, value: undefined };
  const asked = { namespace: Namespace.counter, key: Buffer.from('asked'), id, ...nothing };
  bare.serial(Opcode.resolve, asked, (reply) => replies.push(reply));
  t.true(world.runUntil(() => replies.length === 1, world.nowMs + 5000));
  t.is(replies[0].resolved?.resolution, Resolution.notApplied);
  t.deepEqual(await settle(all(db.counters())), []);
});

test('a counter scan lists each existing counter exactly once, while new ones appear and a node crashes', async (t) => {
  for (let seed = 1; seed <= 8; seed++) {
    const { world, cluster, db, settle, connect } = running(seed, { nodes: 3 + (seed % 2), partitions: 4 });
    const kept = named('kept:', 2500);
    await settle(addToAll(db, kept, 'quorum'));
    let isScanning = true;
    const fresh = new Set<string>();
    const churn = async (writer: number): Promise<void> => {
      for (let index = 0; isScanning; index++) {
        const name = world.random.chance(0.5) ? world.random.pick(kept) : `new:${writer}:${index}`;
        fresh.add(name);
        const consistency = world.random.pick(['one', 'quorum', 'serial'] as const);
        // Even if the add fails, the counter may be listed.
        await db
          .counter(name)
          .add(1n, { consistency })
          .catch(() => undefined);
      }
    };
    const writers = [0, 1, 2].map(churn);
    const victim = world.random.pick(cluster.names);
    world.at(world.nowMs + 1 + world.random.below(20), () => cluster.crash(victim));
    const found = await settle(all(connect('scanner').counters()));
    isScanning = false;
    await settle(Promise.all(writers));
    t.false(world.isRunning(victim), `seed ${seed}: nobody crashed during the scan`);
    const seen = new Set(found);
    t.is(seen.size, found.length, `seed ${seed}: a counter came twice`);
    t.deepEqual(
      kept.filter((name) => !seen.has(name)),
      [],
      `seed ${seed}`,
    );
    t.deepEqual(
      found.filter((name) => !fresh.has(name) && !name.startsWith('kept:')),
      [],
      `seed ${seed}`,
    );
    t.is(cluster.fatal.size, 0);
  }
});
