import { decodeDroppedLsn, partitionOfDropMeta } from '../../storage/index/partition-drop.js';
import type { DescribedRecord } from '../../storage/recovery/log-inspect.js';

/**
 * The partitions that one node of a backup had handed over. Its log keeps their old versions until compaction, but the
 * new replicas may already have purged the deletions that hide them. So a restore ignores these versions, as the node
 * does in recovery.
 */
export class DroppedPartitions {
  /** For each dropped partition, the LSN up to which its records are ignored. */
  readonly #lsns: Map<number, number> = new Map();

  /** Reads dropped partitions from a meta record. Pass all meta records of the log before querying this object. */
  applyMetaRecord({ key, value }: DescribedRecord): void {
    const name = Buffer.from(key).toString();
    const partition = partitionOfDropMeta(name);
    if (partition !== undefined) {
      this.#lsns.set(partition, Math.max(decodeDroppedLsn(value), this.#lsns.get(partition) ?? 0));
    }
  }

  /** Whether a record must be ignored, because its node dropped the key's partition after logging it. */
  isRecordDropped(partition: number, lsn: number): boolean {
    return lsn <= (this.#lsns.get(partition) ?? 0);
  }
}
