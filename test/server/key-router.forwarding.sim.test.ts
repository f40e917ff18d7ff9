import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('no forwarded write fails or is overtaken when its replica changes on the way', (t) => {
  for (const seed of [1, 2, 3]) {
    const world = new SimWorld(seed);
    const cluster = new SimCluster(world, { nodes: 4, initialMembers: 3, replicationFactor: 1 });
    cluster.start(['n1', 'n2', 'n3']);
    cluster.awaitReady();
    const session = new SimSession(cluster);
    const keys = Array.from({ length: 16 }, (_, index) => `key-${index}`);
    const errors = new Set<string | undefined>();
    let round = 0;
    cluster.start(['n4']);
    for (let roundsLeft = 20; roundsLeft > 0; world.run(world.nowMs + 2)) {
      round++;
      for (const key of keys)
        session.to('n2').set(key, `${round}`, LEVEL.quorum, ({ error }) => errors.add(error?.code));
      if (cluster.node('n4').notReadyReason() === undefined) roundsLeft--;
    }
    world.run(world.nowMs + 3000);
    t.deepEqual([...errors], [undefined]);
    t.deepEqual(new Set(keys.map((key) => session.get('n1', key).value)), new Set([`${round}`]));
  }
});
