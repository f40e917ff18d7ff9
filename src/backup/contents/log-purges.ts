import { decodeWatermark, partitionOfWatermarkMeta, SERIAL_PURGES_META } from '../../storage/index/watermarks.js';
import type { DescribedRecord } from '../../storage/recovery/log-inspect.js';

/** Tracks how far deleted serial (Paxos) keys were purged, which a restore needs to rank the records of one log. */
export class LogPurges {
  /** The LSN after which the log's node may have purged deleted serial (Paxos) keys; infinite if it never did. */
  fromLsn: number = Number.POSITIVE_INFINITY;
  readonly #watermarks: Map<number, number>;

  /**
   * `watermarks` is shared by all logs of a backup. It maps each partition to its highest purge watermark: the Lamport
   * counter below which some node has purged deleted serial (Paxos) keys.
   */
  constructor(watermarks: Map<number, number>) {
    this.#watermarks = watermarks;
  }

  /** Reads purge progress from a meta record. Pass the meta records of all logs before querying this object. */
  applyMetaRecord({ key, value, lsn }: DescribedRecord): void {
    const name = Buffer.from(key).toString();
    const partition = partitionOfWatermarkMeta(name);
    if (name === SERIAL_PURGES_META) this.fromLsn = Math.min(this.fromLsn, lsn);
    else if (partition !== undefined) {
      const { serial } = decodeWatermark(value);
      if (serial !== undefined)
        this.#watermarks.set(partition, Math.max(serial.counter, this.#watermarks.get(partition) ?? 0));
    }
  }

  /**
   * The purge watermark of a partition: the Lamport counter below which some node has purged deleted serial
   * (Paxos) keys; 0 if none has.
   */
  purgeWatermarkOf(partition: number): number {
    return this.#watermarks.get(partition) ?? 0;
  }
}
