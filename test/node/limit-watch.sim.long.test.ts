import { type ClusterHealth, clusterHealth, type LimitReport, type NodeHealth, type PurgeBlock } from '@memdb/protocol';
import test from 'ava';
import { SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const MiB = 2 ** 20;
const SMALL = { nodes: 1, partitions: 4, segmentBytes: MiB / 4, valueBytesMax: 100_000 };

interface Status {
  readonly ready: true | string;
  readonly limits: LimitReport[];
  readonly purgeBlock?: PurgeBlock;
  readonly members: { number: number; reachable: boolean }[];
}

function started(options: SimClusterOptions) {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, options);
  cluster.start();
  cluster.awaitReady();
  const status = (name = 'n1') => cluster.node(name).status() as Status;
  const { telemetry } = cluster.ports('n1');
  return {
    ...{ world, cluster, telemetry, session: new SimSession(cluster) },
    wait: (ms: number) => world.run(world.nowMs + ms),
    limit: (name: string) => status().limits.find((limit) => limit.name === name) as LimitReport,
    logged: (name: string) => telemetry.lines.filter(({ fields }) => fields.limit === name).map(({ event }) => event),
    health: (names = cluster.names): ClusterHealth => {
      const nodes = names.map((name): [number, NodeHealth] => {
        const { ready, limits, members, purgeBlock } = status(name);
        const missing = members.filter(({ reachable }) => !reachable).map(({ number }) => number);
        return [cluster.node(name).number, { serves: ready === true, limits, missing, purgeBlock }];
      });
      return clusterHealth(cluster.topology ?? (undefined as never), new Map(nodes));
    },
  };
}

test('a node warns before max_entries, reports when it refuses new keys, and reports when it accepts them again', (t) => {
  const { session, limit, logged, health, wait, telemetry } = started({ nodes: 3, partitions: 4, entriesMax: 10 });
  const fill = (from: number, to: number): void => {
    for (let at = from; at < to; at++) t.is(session.set('n1', `k${at}`, 'v').error, undefined);
    wait(1100);
  };
  fill(0, 7);
  t.like(health(), { level: 'ok', warnings: [] });
  fill(7, 8);
  t.is(health().level, 'ok');
  t.regex(
    health().warnings.join(),
    /^nodes 1, 2, 3: storage.max_entries \(10\) is nearly reached, with 2 left: delete/,
  );
  fill(8, 10);
  t.like(health(), { level: 'critical', unwritable: 4, unavailable: 0 });
  t.regex(health().problems.join(), /storage.max_entries \(10\) is reached, .* raise it and restart the node/);
  t.is(session.set('n1', 'one more', 'v').error?.code, 'memory-full');
  t.is(telemetry.metric('limit_state', { limit: 'max_entries' }), 2);
  t.is(telemetry.metric('limit_used_ratio', { limit: 'max_entries' }), 1);
  for (let at = 0; at < 5; at++) session.delete('n1', `k${at}`);
  t.like(limit('max_entries'), { state: 'ok', used: 5, max: 10 });
  wait(1100);
  t.is(health().level, 'ok');
  t.deepEqual(logged('max_entries'), ['limit-near', 'limit-reached', 'limit-ok']);
});

test('max_memory is reported as reached while a value of average size would not fit, even if nothing is written', (t) => {
  const { session, limit, logged, health, wait } = started({ ...SMALL, memoryBytesMax: 4 * MiB });
  let keys = 0;
  while (session.set('n1', `k${keys}`, 'x'.repeat(50_000)).error?.code !== 'memory-full') {
    keys++;
    wait(200);
  }
  t.is(health().level, 'critical');
  wait(30_000);
  t.regex(limit('max_memory').message, /^storage.max_memory \(4.00 MiB\) is reached, and writes are refused/);
  while (keys-- > 0) session.delete('n1', `k${keys}`);
  wait(30_000);
  t.is(health().level, 'ok');
  t.deepEqual(logged('max_memory'), ['limit-near', 'limit-reached', 'limit-ok']);
});

test('max_memory counts as reached for ten seconds after a large value was refused, though small ones fit', (t) => {
  const { cluster, session, limit, wait } = started({ ...SMALL, memoryBytesMax: MiB });
  const { store } = cluster.node('n1');
  for (let at = 0; (store?.accountedBytes ?? 0) < MiB - 90_000; at++) session.set('n1', `k${at}`, 'x'.repeat(5000));
  t.is(limit('max_memory').state, 'near');
  t.is(session.set('n1', 'large', 'x'.repeat(99_000)).error?.code, 'memory-full');
  wait(8000);
  t.is(limit('max_memory').state, 'reached');
  wait(4000);
  t.is(limit('max_memory').state, 'near');
});

test('a full cache that evicts is healthy, and logs no warning', (t) => {
  for (const bound of [{ entriesMax: 20 }, { memoryBytesMax: 4 * MiB }]) {
    const { session, health, wait, telemetry } = started({ ...SMALL, eviction: 'lru', ...bound });
    for (let at = 0; at < 200; at++) {
      t.is(session.set('n1', `k${at}`, 'x'.repeat(30_000)).error, undefined);
      wait(50);
      t.like(health(), { level: 'ok', warnings: [] });
    }
    t.true((telemetry.metric('evictions_total') ?? 0) > 50);
    t.is(telemetry.logged('limit-near') + telemetry.logged('limit-reached'), 0);
  }
});

test('a full node with eviction on reports its limit as ok while its log grows, and as reached once it is idle', (t) => {
  const { cluster, session, limit, wait } = started({ ...SMALL, eviction: 'lru', entriesMax: 20 });
  const setFull = (value: boolean) =>
    Object.defineProperty(cluster.node('n1').store, 'isFull', { value, configurable: true });
  const append = (): void => {
    session.delete('n1', 'key');
    wait(500);
  };
  for (let at = 0; at < 3; at++) append();
  setFull(true);
  for (let at = 0; at < 6; at++) {
    append();
    t.is(limit('max_entries').state, 'ok');
  }
  wait(3000);
  t.regex(limit('max_entries').message, /is reached, .* eviction frees too little/);
  setFull(false);
  t.is(limit('max_entries').state, 'ok');
});

test('the disk limit stays reached until space is freed, and one full node of three degrades the cluster', (t) => {
  const { world, session, limit, logged, health, wait } = started({ ...SMALL, nodes: 3 });
  const disk = world.disk('n1');
  disk.behaviour.capacityBytes = disk.usedBytes() + 1000;
  wait(1100);
  t.regex(limit('disk').message, /disk is nearly reached, with 0.977 KiB left: free space/);
  while (session.set('n1', 'large', 'x'.repeat(20_000)).error?.code !== 'storage-full');
  wait(1100);
  t.like(health(), { level: 'degraded', unwritable: 0 });
  t.regex(health().problems.join(), /^node 1: the capacity of the disk is reached, and writes are refused/);
  disk.behaviour.capacityBytes = 1e12;
  wait(12_000);
  t.is(health().level, 'ok');
  t.deepEqual(logged('disk'), ['limit-near', 'limit-reached', 'limit-ok']);
});

test('the maximum size of the log is reported among the resource limits, even if no limit is configured', (t) => {
  const { cluster, limit, health } = started(SMALL);
  t.true(limit('log').max > 15 * 2 ** 30 && limit('log').used < 10 * MiB);
  // Filling the log would take 16 GiB.
  Object.defineProperty(cluster.node('n1').store, 'unusedBytes', { value: 0 });
  t.is(health().level, 'critical');
  t.regex(health().problems.join(), /the most that one node can hold .* is reached, .* raise node.processes/);
});

test('a node at its connection limit reports its health as degraded', (t) => {
  const { cluster, session, health } = started(SMALL);
  const node = cluster.node('n1');
  node.reloadKeysAndLimits({ ...node.config, limits: { ...node.config.limits, connectionsMax: 1 } });
  t.is(health().level, 'ok');
  session.set('n1', 'key', 'value');
  t.is(health().level, 'degraded');
  t.regex(health().problems.join(), /limits.max_connections \(1\) is reached, and new clients are refused/);
});

test('a node that the others cannot dial names the address to open, in its log and its readiness message', (t) => {
  const { cluster, wait } = started({ nodes: 2, initialMembers: 1, partitions: 4 });
  wait(10_000);
  t.is(cluster.ports('n2').telemetry.logged('address-unreachable'), 0);
  const lone = new SimCluster(new SimWorld(2), { nodes: 2, initialMembers: 1, seeds: ['n1'], partitions: 4 });
  lone.start(['n1']);
  lone.start(['n2'], 'n2', 'closed');
  lone.world.run(20_000);
  t.regex(
    lone.node('n2').notReadyReason() ?? '',
    /^node 1 runs, but does not connect to this node at closed:\d+: open that port/,
  );
  t.is(lone.ports('n2').telemetry.logged('address-unreachable'), 1);
});

test('while a member is down and blocks tombstone purging, status and a metric forecast when memory will be full', (t) => {
  const { cluster, session, health, wait, telemetry, limit } = started({
    ...SMALL,
    nodes: 3,
    memoryBytesMax: 16 * MiB,
  });
  const fullIn = () => telemetry.metric('purge_blocked_full_in_seconds') ?? Number.NaN;
  let keys = 0;
  /** Deletes a key of 1,000 bytes each second. */
  const churn = (seconds: number): void => {
    for (let at = 0; at < seconds; at++) {
      t.is(session.delete('n1', `${keys++}`.padEnd(1000)).error, undefined);
      wait(1000);
    }
  };
  churn(10);
  t.deepEqual([health().warnings, fullIn()], [[], -1]);
  cluster.crash('n3');
  churn(80);
  const { used, max } = limit('max_memory');
  t.true(Math.abs(fullIn() / ((max - used) / 1030) - 1) < 0.1, `${fullIn()} s`);
  t.regex(
    health(['n1', 'n2']).warnings.join(),
    /^nodes 1, 2: deleted .* storage.max_memory \(16.*\) is reached in 4 hours$/,
  );
  wait(70_000);
  t.regex(health(['n1', 'n2']).warnings.join(), /does not grow now$/);
  cluster.start(['n3']);
  wait(20_000);
  t.deepEqual([health().warnings, fullIn()], [[], -1]);
});
