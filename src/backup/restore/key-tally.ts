import type { Client } from '@memdb/client';
import { inParallel, storedKeyOf } from '@memdb/client/tools';
import { databaseOfBytes, partitionOfHash, type ScanPlace } from '@memdb/protocol';
import { KeyHasher } from '../../migrate/key-hasher.js';
import { withRetries } from '../../migrate/target/attempt.js';
import type { Placement } from '../../storage/index/placement.js';
import type { RestorePart } from '../contents/restore-part.js';

const SLOTS_MAX: number = 2 ** 23;
/** So many ranges of partitions are scanned at once. A node coordinates up to six scans. */
const RANGES = 4;

interface ScanOptions {
  readonly client: Client;
  readonly part: RestorePart;
  readonly timeoutMs: number;
  readonly onChecked?: (keys: number) => void;
}

/**
 * Finds the written keys of databases 0 to 15 that may be missing, without keeping their names. Each key adds a hash of
 * its name to one slot, and a scan of the cluster subtracts it again. So keys that clients have added cannot make up for
 * lost ones, as they would in a mere count.
 */
export class KeyTally {
  readonly #sums: Int32Array;
  readonly #placement: Placement;
  readonly #hasher: KeyHasher = new KeyHasher();
  #listed = 0;
  kept = 0;

  constructor(keys: number, placement: Placement) {
    this.#sums = new Int32Array(Math.min(SLOTS_MAX, 4 * keys + 1));
    this.#placement = placement;
  }

  add(key: Uint8Array): void {
    this.#change(key, 1);
  }

  /** A key that is kept counts twice, so it stays in doubt, and is compared. */
  keep(key: Uint8Array): void {
    this.kept++;
    this.add(key);
  }

  /** Subtracts the keys of the part that the cluster has in these databases. */
  async subtractStored(databases: readonly number[], options: ScanOptions): Promise<void> {
    const { part } = options;
    const { partitions } = this.#placement;
    const ranges = Math.min(RANGES, partitions);
    const firsts = Array.from({ length: ranges }, (_, at) => (at * partitions) / ranges);
    // Without a prefix, the scan of database 0 lists the keys of all.
    for (const database of part.isWhole ? [0] : databases) {
      const prefix = storedKeyOf({ database, name: Buffer.from(part.prefixIn(database)) });
      const scanned = part.isWhole ? databases : [database];
      await inParallel(firsts, ranges, (first) =>
        this.#subtractRange(first, first + partitions / ranges, prefix, scanned, options),
      );
    }
  }

  get isEven(): boolean {
    return this.#sums.every((sum) => sum === 0);
  }

  isInDoubt(key: Uint8Array): boolean {
    return this.#change(key, 0) !== 0;
  }

  async #subtractRange(
    first: number,
    end: number,
    prefix: Uint8Array,
    databases: readonly number[],
    { client, timeoutMs, onChecked }: ScanOptions,
  ): Promise<void> {
    const { partitions, hashSeed } = this.#placement;
    let place: ScanPlace | undefined = { partition: first, position: 0, after: new Uint8Array(0) };
    while (place !== undefined && place.partition < end) {
      const { keys, next } = await withRetries(() => client.keysPage(place, { prefix, timeoutMs }));
      for (const key of keys) {
        // The last page may reach into the next range.
        if (partitionOfHash(this.#hasher.hash(key, hashSeed), partitions) >= end) continue;
        if (databases.includes(databaseOfBytes(key, 0, key.length))) this.#change(key, -1);
        this.#listed++;
      }
      onChecked?.(this.#listed);
      place = next;
    }
  }

  /** Returns the new sum of the key's slot. Hot path. */
  #change(key: Uint8Array, sign: number): number {
    const { hashSeed } = this.#placement;
    const slot = (this.#hasher.hash(key, hashSeed) >>> 2) % this.#sums.length;
    this.#sums[slot] += sign * (this.#hasher.hash(key, ~hashSeed) || 1);
    return this.#sums[slot];
  }
}
