import { type DatabaseReport, summarizeDatabases } from '@memdb/protocol';
import test from 'ava';
import type { Node } from '../../src/node/node.js';
import { registerGauges } from '../../src/node/status.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { RecordingTelemetry } from '../harness/simulator/world/sim-telemetry.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

type Status = { databases: DatabaseReport[] };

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

test('gauges and the status show the keys, memory, limit, proposer and load of each database that is in use', async (t) => {
  const stage = new RedisStage({ nodes: 4 });
  const { cluster, world } = stage;
  cluster.node('n1').reconfigurer?.submit({ kind: 'set', name: 'database.16.max_memory', value: '1MiB' }, false);
  const holds = (name: string): boolean =>
    (cluster.node(name).status() as Status).databases.some(({ database }) => database === 16);
  await world.play(world.nowMs + 1000);
  const holders = cluster.names.filter(holds);
  t.is(holders.length, 3);
  await stage.call(holders[1], ['SELECT', '16']);
  for (let at = 0; at < 50; at++) {
    stage.send(holders[1], [['SET', `k${10 + at}`, 'value']]);
    await world.play(world.nowMs + 100);
  }
  const gauge = (name: string, database?: number) =>
    cluster.ports(holders[0]).telemetry.metric(name, database === undefined ? undefined : { database });
  t.deepEqual([gauge('keys'), gauge('database_keys', 16), gauge('database_limit_bytes', 16)], [1, 50, 2 ** 20]);
  t.deepEqual([gauge('database_keys', 0), gauge('database_keys', 17)], [undefined, undefined]);
  const [summary] = summarizeDatabases(
    cluster.names.flatMap((name) => (cluster.node(name).status() as Status).databases),
  );
  t.like(summary, {
    keys: 50,
    memoryBytes: gauge('database_memory_bytes', 16),
    proposer: cluster.node(holders[1]).number,
  });
  t.is(Math.round(summary.commandsPerSecond ?? 0), 10);
});
