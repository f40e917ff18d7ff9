import { compareStamps, readCounter, stampCounter, stampNode, viewOf, writeCounter, writeStamp } from '@memdb/protocol';
import {
  isConsensus,
  kindOf,
  RecordKind,
  recordCounter,
  recordExpiresAtMs,
  recordKindLength,
  recordNode,
} from '../../model/record.js';

/**
 * The purge watermark of a partition (docs/design/copies.md#purging-deletions). Tombstones with a stamp at or below it
 * are erased, and so are values with such a stamp that expired by `cutoffMs` (Unix time).
 */
export interface Floor {
  readonly counter: number;
  readonly node: number;
  readonly cutoffMs: number;
}

export const NO_FLOOR: Floor = { counter: 0, node: 0, cutoffMs: 0 };

const PREFIX = 'floor/';
/** A stamp, u64 cutoff, u64 LSN. */
const FLOOR_META_BYTES = 28;

/** A floor as the log keeps it. */
export interface KeptFloor extends Floor {
  /**
   * Only records up to this LSN were purged. A tombstone with an older stamp may arrive later, as evictions do, and
   * some owner may not have it yet.
   */
  readonly lsn: number;
}

/** The floors of all partitions. They only rise. */
export class Floors {
  /** By partition. Read on every miss and insertion: hot. */
  counters: Float64Array = new Float64Array(0);
  nodes: Uint16Array = new Uint16Array(0);
  cutoffs: Float64Array = new Float64Array(0);
  /** The highest counter of any floor. A stamp above it needs no check against its partition. */
  highestCounter = 0;
  /** No purge has erased a record above this LSN. */
  highestLsn = 0;

  reset(partitions: number): void {
    this.counters = new Float64Array(partitions);
    this.nodes = new Uint16Array(partitions);
    this.cutoffs = new Float64Array(partitions);
    this.highestCounter = 0;
  }

  of(partition: number): Floor {
    return {
      counter: this.counters[partition],
      node: this.nodes[partition],
      cutoffMs: this.cutoffs[partition],
    };
  }

  /** The caller writes the meta record. Throws if the floor would fall. */
  raise(partition: number, floor: KeptFloor): void {
    const own = compareStamps(floor.counter, floor.node, this.counters[partition], this.nodes[partition]);
    if (own < 0 || floor.cutoffMs < this.cutoffs[partition]) throw new Error(`floor of partition ${partition} falls`);
    this.counters[partition] = floor.counter;
    this.highestCounter = Math.max(this.highestCounter, floor.counter);
    this.highestLsn = Math.max(this.highestLsn, floor.lsn);
    this.nodes[partition] = floor.node;
    this.cutoffs[partition] = floor.cutoffMs;
  }

  /** The partition was dropped, and its floor with it. */
  forget(partition: number): void {
    this.counters[partition] = 0;
    this.nodes[partition] = 0;
    this.cutoffs[partition] = 0;
  }

  /** Whether the stamp is at or below the partition's floor. Hot. */
  covers(partition: number, counter: number, node: number): boolean {
    const floor = this.counters[partition];
    return counter < floor || (counter === floor && node <= this.nodes[partition]);
  }
}

/** Whether a floor purges the version at `view[offset]`: a tombstone, or a value whose deadline has passed. */
export function isRecordPurgedBy(floor: Floor, view: DataView, offset: number): boolean {
  if (compareStamps(recordCounter(view, offset), recordNode(view, offset), floor.counter, floor.node) > 0) return false;
  const kind = kindOf(recordKindLength(view, offset));
  if (kind === RecordKind.tombstone) return true;
  if (isConsensus(kind)) return false;
  const expiresAtMs = recordExpiresAtMs(view, offset);
  return expiresAtMs !== 0 && expiresAtMs <= floor.cutoffMs;
}

/** Name of the meta record that holds a partition's floor. */
export function floorMetaName(partition: number): string {
  return `${PREFIX}${partition}`;
}

/** The partition in the name of a floor's meta record; undefined for any other name. */
export function partitionOfFloorMeta(name: string): number | undefined {
  return name.startsWith(PREFIX) ? Number(name.slice(PREFIX.length)) : undefined;
}

export function encodeFloor(floor: KeptFloor): Uint8Array {
  const bytes = new Uint8Array(FLOOR_META_BYTES);
  const view = new DataView(bytes.buffer);
  writeStamp(view, 0, floor.counter, floor.node);
  writeCounter(view, 12, floor.cutoffMs);
  writeCounter(view, 20, floor.lsn);
  return bytes;
}

export function decodeFloor(bytes: Uint8Array): KeptFloor {
  if (bytes.length !== FLOOR_META_BYTES) throw new Error(`a floor of ${bytes.length} bytes is not understood`);
  const view = viewOf(bytes);
  return {
    counter: stampCounter(view, 0),
    node: stampNode(view, 0),
    cutoffMs: readCounter(view, 12),
    lsn: readCounter(view, 20),
  };
}
