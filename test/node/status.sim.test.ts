import { clusterHealth, type DatabaseReport, summarizeDatabases } from '@memdb/protocol';
import test from 'ava';
import type { Node } from '../../src/node/node.js';
import { registerGauges } from '../../src/node/status.js';
import { BackupStage } from '../backup/backup-stage.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { RecordingTelemetry } from '../harness/simulator/world/sim-telemetry.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

type Status = { databases: DatabaseReport[]; failuresPerSecond: Record<string, number> };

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

test('health names the databases that refuse writes and the recent failures, but no cache that evicts', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { cluster, world } = stage;
  const pass = (ms: number) => world.play(world.nowMs + ms);
  const statusOf = (name: string) => cluster.node(name).status() as Status;
  const warnings = (): string => {
    const nodes = new Map(
      cluster.names.map((name) => [
        cluster.node(name).number,
        { ...statusOf(name), serves: true, missing: [], limits: [] },
      ]),
    );
    return `${cluster.topology && clusterHealth(cluster.topology, nodes, statusOf('n1').failuresPerSecond).warnings.join('\n')}`;
  };
  for (const [database, eviction] of Object.entries({ 16: 'allkeys-lru', 17: 'volatile-lru', 18: 'noeviction' })) {
    for (const [name, value] of Object.entries({ eviction, max_memory: '65536' }))
      cluster.node('n1').reconfigurer?.submit({ kind: 'set', name: `database.${database}.${name}`, value }, false);
    await pass(1000);
    await stage.call('n1', ['SELECT', database]);
    for (let at = 0; at < 60; at++) await stage.call('n1', ['SET', `k${at}`, 'x'.repeat(2000)]);
  }
  t.regex(
    warnings(),
    /^database 17 has reached its limit.*\ndatabase 18 has reached .*database.18.max_memory.*\n\d operations a second fail with memory-full$/,
  );
  t.is(cluster.ports('n1').telemetry.metric('database_limit_state', { database: 16 }), 0);
  t.true(Number(cluster.ports('n1').telemetry.metric('database_limit_state', { database: 18 })) > 0);
  await stage.call('n1', ['FLUSHALL']);
  await pass(11_000);
  t.is(warnings(), '');
});

test("a restricted key is not told a node's findings, which may name other access keys", async (t) => {
  const stage = new BackupStage();
  const restricted = await stage.restricted({ read: ['a'] });
  t.deepEqual((await stage.settle(stage.db.admin.status(1))).findings, { problems: [], warnings: [] });
  t.is((await stage.settle(restricted.admin.status(1))).findings, undefined);
});
