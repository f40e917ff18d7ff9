import test from 'ava';
import type { Node } from '../../src/node/node.js';
import { registerGauges } from '../../src/node/status.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { RecordingTelemetry } from '../harness/simulator/world/sim-telemetry.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('a node reports how many members are unreachable, and how many partitions lack a quorum', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3, partitions: 16 });
  cluster.start();
  cluster.awaitReady();
  const reported = (): (number | undefined)[] =>
    ['members_reachable', 'members_unreachable', 'partitions_without_quorum', 'epochs_behind'].map((name) =>
      cluster.ports('n1').telemetry.metric(name),
    );
  const becomes = (...wanted: number[]): void => {
    world.runUntil(() => String(reported()) === String(wanted), world.nowMs + 30_000);
    t.deepEqual(reported(), wanted);
  };
  becomes(3, 0, 0, 0);
  const refused = { operation: 'set', code: 'storage-full', outcome: 'not-applied' };
  t.is(cluster.ports('n1').telemetry.metric('operations_failed_total', refused), 0, 'before the first error');
  cluster.crash('n2');
  becomes(2, 1, 0, 0);
  cluster.crash('n3');
  becomes(1, 2, 16, 0);
  cluster.start(['n2', 'n3']);
  becomes(3, 0, 0, 0);
});

test('a node that cannot enter the current epoch reports how many epochs it is behind', (t) => {
  const cluster = new SimCluster(new SimWorld(2), { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const { topology, membership, store } = cluster.node('n1');
  const others = membership?.view().map((member) => ({ ...member, epoch: member.number === 3 ? 4 : 1 }));
  const telemetry = new RecordingTelemetry(cluster.world.clock('n1'));
  const node = { topology, membership: { view: () => others }, store, ready: () => undefined };
  registerGauges(node as unknown as Node, telemetry);
  t.is(topology?.epoch, 1);
  t.is(telemetry.metric('epochs_behind'), 3);
});
