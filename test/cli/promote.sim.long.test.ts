import type { WireTopology } from '@memdb/protocol';
import test from 'ava';
import { partitionOfDatabase } from '../../src/cluster/epochs/application-weights.js';
import { preferenceListsOf } from '../../src/cluster/epochs/epoch-roles.js';
import { Applications } from '../../src/provisioning/applications.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { simulatePromotions } from '../harness/simulator/scenarios/promotions.js';
import { SimZones } from '../harness/simulator/world/sim-zones.js';
import { running } from './simulated-cli.js';

function without(nodes: number, dead: readonly string[], zones?: SimZones) {
  const stage = running({ nodes }, false, zones);
  const pass = (ms: number) => stage.world.run(stage.world.nowMs + ms);
  pass(1500);
  for (const name of dead) stage.cluster.crash(name);
  pass(2000);
  return { ...stage, pass };
}

test.serial('promote shows the loss, asks, and ends the nodes that return, which keep their data', async (t) => {
  const { memdb, cluster, world, lostKeys, pass } = without(3, ['n2', 'n3']);
  t.regex((await memdb('status')).text, /memdb promote/);
  t.regex(
    (await memdb('promote', '--dry-run')).text,
    /in step with those up to \d s.*In 16 of 16 partitions.*Nothing was changed/s,
  );
  t.regex((await memdb('promote')).text, /add --yes/);
  t.is(cluster.topology?.epoch, 1);
  t.like(await memdb('promote', '--yes'), { code: 0 });
  t.deepEqual(lostKeys(), []);
  t.regex((await memdb('status')).text, /each key has 1 of the 3 replicas/);
  cluster.start(['n2', 'n3']);
  pass(2000);
  t.regex(cluster.departed.get('n2')?.message ?? '', /gone on without it/);
  world.cut('n1', 'n2');
  cluster.start(['n2']);
  t.is(cluster.node('n2').store?.stats().keys, 30);
  pass(500);
  t.deepEqual(
    ['n2', 'n3'].filter((name) => world.isRunning(name)),
    [],
  );
});

test.serial('promote refuses while the others answer the operator or a survivor, and with a majority', async (t) => {
  const { memdb, cluster, world, pass } = without(3, [], new SimZones([1, 1, 1]));
  t.regex((await memdb('promote', '--yes')).text, /all nodes answer/);
  t.regex((await memdb('promote', '--zone', 'd')).text, /no zone "d"; the cluster has a, b, c/);
  for (const asker of ['operator', 'n1']) {
    for (const name of ['n2', 'n3']) world.cut(asker, name);
    pass(2500);
    t.regex((await memdb('promote', '--zone', 'a', '--yes')).text, /node 2 .* node 3 .* still answer/);
    world.heal();
  }
  cluster.crash('n3');
  pass(4000);
  t.regex((await memdb('promote', '--yes')).text, /has its majority .* memdb remove 3$/m);
  t.is(cluster.topology?.epoch, 1);
});

test.serial('a standby that has restarted is promoted without copying, and rebalance adds replicas', async (t) => {
  const { memdb, cluster, lostKeys, pass } = without(6, ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'], new SimZones([1, 1, 1]));
  cluster.start(['n1']);
  pass(3000);
  t.regex((await memdb('promote', '--zone', 'a', '--yes')).text, /no answer from node 4/);
  cluster.start(['n4']);
  t.regex((await memdb('promote', '--zone', 'a', '--yes')).text, /unknown time.*the cluster serves/s);
  t.is(cluster.replicationFactor, 1);
  await memdb('rebalance', '--yes');
  t.is(cluster.replicationFactor, 2);
  t.deepEqual(lostKeys(), []);
});

test.serial(
  'remove --accept-loss rebuilds the partitions that have one replica left, and cannot be aborted',
  async (t) => {
    const { memdb, cluster, lostKeys } = without(5, ['n4', 'n5']);
    t.regex((await memdb('status')).text, /memdb remove 4 5 --accept-loss/);
    t.regex((await memdb('remove', '4', '5', '--yes')).text, /memdb remove 4 5 --accept-loss/);
    t.like(await memdb('remove', '4', '5', '--accept-loss', '--yes', '--no-wait'), { code: 0 });
    t.regex(cluster.node('n1').reconfigurer?.submit({ kind: 'abort' }, false) ?? '', /cannot be undone/);
    cluster.start(['n4', 'n5']);
    t.true(cluster.world.runUntil(() => cluster.topology?.nodes.length === 3, cluster.world.nowMs + 10_000));
    t.is(cluster.replicationFactor, 3);
    t.deepEqual(lostKeys(), []);
  },
);

test.serial('partitions without a replica are named, and are empty only with --accept-empty', async (t) => {
  const { memdb, cluster, lostKeys } = without(4, ['n2', 'n3', 'n4']);
  const { emptyPartitions } = JSON.parse((await memdb('promote', '--dry-run', '--json')).text);
  t.regex(
    (await memdb('promote', '--yes')).text,
    new RegExp(`4 of 16 partitions have no replica left: ${emptyPartitions.join(', ')}\\. .*--accept-empty`),
  );
  const kept = cluster.node('n1').store?.stats().keys ?? 0;
  t.like(await memdb('promote', '--yes', '--accept-empty'), { code: 0 });
  t.is(lostKeys().length, 30 - kept);
});

test.serial('status gives the lag of each zone, and warns of two equal sites', async (t) => {
  const { memdb, cluster, world, session, pass } = without(3, [], new SimZones([1, 70, 70]));
  const lag = () => cluster.ports('n1').telemetry.metric('zone_lag_seconds', { of: 'c' }) ?? -1;
  t.regex((await memdb('status')).text, /c: node 3; lag 0.00 s; the cluster survives its loss; has every partition/);
  world.network.link('n1', 'n3').clog(20);
  for (let at = 0; at < 20; at++) session.set('n1', `long${at}`, 'x'.repeat(10_000));
  pass(3000);
  t.is(Math.round(lag()), 3);
  world.heal();
  pass(12_000);
  t.is(lag(), 0);
  const two = without(2, [], new SimZones([1, 1, 1]));
  t.regex(
    (await two.memdb('status')).text,
    /loss of either zone, "a" or "b", is an outage.*its loss would stop the cluster/s,
  );
  t.is(two.cluster.ports('n1').telemetry.metric('zone_loss_stops_cluster', { of: 'b' }), 1);
});

test.serial('promote gives up no survivor that the others cannot reach, also when it is repeated', async (t) => {
  const { memdb, cluster, world, pass } = without(5, ['n3', 'n4', 'n5']);
  const promote = () => memdb('promote', '--yes', '--accept-empty', '--no-wait');
  world.cut('n1', 'n2');
  pass(2000);
  t.regex((await promote()).text, /repair the network/);
  cluster.node('n1').reconfigurer?.promote({ epoch: 1, lost: [3, 4, 5], acceptsEmpty: true });
  pass(100);
  world.cut('operator', 'n2');
  world.at(world.nowMs + 100, () => world.heal('operator', 'n2'));
  await promote();
  world.heal();
  pass(6000);
  t.deepEqual(cluster.members, ['n1', 'n2']);
});

test.serial('promote counts the time for which a survivor had not caught up', async (t) => {
  const { memdb, cluster, world, session, pass } = without(3, []);
  for (const name of ['n1', 'n2']) world.cut(name, 'n3');
  pass(20_000);
  for (let at = 0; at < 100; at++) session.set('n1', `long${at}`, 'x'.repeat(10_000));
  world.heal();
  for (const name of ['n1', 'n2']) world.network.link(name, 'n3').clog(50);
  pass(5000);
  for (const name of ['n1', 'n2']) cluster.crash(name, { machineDown: true });
  pass(8000);
  t.true(JSON.parse((await memdb('promote', '--dry-run', '--json')).text).behindSeconds > 30);
});

test.serial('of two promoted sides, the one with the higher tokens goes on', (t) => {
  const { cluster, world, pass } = without(2, []);
  world.cut('n1', 'n2');
  pass(2000);
  for (const number of [1, 2])
    cluster.node(`n${number}`).reconfigurer?.promote({ epoch: 1, lost: [3 - number], acceptsEmpty: false });
  pass(2000);
  t.true((cluster.node('n2').lamport?.current ?? 0) > (cluster.node('n1').lamport?.current ?? 0) + 2 ** 31);
  world.heal();
  pass(5000);
  t.deepEqual([...cluster.departed.keys()], ['n1']);
});

test.serial('a home that has removed its standby ends when the promoted standby can dial it', (t) => {
  const { cluster, world, pass } = without(3, []);
  for (const name of ['n1', 'n2']) world.cut(name, 'n3');
  pass(8000);
  cluster.node('n1').reconfigurer?.submit({ kind: 'remove', node: 3 }, false);
  cluster.node('n3').reconfigurer?.promote({ epoch: 1, lost: [1, 2], acceptsEmpty: false });
  pass(8000);
  t.is(cluster.node('n1').topology?.nodes.length, 2);
  world.heal();
  pass(5000);
  t.deepEqual([...cluster.departed.keys()].sort(), ['n1', 'n2']);
});

test.serial('remove takes several dead nodes, and fences none while every partition has its majority', async (t) => {
  const { memdb, cluster, lostKeys } = without(6, ['n3', 'n6'], new SimZones([1, 1, 1]));
  t.regex((await memdb('remove', '3', '6', '--accept-loss', '--dry-run')).text, /ordinary removal/);
  t.regex((await memdb('remove', '3', '6', '--accept-loss', '--yes')).text, /node 3 .* node 6 .* are removed/);
  t.is(cluster.topology?.promotion, undefined);
  t.deepEqual(lostKeys(), []);
});

// In 984162270, emptied machines of the old side become all replicas of a lock.
// In 1374804867, a range that must fail has the correlation of another client's write.
for (const seed of [9, 11, 984162270, 1374804867])
  test.serial(`a promotion at a random moment keeps its promises, seed ${seed}`, async (t) => {
    t.deepEqual((await simulatePromotions({ seed })).broken, []);
  });

for (const restarts of [false, true])
  test.serial(
    `promote counts the backlog of a home that still answered${restarts ? ', and had restarted' : ''}`,
    async (t) => {
      const { memdb, cluster, world, session, pass } = without(3, [], new SimZones([1, 70, 70]));
      world.network.behaviour.windowBytes = 32_000;
      for (const name of ['n1', 'n2']) world.reset(name, 'n3');
      pass(2000);
      for (const name of ['n1', 'n2']) world.network.link(name, 'n3').bytesPerMs = 150;
      const value = 'x'.repeat(100_000);
      const writtenAtMs = Array.from({ length: 240 }, (_, at) => {
        session.set('n1', `page${at}`, value);
        pass(100);
        return world.nowMs;
      });
      t.true((cluster.ports('n3').telemetry.metric('zone_lag_seconds', { of: 'c' }) ?? 0) > 5);
      if (restarts) {
        cluster.crash('n1');
        cluster.start(['n1']);
        pass(3000);
      }
      for (const name of ['n1', 'n2']) cluster.crash(name, { machineDown: true });
      pass(3000);
      const oldestLostS =
        (world.nowMs - (writtenAtMs.find((_, at) => session.get('n3', `page${at}`, LEVEL.one).absent) ?? 0)) / 1000;
      const { behindSeconds } = JSON.parse((await memdb('promote', '--dry-run', '--json')).text);
      t.true(
        oldestLostS > 10 && behindSeconds >= oldestLostS && behindSeconds < oldestLostS + 15,
        `${behindSeconds} for ${oldestLostS}`,
      );
    },
  );

test.serial(
  'what cannot be undone is refused if the nodes that stay have no room, unless the option says so',
  async (t) => {
    const { memdb, cluster, world, session } = running(
      { nodes: 5, memoryBytesMax: 2 ** 23, segmentBytes: 2 ** 18, valueBytesMax: 2 ** 16 },
      false,
    );
    for (let at = 0; at < 220; at++) session.set('n1', `page${at}`, 'x'.repeat(50_000));
    const refusal = /node \d would need about \d+ % of storage.max_memory.*--skip-size-check/s;
    t.regex((await memdb('leave', '5', '--yes')).text, refusal);
    for (const [name, words] of [
      ['n5', ['5']],
      ['n4', ['4', '5', '--accept-loss']],
    ] as const) {
      cluster.crash(name);
      world.run(world.nowMs + 2000);
      const preview = await memdb('remove', ...new Set([...words, '--accept-loss', '--dry-run']));
      t.regex(preview.text, /At the peak, .* needs --skip-size-check/);
      const { code, text } = await memdb('remove', ...words, '--yes');
      t.regex(text, refusal);
      t.deepEqual([code, cluster.topology?.epoch], [1, 1]);
    }
    const { peak } = JSON.parse((await memdb('remove', '4', '5', '--accept-loss', '--dry-run', '--json')).text);
    t.like(await memdb('remove', '4', '5', '--accept-loss', '--yes', '--skip-size-check'), { code: 0 });
    const percent = (100 * (cluster.node(`n${peak.node}`).store?.stats().accountedBytes ?? 0)) / 2 ** 23;
    t.true(Math.abs(percent - peak.percent) < 15, `${percent} for ${peak.percent}`);
  },
);

test.serial('status, preview and refusal name the applications and the databases of a lost copyset', async (t) => {
  const { memdb, cluster, world, pass } = without(6, []);
  const applications = new Applications(operatorOptions(cluster, world.createPorts('admin', true), 10_000));
  await world.settle(applications.create('shop', { memory: '1MiB', databases: 1 }), world.nowMs + 10_000);
  const topology = cluster.topology as WireTopology;
  const lost = preferenceListsOf(topology)[partitionOfDatabase(topology, 32)].map(String);
  for (const number of lost) cluster.crash(`n${number}`);
  pass(2000);
  for (const words of [['status'], ['promote', '--dry-run'], ['remove', ...lost, '--accept-loss', '--yes']])
    t.regex(
      (await memdb(...words)).text,
      /about 50 % .* main store of shop; the whole of shop\/0; .* among \d+/,
      words[0],
    );
  t.true(JSON.parse((await memdb('promote', '--dry-run', '--json')).text).emptyDatabases.includes('shop/0'));
});

test.serial('an application that was giving databases back ends that after a promotion', async (t) => {
  const { memdb, cluster, world, pass } = without(3, []);
  const applications = new Applications(operatorOptions(cluster, world.createPorts('admin', true), 10_000));
  await world.settle(applications.create('shop', { memory: '1MiB' }), world.nowMs + 10_000);
  cluster.crash('n3');
  t.like(await world.settle(applications.set('shop', { databases: 2 }), world.nowMs + 20_000), {
    returningDatabases: 14,
  });
  cluster.crash('n2');
  pass(2000);
  t.like(await memdb('promote', '--yes'), { code: 0 });
  t.true(world.runUntil(() => cluster.node('n1').topology?.applications?.all[0].count === 2, world.nowMs + 20_000));
});
