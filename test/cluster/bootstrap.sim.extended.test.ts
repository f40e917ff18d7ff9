import test from 'ava';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const SEEDS = 40;
const HOUR_MS = 3_600_000;

/** The distinct values of epoch 1 on all nodes, in memory and on disk. More than one means two clusters. */
function epochs(cluster: SimCluster): Set<string> {
  return new Set(
    cluster.names.flatMap((name) => {
      const node = cluster.node(name);
      const { clusterId = [], hashSeed = 0 } = node.topology ?? {};
      const durable = Buffer.from(node.store?.meta('epoch') ?? []);
      return [`${Buffer.from(clusterId).toString('hex')} ${hashSeed} ${durable.toString('hex')}`];
    }),
  );
}

test('initial members that start, hang and lose power at any step agree on one epoch 1, which survives restarts', (t) => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const world = new SimWorld(seed);
    const { random } = world;
    const cluster = new SimCluster(world, { nodes: seed % 3 === 0 ? 5 : 3 });
    for (const name of cluster.names) {
      // A disk so slow that a member is asked again before its pledge is durable.
      if (random.chance(0.3)) Object.assign(world.disk(name).behaviour, { slowChance: 0.5, slowMs: 700 });
      world.at(random.below(600), () => cluster.start([name]));
      for (let crash = random.below(4); crash > 0; crash--) {
        const atMs = 600 + random.below(1500);
        world.at(atMs, () => {
          if (world.isRunning(name)) cluster.crash(name, { powerLoss: random.chance(0.5) });
        });
        world.at(atMs + random.below(700), () => {
          if (!world.isRunning(name)) cluster.start([name]);
        });
      }
    }
    world.run(3000);
    cluster.awaitReady();
    t.is(epochs(cluster).size, 1, `seed ${seed}`);
    for (const name of cluster.names) cluster.crash(name);
    cluster.start();
    cluster.awaitReady();
    t.is(epochs(cluster).size, 1, `seed ${seed}, after a restart`);
  }
});

test('initial members that start an hour apart, and other nodes that start earlier, form one cluster', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 5, initialMembers: 3 });
  for (const name of ['n4', 'n1', 'n5', 'n3']) {
    cluster.start([name]);
    world.run(world.nowMs + HOUR_MS / 2);
    t.is(cluster.topology, undefined, 'two of three founders are no cluster');
  }
  cluster.start(['n2']);
  const isWhole = (): boolean =>
    cluster.names.every((name) => cluster.node(name).notReadyReason() === undefined) &&
    cluster.topology?.pending === undefined;
  t.true(world.runUntil(isWhole, world.nowMs + 60_000), cluster.log());
  cluster.awaitReady();
  t.is(cluster.members.length, 5);
  t.is(epochs(cluster).size, 1);
});
