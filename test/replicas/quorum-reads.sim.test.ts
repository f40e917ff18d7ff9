import test from 'ava';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const KEYS = 20;
const READ_EVERY_MS = 0.1;

/**
 * Reads must move to the new epoch before the links to removed nodes are closed. Otherwise they would lose the quorum
 * of next replicas that they are waiting for, and fail although all remaining replicas are up.
 */
test('reads in flight when a reconfiguration is aborted are answered by the remaining replicas', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 6, initialMembers: 3 });
  const initialMembers = ['n1', 'n2', 'n3'];
  cluster.start(initialMembers);
  cluster.awaitReady(initialMembers);
  for (const name of initialMembers) cluster.node(name).reconfigurer?.stop();
  const joiners = ['n4', 'n5', 'n6'];
  cluster.start(joiners);
  const reconfiguration = new SimReconfiguration(cluster);
  const session = new SimSession(cluster);
  for (let key = 0; key < KEYS; key++) session.set('n1', `key-${key}`, 'value');
  reconfiguration.begin(
    'n1',
    joiners.map((name) => reconfiguration.joinOf(name)),
    cluster.names,
  );
  reconfiguration.awaitComplete(cluster.names);
  const clients = initialMembers.map((name) => session.to(name));
  const replies: BareReply[] = [];
  let asked = 0;
  const ask = (): void => {
    if (clients.length === 0) return;
    for (const client of clients) client.get(`key-${asked++ % KEYS}`, LEVEL.quorum, (reply) => replies.push(reply));
    world.at(world.nowMs + READ_EVERY_MS, ask);
  };
  ask();
  reconfiguration.abort('n1', initialMembers);
  clients.length = 0;
  t.true(world.runUntil(() => replies.length === asked, world.nowMs + 5000));
  t.deepEqual(
    replies.filter(({ value }) => value !== 'value'),
    [],
  );
});
