import test from 'ava';
import { composeFirstEpoch } from '../../src/cluster/epochs/first-epoch.js';
import { StreamPositions } from '../../src/replicas/stream-positions.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const nodes = [1, 2].map((index) => ({
  uuid: `a1000000-0000-4000-8000-00000000000${index}`,
  address: `node-${index}.example.net:10000`,
  http: '',
  zone: '',
  host: `node-${index}`,
  weight: 1,
}));

test('replication to a new replica skips the writes that had completed before it became a replica', (t) => {
  const { store } = new StorageWorld(1, { partitions: 2 });
  const first = composeFirstEpoch(new Uint8Array(16), nodes, { partitions: 2, replicationFactor: 1 }, 7);
  const current = { ...first, owners: Uint16Array.of(1, 1) };
  const next = { ...first, epoch: 2, owners: Uint16Array.of(2, 2) };
  const positions = new StreamPositions(store, 1);
  t.is(positions.streamStartLsn(2, 0), 0);
  positions.beforeEpochIsLogged(current, next, 100, new Map([[1, 90]]));
  for (const each of [positions, new StreamPositions(store, 1)]) {
    t.deepEqual([each.streamStartLsn(2, 0), each.streamStartLsn(2, 1)], [100, 89]);
  }
});
