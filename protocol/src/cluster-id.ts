import { sameBytes, viewOf } from './bytes.js';
import { keyHash } from './key-hash.js';

/** How many bytes of the id of a cluster without disks come from its name. The others are random. */
const NAME_BYTES = 8;

/** Makes the random `id` that of a cluster without disks (PROTOCOL.md, "Clusters without disks"). */
export function writeClusterName(id: Uint8Array, name: string): void {
  const bytes = Buffer.from(name);
  for (let at = 0; at < NAME_BYTES; at += 4) {
    viewOf(id).setUint32(at, keyHash(bytes, viewOf(bytes), 0, bytes.length, at), true);
  }
}

/** Whether two clusters were founded without disks under one name. */
export function areNamesakes(a: Uint8Array, b: Uint8Array): boolean {
  return sameBytes(a.subarray(0, NAME_BYTES), b.subarray(0, NAME_BYTES));
}
