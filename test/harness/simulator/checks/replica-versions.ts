import { viewOf, type WireStamp, type WireTopology } from '@memdb/protocol';
import { preferenceListOf } from '../../../../src/cluster/epochs/epoch-roles.js';
import { decrypt } from '../../../../src/model/file-cipher.js';
import { lengthOf, RecordKind, recordKindLength } from '../../../../src/model/record.js';
import type { FoundRecord } from '../../../../src/storage/index/found-record.js';
import { decodeManifest, EMPTY_MANIFEST, MANIFEST_PATH } from '../../../../src/storage/log/manifest.js';
import { COMPACTED_ID_FIRST, compressedPath, segmentPath } from '../../../../src/storage/log/segment-header.js';
import { dumpSegment } from '../../../../src/storage/recovery/log-inspect.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { SimCluster } from '../world/sim-cluster.js';
import { storedAt } from '../world/sim-encryption.js';
import type { SimWorld } from '../world/sim-world.js';
import { bytesOfKey, type HashedKey, hashedKey } from './hashed-key.js';
import type { SeenStamp } from './history.js';

/** The version of a key at one replica. `text` reads the log lazily, so call it before anything else runs. */
export interface HeldVersion {
  readonly node: string;
  readonly stamp: SeenStamp;
  /** The replica has no record of the key, and `stamp` is its purge watermark. */
  readonly absent: boolean;
  /** The value expires, so one replica may have purged it while another still has it. */
  readonly expires: boolean;
  /** Unix milliseconds; 0: the value does not expire. */
  readonly expiresAtMs: number;
  /** The node calls the record durable, and its simulated disk confirms that. */
  readonly durable: boolean;
  /** The record is a Paxos state, which each promise and round rewrites with the same stamp. */
  readonly isSerial: boolean;
  /** The ballot of a serial state. */
  readonly accepted?: WireStamp | undefined;
  /** The value as text; undefined for a tombstone or an absent key. */
  text(): string | undefined;
}

export type ReplicaVersion = 'down' | HeldVersion;

/** The version of a key at each replica in `topology`, without the next replicas of a pending reconfiguration. */
export function replicasOf(
  world: SimWorld,
  cluster: SimCluster,
  key: string,
  topology: WireTopology | undefined = cluster.topology,
): ReplicaVersion[] {
  if (topology === undefined) return [];
  // A write that was acknowledged in an earlier epoch is also on a majority of the replicas of each later one.
  return versionsOf(world, cluster, hashedKey(key, topology), topology);
}

/** Like `replicasOf`, for the replicas after the pending reconfiguration. Empty if none is pending. */
export function nextReplicasOf(
  world: SimWorld,
  cluster: SimCluster,
  key: string,
  topology: WireTopology,
): ReplicaVersion[] {
  const { pending } = topology;
  return pending === undefined ? [] : versionsOf(world, cluster, hashedKey(key, topology), pending);
}

/** The current version of a key at one node. */
export function versionAt(
  world: SimWorld,
  cluster: SimCluster,
  name: string,
  { hash, bytes, view }: HashedKey,
): ReplicaVersion {
  const store = world.isRunning(name) ? cluster.node(name).store : undefined;
  if (store === undefined) return 'down';
  const isThere = unlessEnded(() => store.lookup(hash, view, 0, bytes.length));
  // A node with damaged memory would end at this lookup.
  if (isThere === 'ended') return 'down';
  const { found } = store;
  // For an absent key this is the purge watermark of its partition.
  const stamp = { counter: found.counter, node: found.node };
  const expiresAtMs = isThere ? found.expiresAtMs : 0;
  const durable = !isThere || (found.durable && isOnDisk(world, cluster, name, found));
  const text = isThere ? textOf(found) : () => undefined;
  return {
    node: name,
    stamp,
    absent: !isThere,
    expires: expiresAtMs !== 0,
    expiresAtMs,
    durable,
    isSerial: found.serial,
    accepted:
      isThere && found.serial ? { counter: found.head.acceptedCounter, node: found.head.acceptedNode } : undefined,
    text,
  };
}

function versionsOf(
  world: SimWorld,
  cluster: SimCluster,
  hashed: HashedKey,
  { owners, replicas }: Pick<WireTopology, 'owners' | 'replicas'>,
): ReplicaVersion[] {
  return [...preferenceListOf(owners, replicas, hashed.partition)].map((member): ReplicaVersion => {
    const name = cluster.nameOf(member);
    return name === undefined ? 'down' : versionAt(world, cluster, name, hashed);
  });
}

/** Returns a reader for the found value, valid in the same turn. It gives undefined if a flipped length is invalid. */
export function textOf({ kind, bytes, valueStart, valueLength }: FoundRecord): () => string | undefined {
  return () => {
    const start = bytes.byteOffset + valueStart;
    if (kind !== RecordKind.value || valueLength < 0 || start + valueLength > bytes.buffer.byteLength) return undefined;
    return Buffer.from(bytes.buffer, start, valueLength).toString();
  };
}

/**
 * Whether a file that a restart would read has this plain version, with a valid checksum. Compaction drops a superseded record from memory at once,
 * and keeps its file until the successor is synced.
 */
export function isPlainVersionOnDisk(
  world: SimWorld,
  cluster: SimCluster,
  name: string,
  key: string,
  stamp: SeenStamp,
): boolean {
  const [image, keyBytes] = [world.disk(name), bytesOfKey(key)];
  const files = image.backup();
  const stored = files.get(MANIFEST_PATH);
  const manifest = stored instanceof Uint8Array ? decodeManifest(stored) : EMPTY_MANIFEST;
  if (manifest === undefined) return false;
  const ids = manifest.segments.map(({ id }) => id);
  for (let id = manifest.nextSegmentId; files.has(storedAt(image, segmentPath(id)).path); id++) ids.push(id);
  return ids.some((id) => {
    const { path, key: fileKey } = storedAt(image, segmentPath(id));
    const content = files.get(path);
    if (!(content instanceof Uint8Array)) return false;
    if (fileKey !== undefined) decrypt(fileKey, content, 0);
    return [...dumpSegment(content)].some(({ kind, key: found, counter, node, offset }) => {
      const isPlain = kind === 'value' || kind === 'tombstone';
      if (!isPlain || counter !== stamp.counter || node !== stamp.node || Buffer.compare(found, keyBytes) !== 0)
        return false;
      const end = offset + lengthOf(recordKindLength(viewOf(content), offset));
      return image.holds(path, content, offset, end, offset, cluster.durability === 'sync', fileKey);
    });
  });
}

/**
 * Whether the simulated disk has the record, regardless of what the node believes; with durability `sync`, whether it
 * would survive any power cut. A compacted segment gets its file later, and the old file counts until then. Nodes with
 * flipped bits or without a disk are trusted.
 */
function isOnDisk(world: SimWorld, cluster: SimCluster, name: string, { segment, offset }: FoundRecord): boolean {
  const image = world.disk(name);
  if (segment === undefined || image.isDamaged || cluster.durability === 'none') return true;
  // A compressed file was synced as a whole before it took the place of the other one.
  if (segment.compressed) return image.has(storedAt(image, compressedPath(segment.id)).path);
  const { path, key } = storedAt(image, segmentPath(segment.id));
  if (segment.id >= COMPACTED_ID_FIRST && !image.hasDurably(path)) return true;
  const end = offset + lengthOf(recordKindLength(segment.view, offset));
  return image.holds(path, segment.bytes, offset, end, offset, cluster.durability === 'sync', key);
}
