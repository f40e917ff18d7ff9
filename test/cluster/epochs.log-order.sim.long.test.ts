import { encodeTopology } from '@memdb/protocol';
import test from 'ava';
import { withSetting } from '../../src/cluster/reconfiguration/epoch-transitions.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** Members announce epochs to each other concurrently, and a slow disk takes two of them in one sync. */
test('a node restarts in the newest epoch, even if an older one was announced while that one was being synced', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const epochsOf = (name: string): NonNullable<ReturnType<typeof cluster.node>['epochs']> => {
    const { epochs } = cluster.node(name);
    if (epochs === undefined) throw new Error(`${name} is in no cluster`);
    return epochs;
  };
  const first = epochsOf('n1').current;
  const second = withSetting(first, 'log.level', 'warn');
  const third = withSetting(second, 'log.level', 'error');
  for (const name of ['n2', 'n3']) world.cut('n1', name);
  for (const epoch of [second, third, second]) epochsOf('n1').learnDecidedEpoch(encodeTopology(epoch));
  t.true(world.runUntil(() => epochsOf('n1').current.epoch === third.epoch, world.nowMs + 5000));
  world.run(world.nowMs + 1000);
  cluster.crash('n1', { powerLoss: true });
  world.heal();
  cluster.start(['n1']);
  // The others are still in the first epoch, so n1 cannot learn the later one from them.
  t.true(world.runUntil(() => cluster.node('n1').topology !== undefined, world.nowMs + 20_000));
  t.is(cluster.node('n1').topology?.epoch, third.epoch);
});
