import type { Client } from '@memdb/client';
import test from 'ava';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { ZonesStage } from '../harness/simulator/world/zones-stage.js';

const KEYS = Array.from({ length: 90 }, (_, index) => `key-${index}`);

/** How many of the client's reads of all keys each node gets. */
async function readsByNode(cluster: SimCluster, db: Client): Promise<number[]> {
  const labels = { operation: 'get', consistency: 'one' };
  const count = (): number[] =>
    cluster.names.map((name) => cluster.ports(name).telemetry.metric('operations_total', labels) ?? 0);
  const before = count();
  const reads = Promise.all(KEYS.map((key) => db.get(key, { consistency: 'one' })));
  await cluster.world.settle(reads, cluster.world.nowMs + 10_000);
  return count().map((total, at) => total - before[at]);
}

test('the option zone wins over measurements, and a zone without nodes leaves the choice to them', async (t) => {
  const stage = new ZonesStage(40, { nodes: 3 });
  const named = await stage.client('a', { zone: 'c' });
  t.deepEqual(named.nearestZones, ['c']);
  t.deepEqual(await readsByNode(stage.cluster, named), [0, 0, 90]);
  t.deepEqual((await stage.client('b', { zone: 'elsewhere' })).nearestZones, ['b']);
  await t.throwsAsync(stage.client('a', { zone: '' }), { message: /zone must be the name of a zone/ });
});

test('a client turns to the next nearest zone while its own is down, and returns afterwards', async (t) => {
  const stage = new ZonesStage(40, { nodes: 3 });
  stage.zones.roundTripsMs = [60, 60, 20];
  const db = await stage.client('a');
  stage.cluster.crash('n1');
  t.deepEqual(await readsByNode(stage.cluster, db), [0, 0, 90]);
  stage.cluster.start(['n1']);
  await stage.pass(4000);
  t.deepEqual(await readsByNode(stage.cluster, db), [90, 0, 0]);
});

test('a client switches to a zone that has become nearer, but only when that cannot reorder its calls', async (t) => {
  const stage = new ZonesStage(40, { nodes: 3 });
  stage.world.network.link('app1@a', 'n1').detour(100);
  const db = await stage.client('a');
  await stage.pass(1000);
  t.deepEqual(db.nearestZones, ['b', 'c']);

  const pushes = Array.from({ length: 150 }, async (_, index) => {
    await stage.pause(20 * index);
    if (index === 1) stage.world.heal();
    await db.list('list').pushLast(`${index}`);
  });
  await stage.settle(Promise.all(pushes));
  t.deepEqual(db.nearestZones, ['b', 'c']);
  await stage.pass(2000);
  t.deepEqual(db.nearestZones, ['a']);
  const inOrder = pushes.map((_, index) => `${index}`);
  t.deepEqual(await stage.settle(db.list('list').range(0, -1)), inOrder);
});

test('a client spreads its requests over zones that are about equally near', async (t) => {
  const stage = new ZonesStage(0.4, { nodes: 3 });
  stage.world.network.behaviour.jitterMs = 0.3;
  for (const place of ['a', 'b', 'c']) {
    const reads = await readsByNode(stage.cluster, await stage.client(place));
    t.true(Math.min(...reads) > 15, `${reads}`);
  }
});

test('within one zone, the round trips to the nodes do not change which node a client asks', async (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const [even, uneven] = ['even', 'uneven'].map((name) => libraryClient(cluster, world.createPorts(name, true), {}));
  world.network.link('uneven', 'n1').detour(30);
  await world.play(world.nowMs + 3000);
  const reads = await readsByNode(cluster, even);
  t.true(Math.min(...reads) > 15, `${reads}`);
  t.deepEqual(await readsByNode(cluster, uneven), reads);
});
