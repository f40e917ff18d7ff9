import { sameBytes, viewOf } from './bytes.js';
import { keyHash } from './key-hash.js';

/** Leading bytes of a diskless cluster's id that are derived from its name. The rest are random. */
const NAME_HASH_BYTES = 8;

/** Overwrites the first bytes of a random cluster id with a hash of `name` (PROTOCOL.md, "Clusters without disks"). */
export function writeClusterName(id: Uint8Array, name: string): void {
  const bytes = Buffer.from(name);
  for (let at = 0; at < NAME_HASH_BYTES; at += 4) {
    viewOf(id).setUint32(at, keyHash(bytes, viewOf(bytes), 0, bytes.length, at), true);
  }
}

/** Whether two cluster ids belong to diskless (memory-only) clusters that were bootstrapped with the same name. */
export function areNamesakes(a: Uint8Array, b: Uint8Array): boolean {
  return sameBytes(a.subarray(0, NAME_HASH_BYTES), b.subarray(0, NAME_HASH_BYTES));
}
