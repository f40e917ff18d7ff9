import type { WireTopology } from '@memdb/protocol';
import { rowOf } from '../../../src/cluster/epochs/epoch-roles.js';
import { lengthOf, RecordKind, recordKindLength } from '../../../src/model/record.js';
import type { FoundRecord } from '../../../src/storage/index/found-record.js';
import { COPY_ID_FIRST, compressedPath, segmentPath } from '../../../src/storage/log/segment-header.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimWorld } from '../world/sim-world.js';
import { type HashedKey, hashedKey } from './hashed-key.js';
import type { SeenStamp } from './history.js';

/** What one owner of a key holds. The bytes are read from its log when asked for: ask before anything else runs. */
export interface HeldVersion {
  readonly node: string;
  readonly stamp: SeenStamp;
  /** It has no record of the key: the stamp is the floor below which it purged tombstones. */
  readonly absent: boolean;
  /** It has a deadline: it may be purged on one replica and still stand on another. */
  readonly expires: boolean;
  /** Unix milliseconds; 0 without a deadline. */
  readonly expiresAtMs: number;
  /** The node says so, and its disk bears it out. */
  readonly durable: boolean;
  /** The value as text; undefined for a tombstone, and for a key that it never had. */
  text(): string | undefined;
}

export type OwnerVersion = 'down' | HeldVersion;

/**
 * What each owner of a key holds right now, in the newest epoch in force or another one; those of a change that is pending
 * are none yet.
 */
export function ownersOf(
  world: SimWorld,
  cluster: SimCluster,
  key: string,
  topology: WireTopology | undefined = cluster.topology,
): OwnerVersion[] {
  if (topology === undefined) return [];
  // What is acknowledged in an earlier epoch stands on a majority of the owners of each later one too.
  return versionsOf(world, cluster, hashedKey(key, topology), topology);
}

/** The same of those who own it after the change that is pending; none when there is no such change. */
export function nextOwnersOf(
  world: SimWorld,
  cluster: SimCluster,
  key: string,
  topology: WireTopology,
): OwnerVersion[] {
  const { pending } = topology;
  return pending === undefined ? [] : versionsOf(world, cluster, hashedKey(key, topology), pending);
}

/** What a node holds of a key right now. */
export function versionAt(
  world: SimWorld,
  cluster: SimCluster,
  name: string,
  { hash, bytes, view }: HashedKey,
): OwnerVersion {
  const store = world.isRunning(name) ? cluster.node(name).store : undefined;
  if (store === undefined) return 'down';
  const isThere = unlessEnded(() => store.lookup(hash, view, 0, bytes.length));
  // A node whose memory is damaged ends once it looks.
  if (isThere === 'ended') return 'down';
  if (!isThere) {
    // An absent key answers with the floor of its partition.
    const { counter, node } = store.found;
    return {
      node: name,
      stamp: { counter, node },
      absent: true,
      expires: false,
      expiresAtMs: 0,
      durable: true,
      text: () => undefined,
    };
  }
  const { counter, node, expiresAtMs } = store.found;
  const durable = store.found.durable && isOnDisk(world, cluster, name, store.found);
  const text = textOf(store.found);
  return {
    node: name,
    stamp: { counter, node },
    absent: false,
    expires: expiresAtMs !== 0,
    expiresAtMs,
    durable,
    text,
  };
}

function versionsOf(
  world: SimWorld,
  cluster: SimCluster,
  hashed: HashedKey,
  { owners, replicas }: Pick<WireTopology, 'owners' | 'replicas'>,
): OwnerVersion[] {
  return [...rowOf(owners, replicas, hashed.partition)].map((member): OwnerVersion => {
    const name = cluster.names.find((candidate) => cluster.node(candidate).number === member);
    return name === undefined ? 'down' : versionAt(world, cluster, name, hashed);
  });
}

/** Reads the value that a lookup found, later in the same turn. What a flipped length leads out of is no text. */
export function textOf({ kind, bytes, valueStart, valueLength }: FoundRecord): () => string | undefined {
  return () => {
    const start = bytes.byteOffset + valueStart;
    if (kind !== RecordKind.value || valueLength < 0 || start + valueLength > bytes.buffer.byteLength) return undefined;
    return Buffer.from(bytes.buffer, start, valueLength).toString();
  };
}

/**
 * Whether the record stands in its file, and in mode `sync` would after any power cut: what the simulated disk knows,
 * whatever the node believes. The file of a copy that compaction makes comes later: the older one counts until then. A disk
 * whose bits were flipped is believed, and so is a node that has none.
 */
function isOnDisk(world: SimWorld, cluster: SimCluster, name: string, { segment, offset }: FoundRecord): boolean {
  const image = world.disk(name);
  if (segment === undefined || image.isDamaged || cluster.durability === 'none') return true;
  // A compressed file was synced as a whole before it took the place of the other one.
  if (segment.compressed) return image.has(compressedPath(segment.id));
  const path = segmentPath(segment.id);
  if (segment.id >= COPY_ID_FIRST && !image.hasDurably(path)) return true;
  const end = offset + lengthOf(recordKindLength(segment.view, offset));
  return image.holds(path, segment.bytes, offset, end, offset, cluster.durability === 'sync');
}
