import type { Client } from '@memdb/client';
import { storedKeyOf } from '@memdb/client/tools';
import { databaseOfBytes, keyHash, type ScanPlace, viewOf } from '@memdb/protocol';
import { withRetries } from '../migrate/target/attempt.js';
import type { RestorePart } from './restore-part.js';

const SLOTS_MAX: number = 2 ** 23;
const SUM_SEED = 0x5bd1e995;

/**
 * Finds the written keys of databases 0 to 15 that may be missing, without keeping their names. Each key adds a hash of
 * its name to one slot, and a scan of the cluster subtracts it again. So keys that clients have added cannot make up for
 * lost ones, as they would in a mere count.
 */
export class KeyTally {
  readonly #sums: Int32Array;

  constructor(keys: number) {
    this.#sums = new Int32Array(Math.min(SLOTS_MAX, 4 * keys + 1));
  }

  add(key: Uint8Array): void {
    this.#change(key, 1);
  }

  /** Subtracts the keys of the part that the cluster has in these databases. */
  async subtractStored(
    client: Client,
    part: RestorePart,
    databases: readonly number[],
    timeoutMs: number,
    onListed?: (keys: number) => void,
  ): Promise<void> {
    let listed = 0;
    // Without a prefix, the scan of database 0 lists the keys of all.
    for (const database of part.isWhole ? [0] : databases) {
      const prefix = storedKeyOf({ database, name: Buffer.from(part.prefix) });
      const scanned = part.isWhole ? databases : [database];
      let place: ScanPlace | undefined;
      do {
        const { keys, next } = await withRetries(() => client.keysPage(place, { prefix, timeoutMs }));
        for (const key of keys) if (scanned.includes(databaseOfBytes(key, 0, key.length))) this.#change(key, -1);
        listed += keys.length;
        onListed?.(listed);
        place = next;
      } while (place !== undefined);
    }
  }

  get isEven(): boolean {
    return this.#sums.every((sum) => sum === 0);
  }

  isInDoubt(key: Uint8Array): boolean {
    return this.#change(key, 0) !== 0;
  }

  /** Returns the new sum of the key's slot. Hot path. */
  #change(key: Uint8Array, sign: number): number {
    const view = viewOf(key);
    const slot = (keyHash(key, view, 0, key.length, 0) >>> 2) % this.#sums.length;
    this.#sums[slot] += sign * (keyHash(key, view, 0, key.length, SUM_SEED) || 1);
    return this.#sums[slot];
  }
}
