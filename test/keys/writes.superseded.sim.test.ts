import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('a write from a node whose clock is behind wins over one that was acknowledged before it began', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const [behind, ahead] = [session.to('n1'), session.to('n2')];
  world.run(world.nowMs + 2000);
  world.cut('n2', 'n1');
  world.cut('n3', 'n1', { oneWay: true });
  ahead.counter = 10_000;
  t.is(session.set('n2', 'key', 'earlier').error, undefined);
  const errors: unknown[] = [];
  behind.set('key', 'later', LEVEL.quorum, ({ error }) => errors.push(error));
  world.run(world.nowMs + 10);
  world.heal('n3', 'n1');
  world.runUntil(() => errors.length !== 0, world.nowMs + 2000);
  t.deepEqual([errors, session.quorumGet('n3', 'key').value], [[undefined], 'later']);
});
