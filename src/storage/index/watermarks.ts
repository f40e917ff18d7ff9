import { BodyReader, BodyWriter, compareStamps, type SerialWatermark, viewOf, type WireFloor } from '@memdb/protocol';
import { readWireWatermark, writeWireWatermark } from '@memdb/protocol/internal';

/**
 * The stamp up to which a partition's tombstones and expired values are garbage-collected
 * (docs/design/replication.md#purging-deletions). `model/purge-rules.ts` has the exact rules.
 */
export type Watermark = WireFloor;

export const NO_WATERMARK: Watermark = { counter: 0, node: 0, cutoffMs: 0 };

const WATERMARK_META_PREFIX = 'floor/';

/**
 * Name of a marker record, logged before Paxos states are first purged. It tells recovery how to treat a plain write
 * that follows a Paxos state of the same key. After the marker the write wins, since the state must have been purged.
 * Before the marker the state wins, since MemDB 0.1.0 also logged writes that it refused.
 */
export const SERIAL_PURGES_META = 'serial-purges';

/** A purge watermark as it is stored in the log. */
export interface StoredWatermark extends Watermark {
  /**
   * Only records up to this LSN were purged. A tombstone with an older stamp may arrive later, as evictions do, and
   * some replica may not have it yet.
   */
  readonly lsn: number;
}

const NEVER_PURGED_WATERMARK: StoredWatermark = { ...NO_WATERMARK, lsn: 0 };

/** The purge watermarks of all partitions. They only rise. */
export class Watermarks {
  /** Lamport counter of each partition's purge watermark. Hot: read on every lookup miss and insertion. */
  counters: Float64Array = new Float64Array(0);
  nodes: Uint16Array = new Uint16Array(0);
  /** For each partition, the ballot counter up to which deleted Paxos states are purged; 0 if none were. */
  serialCounters: Float64Array = new Float64Array(0);
  forgotten: Float64Array = new Float64Array(0);
  #watermarks: StoredWatermark[] = [];
  /** The highest Lamport counter of any partition's watermark. A stamp above it needs no per-partition check. */
  highestLamportCounter = 0;
  /** Upper bound on the LSNs of all records that purging has erased. */
  highestLsn = 0;

  reset(partitions: number): void {
    this.counters = new Float64Array(partitions);
    this.nodes = new Uint16Array(partitions);
    this.serialCounters = new Float64Array(partitions);
    this.forgotten = new Float64Array(partitions);
    this.#watermarks = new Array(partitions).fill(NEVER_PURGED_WATERMARK);
    this.highestLamportCounter = 0;
  }

  of(partition: number): StoredWatermark {
    return this.#watermarks[partition];
  }

  /** Raises a partition's purge watermark in memory; the caller must log it. Throws if the new one is lower. */
  raise(partition: number, watermark: StoredWatermark): void {
    if (isWatermarkHigherInAnyField(this.of(partition), watermark))
      throw new Error(`purge watermark of partition ${partition} falls`);
    this.#setWatermark(partition, watermark);
    this.highestLamportCounter = Math.max(this.highestLamportCounter, watermark.counter);
    this.highestLsn = Math.max(this.highestLsn, watermark.lsn);
  }

  /** Resets the watermark of a partition that was dropped. */
  forget(partition: number): void {
    this.#setWatermark(partition, NEVER_PURGED_WATERMARK);
  }

  #setWatermark(partition: number, watermark: StoredWatermark): void {
    this.#watermarks[partition] = watermark;
    this.counters[partition] = watermark.counter;
    this.nodes[partition] = watermark.node;
    this.serialCounters[partition] = watermark.serial?.counter ?? 0;
    this.forgotten[partition] = watermark.serial?.forgotten ?? 0;
  }

  /**
   * Whether the Lamport timestamp is at or below the partition's purge watermark, up to which tombstones are erased.
   * Hot path.
   */
  covers(partition: number, counter: number, node: number): boolean {
    const watermark = this.counters[partition];
    return counter < watermark || (counter === watermark && node <= this.nodes[partition]);
  }
}

/** Returns the component-wise maximum of two purge watermarks. */
export function higherWatermark(one: Watermark, other: Watermark): Watermark {
  const { counter, node } = compareStamps(one.counter, one.node, other.counter, other.node) >= 0 ? one : other;
  const watermark = { counter, node, cutoffMs: Math.max(one.cutoffMs, other.cutoffMs) };
  const serial = higherSerialWatermark(one.serial, other.serial);
  return serial === undefined ? watermark : { ...watermark, serial };
}

function higherSerialWatermark(
  one: SerialWatermark | undefined,
  other: SerialWatermark | undefined,
): SerialWatermark | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  return {
    ...one,
    ...other,
    counter: Math.max(one.counter, other.counter),
    forgotten: Math.max(one.forgotten, other.forgotten),
  };
}

/** Whether any component of `one` is above that of `other`. */
export function isWatermarkHigherInAnyField(one: Watermark, other: Watermark): boolean {
  return (
    compareStamps(one.counter, one.node, other.counter, other.node) > 0 ||
    one.cutoffMs > other.cutoffMs ||
    (one.serial?.coversCounters === true && other.serial?.coversCounters !== true) ||
    (one.serial?.counter ?? 0) > (other.serial?.counter ?? 0) ||
    (one.serial?.forgotten ?? 0) > (other.serial?.forgotten ?? 0)
  );
}

/** Name of the meta record that holds a partition's watermark. */
export function watermarkMetaName(partition: number): string {
  return `${WATERMARK_META_PREFIX}${partition}`;
}

/** Parses the partition number from the name of a watermark's meta record; undefined for any other name. */
export function partitionOfWatermarkMeta(name: string): number | undefined {
  return name.startsWith(WATERMARK_META_PREFIX) ? Number(name.slice(WATERMARK_META_PREFIX.length)) : undefined;
}

/** Encodes a purge watermark for the log: its wire format, followed by its LSN. */
export function encodeWatermark(watermark: StoredWatermark): Uint8Array {
  return writeWireWatermark(new BodyWriter(), watermark).u64(watermark.lsn).finish();
}

export function decodeWatermark(bytes: Uint8Array): StoredWatermark {
  const view = viewOf(bytes);
  const body = new BodyReader('purge watermark', bytes, view, 0, bytes.length);
  const watermark = { ...readWireWatermark(body, view), lsn: body.u64('LSN') };
  body.finish();
  return watermark;
}
