import { type Client, createClient, type NodeSnapshot } from '@memdb/client';
import { clientOperationId, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import { BackupContents } from '../../src/backup/contents/backup-contents.js';
import { restoreMarginOf } from '../../src/migrate/target/raise-stamps.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { localBackupOf, restoreSingle, takeSingleBackup } from './single-backup.js';

const QUICK = { tickMs: 10, intervalMs: 20, intervalShortMs: 20, ageMs: 0, remembersMs: 0, remembersShortMs: 0 };

async function running() {
  const world = new SimWorld(1);
  const options = { nodes: 3, partitions: 1, segmentBytes: 128 * 1024, valueBytesMax: 32 * 1024, purgePace: QUICK };
  const cluster = new SimCluster(world, options);
  cluster.start();
  cluster.awaitReady();
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const ports = world.createPorts('program');
  const db = createClient({ ports, seeds, key: TEST_KEYS.client, timeoutMs: 5000 });
  const settle = <Result>(promise: Promise<Result>) => world.settle(promise, world.nowMs + 60_000);
  await settle(db.ready());
  const session = new SimSession(cluster);
  const wait = (ms: number) => world.play(world.nowMs + ms);
  const metric = (name: string, node = 'n1') => cluster.ports(node).telemetry.metric(name) ?? 0;
  return {
    ...{ world, cluster, db, settle, session, wait, metric },
    /** Sets a key by a serial operation that is sent to this node; false if it fails. */
    setSerial: (node: string, key: string, value: string) => {
      const request = { namespace: Namespace.key, key: Buffer.from(key), value: Buffer.from(value), ttlMs: 0 };
      let isDone: boolean | undefined;
      const client = session.to(node);
      client.observe((cluster.node(node).lamport?.current ?? 0) + 1);
      const cas = { ...request, id: clientOperationId(client.counter, 1, 2), isRepeated: false, expected: undefined };
      client.serial(Opcode.cas, cas, ({ error }) => (isDone = error === undefined), 100);
      world.runUntil(() => isDone !== undefined, world.nowMs + 10_000);
      return isDone;
    },
    /** Purges a serial key on all nodes, which raises the purge watermark above every state that they share. */
    purge: async (key = 'purged') => {
      await settle(db.set(key, 'purged', { consistency: 'serial' }));
      await settle(db.delete(key, { consistency: 'serial' }));
      await wait(1000);
      if (cluster.names.some((node) => metric('serial_tombstones', node) !== 0)) throw new Error('nothing was purged');
    },
    isolate: (node: string) => {
      for (const other of cluster.names) if (other !== node) world.cut(node, other);
    },
    /** Takes a backup, using the `early` snapshots for their nodes, and returns what a restore of it writes. */
    restored: async (...early: NodeSnapshot[]) => {
      const { disk, clock } = ports;
      const written: Record<string, string> = {};
      const client = {
        // In format 10, a backup that gets no reports of the nodes would close the early snapshots, and open others.
        topology: { ...db.topology, format: 9 },
        openSnapshot: async (node: number) => early.find(({ number }) => number === node) ?? db.openSnapshot(node),
      } as unknown as Client;
      const { manifest, missing } = await settle(takeSingleBackup({ client, disk, timeoutMs: 5000 }));
      if (missing.length > 0) throw missing[0].error;
      const nowMs = () => clock.wallMs();
      for (const entry of new BackupContents(localBackupOf(disk, manifest), { indexBytesMax: 1000, nowMs }).entries())
        if (entry.kind === 'key') written[`${Buffer.from(entry.key)}`] = `${Buffer.from(entry.value)}`;
      return written;
    },
  };
}

test('a backup has a key rewritten after its Paxos state was purged, but no key that stayed deleted', async (t) => {
  const { db, settle, session, setSerial, purge, restored } = await running();
  await settle(db.set('gone', 'before it was serial'));
  for (const key of ['gone', 'plain', 'opened']) await purge(key);
  session.set('n1', 'plain', 'after');
  t.true(setSerial('n1', 'opened', 'after'));
  t.deepEqual(await restored(), { plain: 'after', opened: 'after' });
});

test('in a backup, a Paxos state copied before it was purged loses to later writes of its key', async (t) => {
  for (const early of [1, 3]) {
    const { db, settle, session, setSerial, purge, restored, wait } = await running();
    const keys = ['gone', 'plain', 'opened'];
    for (const key of [...keys, ...keys]) await settle(db.set(key, 'old', { consistency: 'serial' }));
    await wait(100);
    const snapshot = await settle(db.openSnapshot(early));
    for (const key of keys) await purge(key);
    session.set('n1', 'plain', 'after');
    t.true(setSerial('n1', 'opened', 'after'));
    await wait(100);
    t.deepEqual(await restored(snapshot), { plain: 'after', opened: 'after' });
  }
});

test('in a backup, a live Paxos value beats a later-stamped plain write that never took effect', async (t) => {
  const { world, db, settle, session, setSerial, purge, isolate, restored, wait } = await running();
  await purge();
  isolate('n3');
  await wait(5000);
  t.true(setSerial('n1', 'lock', 'held'));
  session.to('n3').observe(session.to('n1').counter + 1000);
  t.is(session.set('n3', 'lock', 'stray', LEVEL.one).error, undefined);
  t.deepEqual(await restored(), { lock: 'held' }, 'while one log ends with it');
  world.heal();
  await wait(20_000);
  await purge();
  t.is(await settle(db.get('lock')), 'held');
  t.deepEqual(await restored(), { lock: 'held' }, 'once the floor has passed both');
});

test('in a backup, a first Paxos proposal beats the plain value it builds on, but not a newer one', async (t) => {
  const { session, setSerial, isolate, restored, wait, metric } = await running();
  await wait(1000);
  t.true(setSerial('n1', 'decided', 'opening'));
  isolate('n3');
  t.false(setSerial('n3', 'undecided', 'opening'));
  t.is(metric('serial_keys', 'n3'), 2);
  t.is(session.set('n1', 'undecided', 'plain').error, undefined);
  t.deepEqual(await restored(), { decided: 'opening', undecided: 'plain' });
});

test('a backup has the last write of keys that alternate between Paxos writes, purges and plain writes', async (t) => {
  const { world, db, settle, restored, wait, metric } = await running();
  const { random } = world;
  const expected: Record<string, string> = {};
  for (let step = 1; step <= 400; step++) {
    const key = `k${random.below(30)}`;
    const consistency = random.pick(['quorum', 'serial'] as const);
    if (random.chance(0.5)) {
      await settle(db.delete(key, { consistency }));
      delete expected[key];
    } else {
      expected[key] = `${step}`.padEnd(random.pick([10, 5000]));
      await settle(db.set(key, expected[key], { consistency }));
    }
    await wait(random.pick([0, 0, 50]));
    if (step % 40 === 0) t.deepEqual(await restored(), expected, `step ${step}`);
  }
  t.true(metric('audit_purged_total') > 50 && metric('compaction_groups_total') > 0);
});

test('explain reports that no replica holds a purged key', async (t) => {
  const { db, settle, purge } = await running();
  await purge('lock');
  const { why, owners, isSerial } = await settle(db.explain('lock'));
  t.regex(why, /^No replica that answered holds this key: it was never written, or it was purged/);
  t.deepEqual([isSerial, ...owners.map(({ holds }) => holds)], [false, 'nothing', 'nothing', 'nothing']);
});

test('the stamps of a restored cluster pass those of its backup, also with no key left and after a power cut', async (t) => {
  const [old, fresh] = [await running(), await running()];
  old.db.session.observe(2 ** 31);
  await old.purge();
  const shared = {
    disk: old.world.createPorts('operator').disk,
    directory: 'B',
    timeoutMs: 5000,
    onProgress: () => {},
  };
  const { manifest } = await old.settle(takeSingleBackup({ ...shared, client: old.db }));
  await fresh.settle(
    restoreSingle({
      ...shared,
      client: fresh.db,
      manifest: { ...manifest, cluster: 'another' },
      existing: 'refuse',
      indexBytesMax: 1000,
      nowMs: () => 0,
    }),
  );
  await fresh.wait(200);
  for (const name of fresh.cluster.names) fresh.cluster.crash(name, { powerLoss: true });
  fresh.cluster.start();
  fresh.cluster.awaitReady();
  t.true(Number(fresh.cluster.node('n1').lamport?.current) > old.db.session.token + restoreMarginOf(1));
});
