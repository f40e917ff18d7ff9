import { viewOf } from './bytes.js';

/** Number of databases that Redis clients can `SELECT`. Database 0 holds the keys that non-Redis clients use. */
export const DATABASES = 256;
/** The databases below this number spread their keys over the cluster. Each of the others is atomic: one stored key. */
export const PARTITIONED_DATABASES = 16;

/**
 * The keys of databases 1 to 15 begin with these three bytes and their number. No UTF-8 text begins with them, and
 * hardly any other key. The root key of an atomic database is just its prefix.
 */
const [PREFIX_BYTE_0, PREFIX_BYTE_1, PREFIX_BYTE_2] = [0xff, 0x64, 0x62];
export const DATABASE_PREFIX_BYTES = 4;

export function isAtomicDatabase(database: number): boolean {
  return database >= PARTITIONED_DATABASES;
}

export function databaseKeyPrefix(database: number): Uint8Array {
  return database === 0 ? new Uint8Array(0) : Uint8Array.of(PREFIX_BYTE_0, PREFIX_BYTE_1, PREFIX_BYTE_2, database);
}

/** The number of the Redis database that a key belongs to, read from the key's prefix; 0 if it has none. Hot path. */
export function databaseAt(view: DataView, start: number, length: number): number {
  if (length < DATABASE_PREFIX_BYTES || view.getUint8(start) !== PREFIX_BYTE_0) return 0;
  if (view.getUint8(start + 1) !== PREFIX_BYTE_1 || view.getUint8(start + 2) !== PREFIX_BYTE_2) return 0;
  const database = view.getUint8(start + 3);
  return !isAtomicDatabase(database) || length === DATABASE_PREFIX_BYTES ? database : 0;
}

/** Like `databaseAt`, for a caller that has no view. Hot path. */
export function databaseOfBytes(bytes: Uint8Array, start: number, length: number): number {
  return bytes[start] === PREFIX_BYTE_0 ? databaseAt(viewOf(bytes), start, length) : 0;
}
