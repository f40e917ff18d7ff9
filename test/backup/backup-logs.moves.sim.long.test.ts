import type { ClusterChange } from '@memdb/client';
import { copysetsOf } from '@memdb/protocol';
import test from 'ava';
import { isConnecting, preferenceListsOf } from '../../src/cluster/epochs/epoch-roles.js';
import { finishedStepsOf } from '../../src/cluster/reconfiguration/steps.js';
import { hashedKey } from '../harness/simulator/checks/hashed-key.js';
import { BackupStage } from './backup-stage.js';

const DRY = { client: undefined };
const KEYS = Array.from({ length: 400 }, (_, at) => `k${at}`);

/** A cluster in which a node has begun to leave, slowly; by default one of the smallest copyset. */
async function moving(nodes: number, leaving?: number, replicationFactor = 3) {
  const stage = new BackupStage(1, { nodes, partitions: 16, replicationFactor });
  const { world, cluster, db } = stage;
  const { admin } = await stage.admin();
  const until = (isMet: () => boolean): void => {
    if (!world.runUntil(isMet, world.nowMs + 120_000)) throw new Error(`never: ${isMet}`);
  };
  const change = (request: ClusterChange) => stage.settle(admin.change(request));
  const write = (keys: readonly string[]) => stage.settle(db.setMany(keys.map((key) => [key, 'x'.repeat(1000)])));
  const keysOn = (name: string): number => cluster.node(name).store?.stats().keys ?? 0;
  await write(KEYS);
  await change({ kind: 'set', name: 'transfer.rate', value: '64KiB' });
  until(() => cluster.topology?.epoch === 2);
  const [smallest] = copysetsOf(await stage.settle(admin.topology())).sort((a, b) => a.length - b.length);
  await change({ kind: 'leave', node: leaving ?? smallest[0] });
  return { stage, world, cluster, db, until, change, write, keysOn };
}

test('a backup of any epoch of a move in steps has all keys, also without one of its logs', async (t) => {
  const { stage, cluster, db, until } = await moving(7);
  const steps = new Set<number | undefined>();
  until(() => cluster.topology?.pending !== undefined);
  for (let left = KEYS.length; cluster.topology?.pending !== undefined;) {
    const { epoch } = cluster.topology;
    steps.add(finishedStepsOf(cluster.topology));
    await stage.settle(db.delete(KEYS[--left]));
    await stage.backup({ isFull: true, keep: { count: 1 } });
    t.like(await stage.restore(DRY), { keys: left });
    stage.bucket.objects.delete(stage.bucket.names('data')[epoch % 5]);
    t.like(await stage.restore(DRY), { keys: left, damagedNodes: { length: 1 } });
    until(() => cluster.topology?.epoch !== epoch);
  }
  t.true(steps.size > 1);
});

test('what a node has fetched for a move whose abort it has missed revives no deleted key', async (t) => {
  const { stage, world, cluster, db, until, change, write, keysOn } = await moving(3, 2, 1);
  const before = keysOn('n3');
  until(() => keysOn('n3') > before);
  for (const other of ['n1', 'n2', 'operator']) world.cut('n3', other);
  await world.play(world.nowMs + 5000);
  await change({ kind: 'abort' });
  until(() => cluster.topology?.pending === undefined);
  const { topology } = cluster;
  if (topology === undefined) throw new Error('there is no cluster');
  const [busy, ...gone] = KEYS.filter((key) => topology.owners[hashedKey(key, topology).partition] === 2);
  await stage.settle(Promise.all(gone.map((key) => db.delete(key))));
  until(() => cluster.node('n2').store?.stats().tombstones === 0);
  // Compaction then takes the purged tombstones out of the log.
  for (let round = 0; round < 60; round++) await write(Array(100).fill(busy));
  world.heal('n3', 'operator');
  await world.play(world.nowMs + 30_000);
  await stage.backup();
  t.like(await stage.restore(DRY), { keys: KEYS.length - gone.length, deleted: 0 });
});

test('a backup amid a move fails if the nodes that it lacks could have taken writes without the others', async (t) => {
  const { stage, world, cluster, until, change } = await moving(6, 6);
  until(() => cluster.topology?.pending !== undefined && !isConnecting(cluster.topology));
  await world.play(world.nowMs + 100);
  await change({ kind: 'pause' });
  until(() => cluster.topology?.pending?.isPaused === true);
  const { topology } = cluster;
  if (topology?.pending === undefined) throw new Error('nothing moves');
  const copysets = copysetsOf(topology);
  const pair = preferenceListsOf(topology.pending)
    .map((row) => copysets.flatMap((copyset) => row.find((node) => copyset.includes(node)) ?? []))
    .find(({ length }) => length === 2);
  const [one, other] = (pair ?? []).map((node) => `${cluster.nameOf(node)}`);
  world.cut('operator', one);
  t.is((await stage.backup()).missing.length, 1);
  world.cut('operator', other);
  await t.throwsAsync(stage.backup(), { code: 'nodes-missing', message: /memdb change abort/ });
});
