import { type Client, createClient, type MemDbError } from '@memdb/client';
import test from 'ava';
import { simulateOverload } from '../harness/simulator/run/simulate-overload.js';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const VALUE = 'v'.repeat(20_000);
const TICK_MS = 10;
const BYTES_PER_MS = 10_000;

/** Three nodes whose disks make files for 800 writes a second, on lines that take hardly more than that between two of them. */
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
 * Clients used up the room in the log that replication needs: what was refused there was sent again, and again, while more was
 * appended that no quorum ever had. After two seconds nothing was served any more, and everything timed out.
 */
test('at three times what nodes can do they do what they can, and refuse the rest at once', (t) => {
  t.deepEqual(simulateOverload({ seed: 1 }).broken, []);
});

interface Call {
  readonly atMs: number;
  readonly tookMs: number;
  readonly error: MemDbError | undefined;
}

/**
 * For three seconds some clients call `perMs` long writes a millisecond, without waiting; beside them one writes a few bytes every
 * 20 ms.
 */
async function askTooMuch(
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

test('clients that ask for three times as much get what there is, and one beside them hardly notices', async (t) => {
  const { much, little } = await askTooMuch(busyCluster(), 5, 2.4);
  const done = much.filter(({ error, atMs, tookMs }) => error === undefined && atMs + tookMs > 1000);
  t.true(done.length > 1200, `${done.length} writes in the last two seconds`);
  const failed = much.filter(({ error }) => error !== undefined);
  // A little of what is sent before the first refusal comes may be in doubt.
  const settled = failed.filter(({ atMs }) => atMs > 1000);
  t.deepEqual([...new Set(settled.map(({ error }) => error?.outcome))], ['not-applied']);
  t.true(failed.filter(({ error }) => error?.outcome === 'unknown').length < 0.01 * failed.length);
  const quick = failed.filter(({ tookMs }) => tookMs <= 2 * TICK_MS);
  t.true(quick.length > 0.8 * failed.length, `${quick.length} of ${failed.length} refused at once`);
  t.true(little.length > 140 && little.every(({ error }) => error === undefined));
  const slowest = little.map(({ tookMs }) => tookMs).sort((a, b) => b - a);
  t.true((slowest[2] as number) < 250, `${slowest.slice(0, 5)} ms`);
});

/** All that nodes had begun in one turn of their event loops was done before the next turn: a few bytes took 170 ms, up to 430. */
test('however much is asked of nodes that compute all the time, a short write waits for few turns', async (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3, segmentBytes: 16 * 1024 * 1024, durability: 'interval' });
  cluster.start();
  cluster.awaitReady();
  world.run(world.nowMs + 1000);
  // Each writes 1,000 of the long values in a second, and nothing else.
  for (const name of cluster.names) world.disk(name).behaviour.writeMsPerMib = 50;
  const { much, little } = await askTooMuch(cluster, 10, 3);
  const done = much.filter(({ error, atMs, tookMs }) => error === undefined && atMs + tookMs > 1000);
  t.true(done.length > 1600, `${done.length} writes in the last two seconds`);
  t.true(little.every(({ error }) => error === undefined));
  const times = little.filter(({ atMs }) => atMs > 1000).map(({ tookMs }) => tookMs);
  times.sort((a, b) => a - b);
  t.true(times.length > 80);
  const median = times[times.length >> 1] as number;
  t.true(median <= 120, `${median} ms`);
});
