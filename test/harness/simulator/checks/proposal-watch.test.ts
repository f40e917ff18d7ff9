import { clientOperationId, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import { withSetting } from '../../../../src/cluster/reconfiguration/epoch-transitions.js';
import type { Store } from '../../../../src/storage/store.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SimReconfiguration } from '../world/sim-reconfiguration.js';
import { SimSession } from '../world/sim-session.js';
import { SimWorld } from '../world/sim-world.js';
import { BrokenPromises } from './broken-promise.js';
import { SerialWatch } from './serial-watch.js';

/** The only replica of a key makes two proposals, and loses the last or all of its log. Returns what is reported. */
function reportedAfterLossOf(lost: 'unsynced' | 'synced'): readonly string[] {
  const world = new SimWorld(1);
  const broken = new BrokenPromises(world);
  const cluster = new SimCluster(world, { nodes: 1, replicationFactor: 1 });
  const watch = new SerialWatch(world, cluster, broken);
  cluster.start();
  cluster.awaitReady();
  watch.listen('n1', cluster.node('n1'));
  const store = cluster.node('n1').store as Store;
  const client = new SimSession(cluster).to('n1');
  let replies = 0;
  const cas = (expected: string | undefined, value: string): void => {
    const values = { expected: expected === undefined ? undefined : Buffer.from(expected), value: Buffer.from(value) };
    const id = clientOperationId(++client.counter, 1, 2);
    const request = { namespace: Namespace.key, key: Buffer.from('key'), ttlMs: 0, isRepeated: false, id, ...values };
    client.serial(Opcode.cas, request, () => replies++, 1000);
  };
  for (const [index, [expected, value]] of [[undefined, 'a'] as const, ['a', 'b'] as const].entries()) {
    cas(expected, value);
    world.runUntil(() => replies > index, world.nowMs + 1000);
  }
  world.disk('n1').behaviour.failWrites = 1;
  const { lastLsn } = store;
  cas('b', 'c');
  if (!world.runUntil(() => store.lastLsn > lastLsn, world.nowMs + 1000)) throw new Error('nothing was proposed');
  if (world.isRunning('n1')) cluster.crash('n1', { powerLoss: true });
  world.disk('n1').behaviour.failWrites = 0;
  if (lost === 'synced') cluster.wipe('n1');
  cluster.start();
  cluster.awaitReady();
  const epochs = new SimReconfiguration(cluster).epochs('n1');
  epochs.propose(withSetting(epochs.current, 'transfer.rate', '1MiB'));
  world.run(world.nowMs + 1000);
  watch.onEpoch();
  return broken.texts;
}

test('a proposal that the only replica of a key loses before its sync needs no promise in later epochs', (t) => {
  t.deepEqual(reportedAfterLossOf('unsynced'), []);
});

test('a proposal that the only replica of a key has synced needs its promise in later epochs', (t) => {
  t.regex(
    reportedAfterLossOf('synced').join(),
    /was proposed, and members 1, a majority in epoch 2, have not promised/,
  );
});
