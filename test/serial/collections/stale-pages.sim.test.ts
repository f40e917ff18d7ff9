import { databaseKeyPrefix, Namespace, viewOf } from '@memdb/protocol';
import type { ExecutionContext } from 'ava';
import { rootKeyOf } from '../../../src/model/root-keys.js';
import { acceptedCounterOf } from '../../../src/serial/collections/large-roots.js';
import type { Store } from '../../../src/storage/store.js';
import type { BackupStage } from '../../backup/backup-stage.js';
import { staged } from '../../client/support/staged.js';
import { promote } from '../../harness/simulator/actors/disasters.js';

const MEMORY_BYTES = 6 * 2 ** 20;
const KEYS = 380;
const FETCHED_AT_ONCE_BYTES = 1.1 * 2 ** 20;
const OPTIONS = { nodes: 3, memoryBytesMax: MEMORY_BYTES, hasUsualFuel: true };
const PATIENT = { timeoutMs: 20_000 };
const textOf = (version: number): string => `${version}`.repeat(10_000);

/** Leaves n3 stopped, with a copy of database 16 that takes most of its memory, and of which half is outdated. */
async function leaveBehind(stage: BackupStage): Promise<void> {
  for (const version of [1, 2]) {
    for (let key = 0; key < KEYS; key += version) await stage.db.database(16).set(`k${key}`, textOf(version), PATIENT);
    await stage.pause(2000);
    if (version === 1) stage.cluster.crash('n3', { powerLoss: false });
  }
  for (const name of ['n1', 'n2']) stage.world.network.link(name, 'n3').bytesPerMs = 1000;
}

const metricOf = ({ cluster }: BackupStage, name: string) => cluster.ports('n3').telemetry.metric(name) as number;

async function hasAllValues(stage: BackupStage): Promise<boolean> {
  const values = await Promise.all(
    Array.from({ length: KEYS }, (_, key) => stage.db.database(16).get(`k${key}`, PATIENT)),
  );
  return values.every((value, key) => value === textOf(2 - (key % 2)));
}

staged(
  'a replica without room for two copies drops its outdated one, and keeps what is current',
  OPTIONS,
  async (t, stage) => {
    await leaveBehind(stage);
    stage.cluster.start(['n3']);
    await stage.pause(20_000);
    t.is(metricOf(stage, 'outdated_copies_dropped_total'), 1);
    t.true(metricOf(stage, 'log_written_bytes_total') < 0.75 * KEYS * textOf(1).length);
    stage.cluster.crash('n1', { powerLoss: false });
    t.true(await hasAllValues(stage));
    t.true(acceptedCounterOf(stage.cluster.node('n3').store as Store, databaseKeyPrefix(16)) > 0);
  },
);

staged('it keeps its copy while no majority is known to have a newer one', OPTIONS, async (t, stage) => {
  await leaveBehind(stage);
  stage.cluster.crash('n2', { powerLoss: false });
  stage.cluster.start(['n3']);
  await stage.pause(20_000);
  t.is(metricOf(stage, 'outdated_copies_dropped_total'), 0);
  t.true(await hasAllValues(stage));
});

/** Starts n3 while n2 is down, with room for its own copy and half of what it lacks. Returns its store once it has given up. */
async function returnWithoutRoom(t: ExecutionContext, stage: BackupStage): Promise<Store> {
  const { cluster } = stage;
  await leaveBehind(stage);
  cluster.crash('n2', { powerLoss: false });
  cluster.start(['n3']);
  while (cluster.node('n3').store === undefined) await stage.pause(10);
  const store = cluster.node('n3').store as Store;
  const max = Math.round(1.25 * store.liveBytes);
  store.bounds.memoryBytesMax = max;
  let peak = 0;
  for (let step = 0; step < 2000; step++, await stage.pause(10)) peak = Math.max(peak, store.liveBytes);
  t.true(peak < max + FETCHED_AT_ONCE_BYTES && store.liveBytes < 0.85 * max, `${peak}, ${store.liveBytes} of ${max}`);
  t.true(metricOf(stage, 'log_written_bytes_total') < max / 2, 'it does not try again and again');
  const key = databaseKeyPrefix(16);
  t.true(acceptedCounterOf(store, key) < acceptedCounterOf(cluster.node('n1').store as Store, key));
  return store;
}

staged(
  'without that majority it gives up at its limit, and serves other keys until it gets room',
  OPTIONS,
  async (t, stage) => {
    const store = await returnWithoutRoom(t, stage);
    stage.cluster.awaitReady(['n3']);
    await stage.db.database(17).set('other', textOf(3), PATIENT);
    store.bounds.memoryBytesMax = 2 * MEMORY_BYTES;
    t.true(await hasAllValues(stage));
  },
);

staged('a replica that has given up catches up when the third one returns', OPTIONS, async (t, stage) => {
  await returnWithoutRoom(t, stage);
  stage.cluster.start(['n2']);
  await stage.pause(20_000);
  stage.cluster.crash('n1', { powerLoss: false });
  t.true(await hasAllValues(stage));
});

staged('a replica that has dropped its copy is promoted only with --accept-empty', OPTIONS, async (t, stage) => {
  const { cluster, ports } = stage;
  await leaveBehind(stage);
  cluster.start(['n3']);
  while (metricOf(stage, 'outdated_copies_dropped_total') !== 1) await stage.pause(10);
  const [other, own] = ['n1', 'n3'].map((name) => {
    const store = cluster.node(name).store as Store;
    const { key, hash } = rootKeyOf(16, store.hashSeed);
    return store.serial.read(Namespace.key, hash, viewOf(key), 0, key.length);
  });
  t.deepEqual(own.promised, other.accepted, 'an earlier round would build on a state without the copy');
  await stage.pause(50);
  for (const name of cluster.names) cluster.crash(name, { powerLoss: true });
  cluster.start(['n3']);
  await stage.pause(5000);
  const refused = await promote(cluster, ports);
  t.regex(refused.text, /no copy of database 16 is left.*--accept-empty/);
  t.deepEqual([refused.code, cluster.topology?.promotion], [1, undefined]);
  t.like(await promote(cluster, ports, '--accept-empty'), { code: 0 });
  await stage.db.database(16).set('k1', 'anew', PATIENT);
  t.is(await stage.db.database(16).get('k0', PATIENT), undefined);
});
