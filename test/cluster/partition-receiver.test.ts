import test from 'ava';
import { SimServers } from '../harness/simulator/world/sim-servers.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/**
 * Otherwise the fill would compare the source with index entries that are about to be erased, find nothing missing, and
 * adopt the source's purge watermark. The source would then hand over nothing below it, and drop the only replica.
 */
test('a partition that returns to a node while it is still being erased there is fetched again', (t) => {
  const world = new SimWorld(1);
  const servers = new SimServers(world, [1], { dropMs: () => 3000 });
  const { cluster } = servers;
  t.true(servers.settle());
  const session = new SimSession(cluster);
  const keys = Array.from({ length: 100 }, (_, index) => `k${index}`);
  for (const key of keys) session.set('n1', key, key);
  for (const key of keys) session.delete('n1', `not ${key}`);
  world.run(world.nowMs + 20_000);
  servers.processes[0] = 2;
  t.true(servers.settle());
  cluster.shutDown('n2');
  servers.processes[0] = 1;
  t.true(servers.settle());
  world.run(world.nowMs + 20_000);
  t.deepEqual(
    keys.filter((key) => session.get('n1', key).value !== key),
    [],
  );
});
