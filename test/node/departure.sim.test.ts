import test from 'ava';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const DEADLINE_MS = 60_000;

/**
 * A removed node must not replicate and acknowledge a write under the new epoch. Purges no longer wait for that node,
 * so a replica may have purged a deletion with a later stamp, and reads there would find nothing (seed 1500103838 of
 * the load `moves`).
 */
test('a write in flight is not acknowledged once its coordinator learns that it was removed', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, replicationFactor: 4 });
  const reconfiguration = new SimReconfiguration(cluster);
  const session = new SimSession(cluster);
  cluster.start();
  cluster.awaitReady();
  const others = ['n1', 'n2', 'n3'];
  const client = session.to('n4');
  for (const name of others) world.cut('n4', name);
  const replies: BareReply[] = [];
  client.set('key', 'late', LEVEL.quorum, (reply) => replies.push(reply), DEADLINE_MS);
  client.counterAdd('counter', LEVEL.quorum, 1n, (reply) => replies.push(reply), DEADLINE_MS);
  reconfiguration.begin('n1', [reconfiguration.removeOf('n4')], others);
  reconfiguration.awaitComplete(others);
  reconfiguration.commit('n1', others);
  t.deepEqual(replies, []);

  world.heal();
  t.true(world.runUntil(() => !world.isRunning('n4'), world.nowMs + 20_000));
  t.deepEqual(
    replies.map(({ error }) => error?.outcome),
    ['unknown', 'unknown'],
  );
  t.is(session.get('n1', 'key').value, undefined);
});
