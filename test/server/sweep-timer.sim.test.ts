import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('after a join, a node at rest starts few timers, does not seem busy, and still keeps a short deadline', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, initialMembers: 3 });
  cluster.start();
  cluster.awaitReady();
  const connection = new SimSession(cluster).to('n1');
  world.run(world.nowMs + 5000);
  const { timers } = cluster.ports('n1');
  const start = timers.start.bind(timers);
  let started = 0;
  timers.start = (ms, callback) => {
    started++;
    return start(ms, callback);
  };
  world.run(world.nowMs + 1000);
  t.true(started > 0 && started < 60, `${started} timers`);
  const { replication, number } = cluster.node('n1');
  t.false(replication?.health.reportOf(number)?.isBusy);

  // Just after a sweep, the next one is farthest away.
  const sweptMs = replication?.health.clock.nowMs;
  world.runUntil(() => replication?.health.clock.nowMs !== sweptMs, world.nowMs + 1000);
  for (const name of ['n2', 'n3', 'n4']) world.pause(name);
  const codes: (string | undefined)[] = [];
  connection.set('key', 'value', LEVEL.quorum, ({ error }) => codes.push(error?.code), 30);
  world.run(world.nowMs + 70);
  t.deepEqual(codes, ['timeout']);
});

test('resting nodes seldom ping other copysets, and still hear soon of a member that falls silent', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 9 });
  cluster.start();
  cluster.awaitReady();
  world.run(world.nowMs + 4000);
  const before = world.network.messages;
  world.run(world.nowMs + 4000);
  const perSecond = (world.network.messages - before) / 9 / 4;
  t.true(perSecond < 25, `${perSecond} messages`);
  const [silent, ...others] = cluster.names.map((name) => cluster.node(name));
  world.pause('n1');
  t.true(
    world.runUntil(
      () => others.every(({ membership }) => membership?.reachable(silent.number) === false),
      world.nowMs + 3000,
    ),
  );
});
