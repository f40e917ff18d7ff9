import test from 'ava';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const DEADLINE_MS = 60_000;

/**
 * Found by seed 1500103838 of the load `moves`: a node that was away heard of its removal with a write under way, sent it to
 * the replicas under the new epoch, and acknowledged it. One of them had purged a deletion with a later stamp by then, since
 * nobody compares with a node that is removed: reads that asked it found nothing.
 */
test('a write that is under way at a node when it hears of its removal is not acknowledged any more', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, replicationFactor: 4 });
  const change = new SimReconfiguration(cluster);
  const session = new SimSession(cluster);
  cluster.start();
  cluster.awaitReady();
  const others = ['n1', 'n2', 'n3'];
  const client = session.to('n4');
  for (const name of others) world.cut('n4', name);
  const replies: BareReply[] = [];
  client.set('key', 'late', LEVEL.quorum, (reply) => replies.push(reply), DEADLINE_MS);
  client.counterAdd('counter', LEVEL.quorum, 1n, (reply) => replies.push(reply), DEADLINE_MS);
  change.begin('n1', [change.removeOf('n4')], others);
  change.awaitComplete(others);
  change.commit('n1', others);
  t.deepEqual(replies, []);

  world.heal();
  t.true(world.runUntil(() => !world.isRunning('n4'), world.nowMs + 20_000));
  t.deepEqual(
    replies.map(({ error }) => error?.outcome),
    ['unknown', 'unknown'],
  );
  t.is(session.get('n1', 'key').value, undefined);
});
