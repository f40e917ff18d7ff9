import { keyHash, partitionOfHash } from '@memdb/protocol';
import { preferenceListOf } from '../../../../src/cluster/epochs/epoch-roles.js';
import type { SimCluster } from '../world/sim-cluster.js';

/** A key as a store looks it up. */
export interface HashedKey {
  readonly key: string;
  readonly hash: number;
  readonly partition: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/** The checks name keys by their UTF-8 text, in which the first byte of a database's prefix is the replacement character. */
const ROOT_KEY_START = '\ufffddb';

/** The name of the root key of an atomic database. */
export function rootKeyOf(database: number): string {
  return ROOT_KEY_START + String.fromCharCode(database);
}

export function withoutDatabase(key: string): string {
  return key.startsWith(ROOT_KEY_START) ? key.slice(ROOT_KEY_START.length + 1) : key;
}

export function bytesOfKey(key: string): Uint8Array {
  if (!key.startsWith(ROOT_KEY_START)) return new Uint8Array(Buffer.from(key));
  return Uint8Array.of(0xff, ...Buffer.from(key.slice(1, 4), 'latin1'), ...Buffer.from(key.slice(4)));
}

export function keyOfBytes(bytes: Uint8Array): string {
  const text = Buffer.from(bytes).toString();
  return bytes.length === 4 && text.startsWith(ROOT_KEY_START) ? rootKeyOf(bytes[3]) : text;
}

/** A cache, since the checks hash the same few keys very often. */
const known: Map<string, HashedKey & { readonly hashSeed: number; readonly partitions: number }> = new Map();

export function hashedKey(
  key: string,
  { hashSeed, partitions }: { readonly hashSeed: number; readonly partitions: number },
): HashedKey {
  const last = known.get(key);
  if (last?.hashSeed === hashSeed && last.partitions === partitions) return last;
  const bytes = bytesOfKey(key);
  const view = new DataView(bytes.buffer);
  const hash = keyHash(bytes, view, 0, bytes.length, hashSeed);
  const hashed = { key, hash, partition: partitionOfHash(hash, partitions), bytes, view, hashSeed, partitions };
  known.set(key, hashed);
  return hashed;
}

/** Finds a key whose replicas, by name and in the order of preference, satisfy `isWanted`. `prefix` may make the names. */
export function keyWithReplicas(
  cluster: SimCluster,
  isWanted: (replicas: readonly (string | undefined)[]) => boolean,
  prefix: string | ((index: number) => string) = 'key',
): HashedKey {
  const { topology } = cluster;
  for (let index = 0; topology !== undefined && index < 1000; index++) {
    const hashed = hashedKey(typeof prefix === 'string' ? `${prefix}-${index}` : prefix(index), topology);
    const replicas = [...preferenceListOf(topology.owners, topology.replicas, hashed.partition)];
    if (isWanted(replicas.map((replica) => cluster.nameOf(replica)))) return hashed;
  }
  throw new Error('no key has such owners');
}
