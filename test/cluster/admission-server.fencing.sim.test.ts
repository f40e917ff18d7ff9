import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

function running(seed: number) {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes: 4, initialMembers: 3 });
  cluster.start(['n1', 'n2', 'n3']);
  cluster.awaitReady();
  const until = (what: () => boolean) => world.runUntil(what, world.nowMs + 10_000);
  const n1 = cluster.node('n1');
  return { world, cluster, until, n1, link: n1.membership?.links[3] };
}

test("a delayed write from a node's old process is not stored once the node's restart is known", (t) => {
  const { world, cluster, until, n1, link } = running(1);
  const { uuid } = cluster.node('n3');
  t.is(link?.generation, 1);
  // The write stays in the network. It reaches neither n2 nor the disk of n3.
  const client = new SimSession(cluster).to('n3');
  const disk = world.disk('n3').backup();
  world.cut('n3', 'n1', { oneWay: true });
  world.cut('n3', 'n2', { oneWay: true });
  let isAnswered = false;
  client.set('late', 'value', LEVEL.one, () => {
    isAnswered = true;
  });
  t.true(until(() => isAnswered));
  world.reset('n3', 'n2');
  cluster.crash('n3', { machineDown: true });
  world.disk('n3').restore(disk);
  world.heal('n3', 'n2');
  cluster.start(['n3']);
  t.true(until(() => n1.membership?.swim.others.get(uuid)?.generation === 2));
  world.run(world.nowMs + 1);
  t.is(link?.generation, 0);

  world.heal();
  t.true(until(() => link?.generation === 2));
  world.run(world.nowMs + 1000);
  t.is(n1.store?.stats().keys, 0);
});

test('a clone of a running node is never admitted, and does not get the original node fenced off', (t) => {
  const { world, cluster, until, link } = running(2);
  const connections = () => [...(cluster.node('n1').server?.sessions ?? [])];
  const before = connections().filter(({ identity }) => identity === cluster.node('n3').uuid);
  world.disk('n4').restore(world.disk('n3').backup());
  cluster.start(['n4']);
  t.true(until(() => cluster.fatal.has('n4') || link?.generation !== 1));
  t.is(link?.generation, 1);
  t.true(before.some(({ closed }) => !closed));
  t.deepEqual([...cluster.fatal.keys()], ['n4']);
});

test('a node does not count on a restarted member until a majority has admitted its new process', (t) => {
  const world = new SimWorld(3);
  const cluster = new SimCluster(world, { nodes: 5 });
  cluster.start();
  cluster.awaitReady();
  const { membership } = cluster.node('n1');
  const { uuid } = cluster.node('n2');
  const isReachable = () => membership?.view().find((member) => member.uuid === uuid)?.reachable === true;
  for (const name of ['n2', 'n3', 'n4', 'n5']) cluster.crash(name, { powerLoss: false });
  t.true(world.runUntil(() => !isReachable(), world.nowMs + 5000));
  cluster.start(['n2']);
  t.false(world.runUntil(isReachable, world.nowMs + 5000));
  t.true(membership?.links.some((link) => link?.peer?.identity === uuid));
  cluster.start(['n3']);
  t.true(world.runUntil(isReachable, world.nowMs + 10_000));
});
