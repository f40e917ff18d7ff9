import { placementOf, type WireTopology } from '@memdb/protocol';
import test from 'ava';
import { isConnecting } from '../../src/cluster/epochs/epoch-roles.js';
import { Applications, warningsOf } from '../../src/provisioning/applications.js';
import { operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { scattered, unordered } from '../harness/support/old-placements.js';
import { crowdingApplications } from '../provisioning/staged-applications.js';
import { running } from './simulated-cli.js';

test('an upgraded cluster keeps its placement until memdb rebalance, which goes on after an abort', async (t) => {
  const { world, cluster, memdb, lostKeys } = running({ nodes: 6, partitions: 32 }, false, undefined, scattered);
  const before = cluster.topology?.owners;
  t.regex((await memdb('nodes')).text, /not in copysets; memdb rebalance/);
  const unconfirmed = await memdb('rebalance');
  t.is(unconfirmed.code, 2);
  t.regex(unconfirmed.text, /16 → 16, at most 18 .* partition replicas would move, about \S+, in \d steps/s);
  t.deepEqual(cluster.topology?.owners, before);

  t.like(await memdb('rebalance', '--yes', '--no-wait'), { code: 0 });
  t.regex((await memdb('status')).text, /change +rebalance: /);
  const isPartial = (name: string): boolean =>
    placementOf(cluster.node(name).topology ?? { settings: [] }) === 'partial';
  t.true(world.runUntil(() => cluster.names.every(isPartial), world.nowMs + 20_000));
  t.regex((await memdb('change', 'abort', '--yes')).text, /aborted; its finished steps stay/);
  t.regex((await memdb('rebalance', '--yes')).text, /the data is in copysets; /);
  t.regex((await memdb('rebalance')).text, /already; nothing moves/);
  t.is((await memdb('nodes')).text.match(/\w+$/gm)?.sort().join(), '1,1,1,2,2,2,copyset');
  t.deepEqual(lostKeys(), []);
});

test('a node that takes the place of a dead one in another copyset drops partitions before it fetches more', async (t) => {
  let peak = 0;
  const { cluster, session, memdb, lostKeys } = running({ nodes: 7, dropMs: () => 1500 }, false);
  for (let key = 0; key < 100; key++) session.set('n1', `more-${key}`, 'value');
  const { copysets }: { copysets: number[][] } = JSON.parse((await memdb('nodes', '--json')).text);
  const dead = copysets.find(({ length }) => length === 3)?.at(-1);
  cluster.crash(`n${dead}`, {});
  const { world } = cluster;
  const alive = cluster.names.filter((name) => world.isRunning(name));
  world.runUntil(
    () => alive.every((name) => !cluster.node(name).membership?.reachable(dead ?? 0)),
    world.nowMs + 20_000,
  );
  const measure = (): void => {
    for (const { store } of alive.map((name) => cluster.node(name))) {
      const counts = Array.from({ length: 16 }, (_, partition) => store?.partitionVersions.keyCountOf(partition));
      peak = Math.max(peak, counts.filter(Boolean).length);
    }
    world.at(world.nowMs + 50, measure);
  };
  measure();
  const { code, text } = await memdb('remove', `${dead}`, '--yes');
  t.is(code, 0, text);
  t.is(peak, 9, 'an eighth more than its final eight partitions');
  t.deepEqual(lostKeys(), []);
});

test('memdb rebalance gives the copysets of release 0.6.0 one order, and asks nothing', async (t) => {
  const { cluster, memdb, lostKeys } = running({ nodes: 3 }, false, undefined, unordered);
  t.regex((await memdb('nodes')).text, /memdb rebalance/);
  t.regex((await memdb('rebalance')).text, /one order now; nothing was copied/);
  t.is(new Set(cluster.topology?.owners.filter((_, at) => at % 3 === 0)).size, 1);
  t.notRegex((await memdb('nodes')).text, /memdb rebalance/);
  t.deepEqual(lostKeys(), []);
});

test.serial('after memdb rebalance, twelve nodes hold four applications of which each fills three', async (t) => {
  const { world, cluster, memdb, lostKeys } = running(
    { nodes: 12, partitions: 32, memoryBytesMax: 2 ** 24, awaits: true },
    false,
  );
  const options = operatorOptions(cluster, world.createPorts('admin', true), 10_000);
  const operator = new Applications(options);
  const settle = <Result>(work: Promise<Result>): Promise<Result> => world.settle(work, world.nowMs + 60_000);
  const warnings = async (): Promise<string[]> => warningsOf(await settle(operator.registry.read()));
  const applications = crowdingApplications(cluster.topology as WireTopology, 4, 2 ** 23);
  const value = 'x'.repeat(4096);
  for (const one of applications) {
    await settle(operator.registry.change(one.name, () => one));
    await settle(options.client.set(`${one.name}:k`, value));
    for (let at = 0; at < 25; at++) await settle(options.client.database(one.first).set(`k${at}`, value));
  }
  world.run(world.nowMs + 500);
  t.regex((await warnings())[0], /^node 1: .* spread them with memdb rebalance/);
  t.regex((await memdb('nodes')).text, /applications are spread unevenly/);
  const { bytes } = await settle(options.client.admin.preview({ kind: 'rebalance' }));
  t.is(Math.floor((bytes as number) / (3 * 25 * 4096)), 3, 'three databases, with three replicas each');
  t.like(await memdb('rebalance'), { code: 2 });
  t.regex((await memdb('rebalance', '--yes')).text, /18 partition replicas would move.*spread evenly/s);
  t.deepEqual([await warnings(), lostKeys()], [[], []]);
  for (const { first } of applications) t.is(await settle(options.client.database(first).get('k24')), value);
  t.regex((await memdb('rebalance')).text, /nothing moves/);
  t.not((await settle(operator.create('fifth', { memory: '3MiB' }))).warnings.length, 0);
});

test.serial('a rebalance tells an abort from applications that have changed in its last step', async (t) => {
  const { world, cluster, memdb } = running({ nodes: 6, partitions: 32, awaits: true }, false);
  const ports = world.createPorts('admin', true);
  const options = operatorOptions(cluster, ports, 10_000);
  const { registry } = new Applications(options);
  const applications = crowdingApplications(cluster.topology as WireTopology, 4, 2 ** 20);
  const enter = async (some: typeof applications): Promise<void> => {
    for (const one of some) await registry.change(one.name, () => one);
  };
  const rebalanceWith = async (meanwhile: () => Promise<unknown>): ReturnType<typeof memdb> => {
    const interfere = async (): Promise<void> => {
      const copies = (now?: WireTopology): boolean => now?.pending !== undefined && !isConnecting(now);
      while (!copies(cluster.node('n1').topology)) await options.pause(1);
      cluster.node('n1').reconfigurer?.submit({ kind: 'pause' }, false);
      await options.pause(2000);
      await meanwhile();
    };
    return (await Promise.all([memdb('rebalance', '--yes'), interfere()]))[0];
  };
  await world.settle(enter(applications.slice(0, 2)), world.nowMs + 60_000);
  t.regex((await rebalanceWith(() => options.client.admin.change({ kind: 'abort' }))).text, /was aborted/);
  const { code, text } = await rebalanceWith(async () => {
    await enter(applications.slice(2));
    await options.client.admin.change({ kind: 'resume' });
  });
  t.is(code, 0, text);
  t.regex(text, /run memdb rebalance again/);
});
