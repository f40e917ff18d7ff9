import test from 'ava';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimChange } from '../harness/simulator/world/sim-change.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const KEYS = 20;
const READ_EVERY_MS = 0.1;

/**
 * A node that entered the epoch let go of the nodes that it does not name, before anything else heard of it: reads that were
 * under way had lost the quorum of next owners that they were still waiting for, and failed with all owners there.
 */
test('reads that are under way when a change is aborted are answered by the owners that stay', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 6, founders: 3 });
  const founders = ['n1', 'n2', 'n3'];
  cluster.start(founders);
  cluster.awaitReady(founders);
  for (const name of founders) cluster.node(name).changes?.stop();
  const joiners = ['n4', 'n5', 'n6'];
  cluster.start(joiners);
  const change = new SimChange(cluster);
  const session = new SimSession(cluster);
  for (let key = 0; key < KEYS; key++) session.set('n1', `key-${key}`, 'value');
  change.begin(
    'n1',
    joiners.map((name) => change.joinOf(name)),
    cluster.names,
  );
  change.awaitComplete(cluster.names);
  const clients = founders.map((name) => session.to(name));
  const replies: BareReply[] = [];
  let asked = 0;
  const ask = (): void => {
    if (clients.length === 0) return;
    for (const client of clients) client.get(`key-${asked++ % KEYS}`, LEVEL.quorum, (reply) => replies.push(reply));
    world.at(world.nowMs + READ_EVERY_MS, ask);
  };
  ask();
  change.abort('n1', founders);
  clients.length = 0;
  t.true(world.runUntil(() => replies.length === asked, world.nowMs + 5000));
  t.deepEqual(
    replies.filter(({ value }) => value !== 'value'),
    [],
  );
});
