import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { startSecondProcess } from '../harness/simulator/faults/second-process.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('a second process on the disk of a running or paused node is refused and changes nothing', (t) => {
  const world = new SimWorld(26);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  world.pause('n2');
  for (const name of cluster.names) {
    const before = world.disk(name).backup();
    startSecondProcess(cluster, name);
    t.true(isDeepStrictEqual(world.disk(name).backup(), before));
  }
  world.resume('n2');
  cluster.crash('n3');
  t.throws(
    () => startSecondProcess(cluster, 'n3'),
    { message: /is not refused/ },
    'once the first has ended it starts',
  );
});
