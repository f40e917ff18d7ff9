import { formatUuid, type WireRequest } from '@memdb/protocol';
import { partitionOfDatabase } from '../cluster/epochs/application-weights.js';
import { previewReconfiguration, type ReconfigurationPreview } from '../cluster/reconfiguration/preview.js';
import { storedDatabaseRoot } from '../collections/stored-database.js';
import { allRootKeys } from '../model/root-keys.js';
import type { Random } from '../ports/random.js';
import type { NodeState } from './status.js';

/** Estimates what a reconfiguration would move. Throws RangeError with a message when it is refused. */
export function* previewReconfigurationAtNode(
  { topology, store, membership, replication }: Pick<NodeState, 'topology' | 'store' | 'membership' | 'replication'>,
  random: Random,
  request: WireRequest,
): Generator<void, ReconfigurationPreview> {
  if (topology === undefined || store === undefined) throw new RangeError('the cluster is not formed yet');
  const { keys, tombstones, liveBytes } = store.stats();
  const ofDatabases = new Float64Array(topology.partitions);
  let evenBytes = liveBytes;
  for (const { database, key, hash } of allRootKeys(topology.hashSeed)) {
    const root = storedDatabaseRoot(store, key, hash);
    const ownBytes = typeof root === 'object' ? root.collection.bytes : 0;
    evenBytes -= ownBytes;
    ofDatabases[partitionOfDatabase(topology, database)] +=
      replication?.applications.sizeOfDatabase(database) || ownBytes;
  }
  const recordBytes = Math.max(0, evenBytes) / Math.max(1, keys + tombstones);
  const held = Array.from({ length: topology.partitions }, (_, partition) =>
    store.partitionVersions.keyCountOf(partition),
  );
  const here = held.filter((count) => count > 0);
  // Hashing spreads keys evenly, so partitions held elsewhere are about as large as those held here.
  const usual = here.reduce((sum, count) => sum + count, 0) / Math.max(1, here.length);
  const uuid = new Uint8Array(16);
  random.fill(uuid);
  return yield* previewReconfiguration(topology, request, {
    bytesOf: (partition) => Math.round((held[partition] || usual) * recordBytes) + ofDatabases[partition],
    reachable: (node) => membership?.reachable(node) === true,
    freshUuid: formatUuid(uuid),
  });
}
