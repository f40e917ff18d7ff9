import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const KEYS = 9000;
const TOGETHER = 500;

/** Peers must accept a batch of records even if they hold newer versions for more than 4096 of its records. */
test('replication from a node resumes after a network partition during which all its writes were overwritten', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  const writeAll = (node: string, value: string): void => {
    const client = session.to(node);
    for (let from = 0; from < KEYS; from += TOGETHER) {
      client.together(() => {
        for (let key = from; key < from + TOGETHER; key++) {
          client.set(key.toString(36), value, LEVEL.one, ({ error }) => t.is(error, undefined));
        }
      });
      world.runUntil(() => client.pending === 0, world.nowMs + 5000);
    }
  };
  session.to('n1');
  session.to('n2').counter = 100_000;
  for (const other of ['n2', 'n3']) world.cut('n1', other);
  writeAll('n1', 'a');
  writeAll('n2', 'b');
  world.heal();
  world.run(world.nowMs + 10_000);
  t.is(session.set('n1', 'another', 'c').error, undefined);
  t.is(session.get('n1', '1').value, 'b');
});
