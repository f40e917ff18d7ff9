import { keyHash, viewOf } from '@memdb/protocol';
import {
  DATABASE_PREFIX_BYTES,
  DATABASES,
  databaseKeyPrefix,
  databaseOfBytes,
  isAtomicDatabase,
  PARTITIONED_DATABASES,
} from './database-prefix.js';

/** The serial key that stores an atomic database. */
export interface RootKey {
  readonly database: number;
  readonly key: Uint8Array;
  readonly hash: number;
}

/** Whether a stored key is that of an atomic database. Hot path. */
export function isDatabaseKey(bytes: Uint8Array, start = 0, length: number = bytes.length): boolean {
  return length === DATABASE_PREFIX_BYTES && isAtomicDatabase(databaseOfBytes(bytes, start, length));
}

export function rootKeyOf(database: number, hashSeed: number): RootKey {
  const key = databaseKeyPrefix(database);
  return { database, key, hash: keyHash(key, viewOf(key), 0, key.length, hashSeed) };
}

/** Those of all atomic databases, in the order of their numbers. */
export function allRootKeys(hashSeed: number): RootKey[] {
  return Array.from({ length: DATABASES - PARTITIONED_DATABASES }, (_, at) =>
    rootKeyOf(PARTITIONED_DATABASES + at, hashSeed),
  );
}
