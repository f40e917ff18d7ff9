import test from 'ava';
import { simulateObsoleteRequests } from '../harness/simulator/scenarios/obsolete-requests.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const NODES = ['n1', 'n2', 'n3'];

/** Two of three nodes are dead, and the third one knows. */
function withTwoDead(seed: number): { cluster: SimCluster; world: SimWorld } {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  for (const name of ['n2', 'n3']) cluster.crash(name, { powerLoss: false });
  const { membership } = cluster.node('n1');
  world.runUntil(() => [2, 3].every((node) => membership?.reachable(node) === false), world.nowMs + 20_000);
  return { cluster, world };
}

test('dead nodes that are queued for removal stay if they are restarted, together or one by one', (t) => {
  for (const apartMs of [0, 1, 300, 5000]) {
    const { cluster, world } = withTwoDead(1);
    const { reconfigurer } = cluster.node('n1');
    for (const node of [2, 3]) t.is(reconfigurer?.submit({ kind: 'remove', node }, false), undefined);
    world.run(world.nowMs + 8000);
    for (const name of ['n2', 'n3']) {
      cluster.start([name]);
      world.run(world.nowMs + apartMs);
    }
    cluster.awaitReady(NODES);
    world.run(world.nowMs + 30_000);
    t.deepEqual([...cluster.members], NODES, `${apartMs} ms apart`);
    t.true(NODES.every((name) => world.isRunning(name)));
    t.is(cluster.topology?.pending, undefined);
    t.deepEqual(reconfigurer?.waiting, []);
  }
});

test('with two nodes dead, the queued removal of one proceeds once the other is restarted', (t) => {
  const { cluster, world } = withTwoDead(2);
  t.is(cluster.node('n1').reconfigurer?.submit({ kind: 'remove', node: 3 }, false), undefined);
  cluster.start(['n2']);
  const isGone = (): boolean => cluster.members.length === 2 && cluster.topology?.pending === undefined;
  t.true(world.runUntil(isGone, world.nowMs + 30_000), cluster.log());
});

test('when operators revise queued requests, the last one wins, and dead nodes that come back are not removed', (t) => {
  for (const seed of [3, 5]) {
    t.deepEqual(simulateObsoleteRequests({ seed }).broken, [], `npm run sim -- --workload wishes --seed ${seed}`);
  }
});
