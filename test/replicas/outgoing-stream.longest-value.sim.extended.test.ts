import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const MiB = 1024 * 1024;

/** The value must not exceed the link's buffer limit, or the connection would be reset and resend it for ever. */
test('a value of 64 MiB that was stored while the other replicas were away reaches them', (t) => {
  const world = new SimWorld(1);
  world.network.behaviour.windowBytes = 2 * MiB;
  const cluster = new SimCluster(world, { nodes: 3, segmentBytes: 128 * MiB, valueBytesMax: 64 * MiB });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  session.to('n1');
  for (const other of ['n2', 'n3']) world.cut('n1', other);
  for (let key = 0; key < 7; key++) session.set('n1', `${key}`, 'x'.repeat(MiB), LEVEL.one);
  t.is(session.set('n1', 'long', 'x'.repeat(64 * MiB), LEVEL.one).error, undefined);
  const { lines } = cluster.ports('n1').telemetry;
  const isReset = (): boolean => lines.some(({ event }) => event === 'peer-link-reset');
  world.heal();
  world.runUntil(isReset, world.nowMs + 1500);
  t.false(isReset());
  t.is(session.set('n1', 'short', 'x').error, undefined);
});
