import { type Client, createClient } from '@memdb/client';
import { encodeScanRequest, Opcode, OutgoingBuffer } from '@memdb/protocol';
import test from 'ava';
import { BareClient, type BareReply } from '../harness/simulator/actors/bare-client.js';
import { SIM_PORT, SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { writeFrame } from '../harness/support/wire.js';

interface Running {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly db: Client;
  /** Runs the world until the promise has settled. */
  readonly settle: <Result>(promise: Promise<Result>) => Promise<Result>;
}

async function running(seed: number, options: Partial<SimClusterOptions> = {}): Promise<Running> {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes: 3, ...options });
  cluster.start();
  cluster.awaitReady();
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const db = createClient({ ports: world.createPorts('client'), seeds, key: TEST_KEYS.client });
  const settle = <Result>(promise: Promise<Result>): Promise<Result> => world.settle(promise, world.nowMs + 60_000);
  await settle(db.ready());
  return { world, cluster, db, settle };
}

async function fill(db: Client, names: readonly string[]): Promise<void> {
  for (let at = 0; at < names.length; at += 500) {
    const part = names.slice(at, at + 500).map((name): [string, string] => [name, `value of ${name}`]);
    for (const { key, error } of await db.setMany(part)) {
      if (error !== undefined) throw new Error(`${key} was not stored`, { cause: error });
    }
  }
}

const named = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index.toString().padStart(6, '0')}`);

test('a scan returns every key once, and with a prefix only the matching keys', async (t) => {
  const { db, settle, cluster } = await running(1);
  t.deepEqual(await settle(Array.fromAsync(db.keys())), []);
  const users = named('user:', 3000);
  const orders = named('order:', 200);
  await settle(fill(db, [...users, ...orders]));
  t.deepEqual((await settle(Array.fromAsync(db.keys()))).sort(), [...orders, ...users]);
  t.deepEqual((await settle(Array.fromAsync(db.keys({ prefix: 'order:' })))).sort(), orders);
  t.deepEqual(await settle(Array.fromAsync(db.keys({ prefix: 'user:000123' }))), ['user:000123']);
  t.deepEqual(await settle(Array.fromAsync(db.keys({ prefix: 'nothing' }))), []);
  await settle(db.close());
  t.is(cluster.fatal.size, 0);
});

test('a page ends after a bounded number of keys, even if none has the prefix', async (t) => {
  const { db, settle } = await running(1, { nodes: 1, partitions: 64, durability: 'none' });
  t.is((await settle(db.keysPage(undefined, { prefix: 'rare' }))).next, undefined);
  await settle(fill(db, named('k', 10_000)));
  t.like(await settle(db.keysPage(undefined, { prefix: 'rare' })), { keys: [], next: { partition: 53 } });
  await settle(db.close());
});

test('a scan returns each key that exists throughout exactly once, despite writes, deletes and crashes', async (t) => {
  for (let seed = 1; seed <= 4; seed++) {
    const { world, cluster, db, settle } = await running(seed, { nodes: 3 + (seed % 2), partitions: 4 });
    const kept = named('kept:', 4000);
    const deleted = named('deleted:', 300);
    const doomed = named('doomed:', 300);
    await settle(fill(db, [...kept, ...deleted, ...doomed]));
    for (const key of deleted) await settle(db.delete(key));

    const written = new Set<string>();
    let scanning = true;
    const churn = async (writer: number): Promise<void> => {
      for (let index = 0; scanning; index++) {
        const dice = world.random.below(4);
        const fresh = `new:${writer}:${index}`;
        // An error fails only this write, and its key still counts as changed during the scan.
        if (dice === 0) await db.set(world.random.pick(kept), 'again').catch(() => undefined);
        else if (dice === 1) await db.delete(doomed[index % doomed.length]).catch(() => undefined);
        else {
          written.add(fresh);
          await db.set(fresh, '').catch(() => undefined);
        }
      }
    };
    const writers = [0, 1, 2, 3].map(churn);
    const victim = world.random.pick(cluster.names);
    world.at(world.nowMs + 1 + world.random.below(20), () => cluster.crash(victim));
    const other = createClient({
      ports: world.createPorts('scanner'),
      seeds: cluster.names.map((host) => ({ host, port: SIM_PORT })),
      key: TEST_KEYS.client,
      timeoutMs: 10_000,
    });
    const found = await settle(Array.fromAsync(other.keys()));
    scanning = false;
    await settle(Promise.all(writers));

    const seen = new Set(found);
    t.is(seen.size, found.length, `seed ${seed}: a key came twice`);
    const missing = kept.filter((key) => !seen.has(key));
    t.deepEqual(missing, [], `seed ${seed}`);
    const allowed = new Set([...kept, ...doomed, ...written]);
    const strange = found.filter((key) => !allowed.has(key));
    t.deepEqual(strange, [], `seed ${seed}`);
    t.true(cluster.log().length > 0 && !world.isRunning(victim), `seed ${seed}: nobody crashed during the scan`);
    await settle(Promise.all([db.close(), other.close()]));
    t.is(cluster.fatal.size, 0);
  }
});

test('a scan resumes at another node after a coordinator crash, and at the same position after an error', async (t) => {
  const { world, cluster, db, settle } = await running(3, { partitions: 1 });
  const names = named('k', 5000);
  await settle(fill(db, names));
  const scan = db.keys();
  const found: string[] = [];
  const read = async (count: number): Promise<void> => {
    for (let index = 0; index < count; index++) {
      const { done, value } = await scan.next();
      if (done === true) return;
      found.push(value);
    }
  };
  await settle(read(1500));
  cluster.crash('n1');
  await settle(read(1500));
  cluster.crash('n2');
  const error = await t.throwsAsync(settle(read(3000)));
  t.is((error as { outcome?: string }).outcome, 'not-applied');
  cluster.start(['n1']);
  cluster.awaitReady(['n1', 'n3']);
  world.run(world.nowMs + 2000);
  await settle(read(5000));
  t.deepEqual(found.sort(), names);
  t.true((await scan.next()).done);
  await settle(db.close());
});

test('a scan reflects the writes and deletions that one replica of the majority has missed', async (t) => {
  const { world, cluster, db, settle } = await running(4);
  const session = new SimSession(cluster, 'writer');
  t.is(session.set('n1', 'goes', 'x').error, undefined);
  cluster.crash('n3');
  world.run(world.nowMs + 3000);
  // Node 1 crashes before it can stream these to node 3, so only node 2 has them.
  for (const key of named('late', 50)) t.is(session.set('n1', key, 'x').error, undefined);
  t.is(session.delete('n1', 'goes').error, undefined);
  cluster.crash('n1');
  cluster.start(['n3']);
  cluster.awaitReady(['n2', 'n3']);
  t.deepEqual((await settle(Array.fromAsync(db.keys()))).sort(), named('late', 50));
  await settle(db.close());
});

test('breaking out of a scan loop leaks nothing, and an abort signal ends a scan', async (t) => {
  const { db, settle, cluster } = await running(5);
  await settle(fill(db, named('k', 3000)));
  const first = async (): Promise<string | undefined> => {
    for await (const key of db.keys()) return key;
    return undefined;
  };
  t.regex((await settle(first())) ?? '', /^k/);
  t.is(db.stats.inProgress, 0);
  const controller = new AbortController();
  const scan = db.keys({ signal: controller.signal });
  await settle(scan.next());
  controller.abort();
  const rest = async (): Promise<void> => {
    while ((await scan.next()).done !== true);
  };
  const error = await t.throwsAsync(settle(rest()));
  t.is((error as { code?: string }).code, 'aborted');
  t.is(db.stats.inProgress, 0);
  await settle(db.close());
  for (const name of cluster.names) t.is(cluster.node(name).replication?.scans.pending, 0);
});

test('excess concurrent scans are refused with advice, and the node keeps serving', async (t) => {
  const { db, settle } = await running(6);
  await settle(fill(db, named('k', 2000)));
  const scans = Array.from({ length: 100 }, () => Array.fromAsync(db.keys({ timeoutMs: 8 })));
  const results = await settle(Promise.allSettled(scans));
  const refused = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
  t.true(refused.some(({ code, message }) => code === 'overloaded' && /try again in a moment/.test(message)));
  t.is((await settle(Array.fromAsync(db.keys()))).length, 2000);
  await settle(db.close());
});

test('a scan handles binary keys and prefixes unchanged', async (t) => {
  const { db, settle } = await running(7);
  const keys = [Uint8Array.of(0, 255, 1), Uint8Array.of(0, 255, 2), Uint8Array.of(1)];
  for (const key of keys) await settle(db.set(key, ''));
  const read = async (): Promise<Uint8Array[]> => {
    const found: Uint8Array[] = [];
    for await (const key of db.keysBytes({ prefix: Uint8Array.of(0, 255) })) found.push(key);
    return found.sort((left, right) => Buffer.compare(left, right));
  };
  t.deepEqual(await settle(read()), keys.slice(0, 2));
  t.throws(() => db.keys({ prefix: 5 as unknown as string }), { code: 'bad-request' });
  await settle(db.close());
});

test('a scan is refused once too few replicas are left, long before its deadline', (t) => {
  const world = new SimWorld(9);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const client = new BareClient(world.createPorts('client'), { host: 'n1', port: SIM_PORT });
  t.true(world.runUntil(() => client.ready, world.nowMs + 5000));
  cluster.crash('n3');
  t.true(world.runUntil(() => cluster.node('n1').membership?.reachable(3) === false, world.nowMs + 20_000));
  // Node 1 queries node 2, and gets no reply.
  world.cut('n1', 'n2');
  const replies: BareReply[] = [];
  const out = new OutgoingBuffer();
  const body = encodeScanRequest({ partition: 0, position: 0, after: new Uint8Array(0) }, new Uint8Array(0));
  writeFrame(out, Opcode.scan, 0, 1000, 60_000, 0, 0, body);
  client.expectRaw(1000, (reply) => replies.push(reply));
  client.sendRaw(out.bytes.slice(0, out.end));
  t.true(world.runUntil(() => replies.length > 0, world.nowMs + 30_000));
  t.like(replies[0].error, { code: 'unavailable', outcome: 'not-applied' });
});
