import { keyHash, partitionOfHash, viewOf } from '@memdb/protocol';
import { decodePlacement, PLACEMENT_META, type Placement } from '../../storage/index/placement.js';
import { decodeWatermark, partitionOfWatermarkMeta, SERIAL_PURGES_META } from '../../storage/index/watermarks.js';
import type { DescribedRecord } from '../../storage/recovery/log-inspect.js';

/** The purge state of serial keys that is needed to rank the records of one log in a backup. */
export class LogPurges {
  /** The LSN after which this log may have purged serial keys. */
  fromLsn: number = Number.POSITIVE_INFINITY;
  #placement: Placement | undefined;
  readonly #watermarks: Map<number, number>;

  /** All logs share `watermarks`: by partition, the highest counter below which any node has purged serial keys. */
  constructor(watermarks: Map<number, number>) {
    this.#watermarks = watermarks;
  }

  /** Applies a meta record. Call it for the meta records of all logs before any query. */
  note({ key, value, lsn }: DescribedRecord): void {
    const name = Buffer.from(key).toString();
    const partition = partitionOfWatermarkMeta(name);
    if (name === PLACEMENT_META) this.#placement = decodePlacement(value);
    else if (name === SERIAL_PURGES_META) this.fromLsn = Math.min(this.fromLsn, lsn);
    else if (partition !== undefined) {
      const { serial } = decodeWatermark(value);
      if (serial !== undefined)
        this.#watermarks.set(partition, Math.max(serial.counter, this.#watermarks.get(partition) ?? 0));
    }
  }

  /** The counter below which any node has purged serial keys in the partition of this key; 0 if none has. */
  watermarkOf(key: Uint8Array): number {
    if (this.#placement === undefined) return 0;
    const { partitions, hashSeed } = this.#placement;
    return this.#watermarks.get(partitionOfHash(keyHash(key, viewOf(key), 0, key.length, hashSeed), partitions)) ?? 0;
  }
}
