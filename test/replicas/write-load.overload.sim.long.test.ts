import { type Client, createClient, type MemDbError } from '@memdb/client';
import test from 'ava';
import { simulateOverload } from '../harness/simulator/scenarios/overload.js';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const VALUE = 'v'.repeat(20_000);
const TICK_MS = 10;
const BYTES_PER_MS = 10_000;

/** Three nodes whose disks allocate log files for 800 writes a second, on links that carry hardly more. */
function busyCluster(): SimCluster {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3, segmentBytes: 16 * 1024 * 1024 });
  cluster.start();
  cluster.awaitReady();
  world.run(world.nowMs + 1000);
  for (const name of cluster.names) {
    world.disk(name).behaviour.preallocateMsPerMib = 50;
    for (const other of cluster.names) if (other !== name) world.network.link(name, other).clog(BYTES_PER_MS);
  }
  return cluster;
}

/**
 * Clients must not use up the log space that replication needs. Refused streams would be resent again and again while
 * more writes without a quorum are appended, until every request times out.
 */
test('nodes offered three times their write capacity keep their throughput, and refuse the excess at once', (t) => {
  t.deepEqual(simulateOverload({ seed: 1 }).broken, []);
});

interface Call {
  readonly atMs: number;
  readonly tookMs: number;
  readonly error: MemDbError | undefined;
}

/**
 * For three seconds some clients send `perMs` long writes a millisecond without waiting, while another client writes a
 * few bytes every 20 ms.
 */
async function overload(
  cluster: SimCluster,
  clients: number,
  perMs: number,
): Promise<{ much: Call[]; little: Call[] }> {
  const { world } = cluster;
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const connect = async (name: string): Promise<Client> => {
    const db = createClient({ ports: world.createPorts(name), seeds, key: TEST_KEYS.client });
    await world.settle(db.ready(), world.nowMs + 5000);
    return db;
  };
  const greedy = await Promise.all(Array.from({ length: clients }, (_, index) => connect(`greedy-${index}`)));
  const modest = await connect('modest');
  const startMs = world.nowMs;
  const note = (calls: Call[], operation: Promise<void>): void => {
    const atMs = world.nowMs - startMs;
    const end = (error?: MemDbError): void => {
      calls.push({ atMs, tookMs: world.nowMs - startMs - atMs, error });
    };
    operation.then(() => end(), end);
  };
  const much: Call[] = [];
  const little: Call[] = [];
  let called = 0;
  for (let tick = 0; tick < 300; tick++) {
    for (; called < (world.nowMs - startMs) * perMs; called++) {
      note(much, (greedy[called % greedy.length] as Client).set(`key-${called}`, VALUE));
    }
    if (tick % 2 === 0) note(little, modest.set(`modest-${tick}`, 'x'));
    world.run(world.nowMs + TICK_MS);
    await new Promise((resolve) => setImmediate(resolve));
  }
  return { much, little };
}

test('clients that send three times the capacity get the full throughput, and hardly slow down a light client', async (t) => {
  const { much, little } = await overload(busyCluster(), 5, 2.4);
  const done = much.filter(({ error, atMs, tookMs }) => error === undefined && atMs + tookMs > 1000);
  t.true(done.length > 1200, `${done.length} writes in the last two seconds`);
  const failed = much.filter(({ error }) => error !== undefined);
  t.deepEqual([...new Set(failed.map(({ error }) => error?.outcome))], ['not-applied']);
  const quick = failed.filter(({ tookMs }) => tookMs <= 2 * TICK_MS);
  t.true(quick.length > 0.8 * failed.length, `${quick.length} of ${failed.length} refused at once`);
  t.true(little.length > 140 && little.every(({ error }) => error === undefined));
  const slowest = little.map(({ tookMs }) => tookMs).sort((a, b) => b - a);
  t.true((slowest[2] as number) < 250, `${slowest.slice(0, 5)} ms`);
});

/** A turn of the event loop finishes all writes that it began. Without a limit a short write waits 170 to 430 ms. */
test('a short write waits only a few turns of the event loop on CPU-bound nodes, whatever the load', async (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3, segmentBytes: 16 * 1024 * 1024, durability: 'interval' });
  cluster.start();
  cluster.awaitReady();
  world.run(world.nowMs + 1000);
  // Each node can write 1,000 of the long values a second, and has no time for anything else.
  for (const name of cluster.names) world.disk(name).behaviour.writeMsPerMib = 50;
  const { much, little } = await overload(cluster, 10, 3);
  const done = much.filter(({ error, atMs, tookMs }) => error === undefined && atMs + tookMs > 1000);
  t.true(done.length > 1600, `${done.length} writes in the last two seconds`);
  t.true(little.every(({ error }) => error === undefined));
  const times = little.filter(({ atMs }) => atMs > 1000).map(({ tookMs }) => tookMs);
  times.sort((a, b) => a - b);
  t.true(times.length > 80);
  const median = times[times.length >> 1] as number;
  t.true(median <= 120, `${median} ms`);
});
