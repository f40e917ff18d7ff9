import { BodyReader, BodyWriter, compareStamps, type SerialFloor, viewOf, type WireFloor } from '@memdb/protocol';
import { readWireFloor, writeWireFloor } from '@memdb/protocol/internal';

/**
 * The purge watermark of a partition (docs/design/copies.md#purging-deletions). `model/purge-rules.ts` says which
 * records it erases.
 */
export type Floor = WireFloor;

export const NO_FLOOR: Floor = { counter: 0, node: 0, cutoffMs: 0 };

const PREFIX = 'floor/';

/**
 * The meta record that precedes the first purge of serial keys. Behind it, a plain version replaces an earlier serial
 * state of its key, since that one was purged. Before it, version 0.1.0 may have logged such a version and refused it.
 */
export const SERIAL_PURGES_META = 'serial-purges';

/** A floor as the log keeps it. */
export interface KeptFloor extends Floor {
  /**
   * Only records up to this LSN were purged. A tombstone with an older stamp may arrive later, as evictions do, and
   * some owner may not have it yet.
   */
  readonly lsn: number;
}

const NEVER_PURGED: KeptFloor = { ...NO_FLOOR, lsn: 0 };

/** The floors of all partitions. They only rise. */
export class Floors {
  /** By partition. Read on every miss and insertion: hot. */
  counters: Float64Array = new Float64Array(0);
  nodes: Uint16Array = new Uint16Array(0);
  /** `Floor.serial`, or 0. */
  serialCounters: Float64Array = new Float64Array(0);
  forgotten: Float64Array = new Float64Array(0);
  #floors: KeptFloor[] = [];
  /** The highest counter of any floor. A stamp above it needs no check against its partition. */
  highestCounter = 0;
  /** No purge has erased a record above this LSN. */
  highestLsn = 0;

  reset(partitions: number): void {
    this.counters = new Float64Array(partitions);
    this.nodes = new Uint16Array(partitions);
    this.serialCounters = new Float64Array(partitions);
    this.forgotten = new Float64Array(partitions);
    this.#floors = new Array(partitions).fill(NEVER_PURGED);
    this.highestCounter = 0;
  }

  of(partition: number): KeptFloor {
    return this.#floors[partition];
  }

  /** The caller writes the meta record. Throws if the floor would fall. */
  raise(partition: number, floor: KeptFloor): void {
    if (risesAbove(this.of(partition), floor)) throw new Error(`floor of partition ${partition} falls`);
    this.#set(partition, floor);
    this.highestCounter = Math.max(this.highestCounter, floor.counter);
    this.highestLsn = Math.max(this.highestLsn, floor.lsn);
  }

  /** The partition was dropped, and its floor with it. */
  forget(partition: number): void {
    this.#set(partition, NEVER_PURGED);
  }

  #set(partition: number, floor: KeptFloor): void {
    this.#floors[partition] = floor;
    this.counters[partition] = floor.counter;
    this.nodes[partition] = floor.node;
    this.serialCounters[partition] = floor.serial?.counter ?? 0;
    this.forgotten[partition] = floor.serial?.forgotten ?? 0;
  }

  /** Whether the stamp is at or below the partition's floor. Hot. */
  covers(partition: number, counter: number, node: number): boolean {
    const floor = this.counters[partition];
    return counter < floor || (counter === floor && node <= this.nodes[partition]);
  }
}

/** The lowest floor that is at or above both. */
export function higherFloor(one: Floor, other: Floor): Floor {
  const { counter, node } = compareStamps(one.counter, one.node, other.counter, other.node) >= 0 ? one : other;
  const floor = { counter, node, cutoffMs: Math.max(one.cutoffMs, other.cutoffMs) };
  const serial = higherSerial(one.serial, other.serial);
  return serial === undefined ? floor : { ...floor, serial };
}

function higherSerial(one: SerialFloor | undefined, other: SerialFloor | undefined): SerialFloor | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  return { counter: Math.max(one.counter, other.counter), forgotten: Math.max(one.forgotten, other.forgotten) };
}

/** Whether `one` is above `other` in any respect. */
export function risesAbove(one: Floor, other: Floor): boolean {
  return (
    compareStamps(one.counter, one.node, other.counter, other.node) > 0 ||
    one.cutoffMs > other.cutoffMs ||
    (one.serial?.counter ?? 0) > (other.serial?.counter ?? 0) ||
    (one.serial?.forgotten ?? 0) > (other.serial?.forgotten ?? 0)
  );
}

/** Name of the meta record that holds a partition's floor. */
export function floorMetaName(partition: number): string {
  return `${PREFIX}${partition}`;
}

/** The partition in the name of a floor's meta record; undefined for any other name. */
export function partitionOfFloorMeta(name: string): number | undefined {
  return name.startsWith(PREFIX) ? Number(name.slice(PREFIX.length)) : undefined;
}

/** The floor as nodes send it, then its LSN. */
export function encodeFloor(floor: KeptFloor): Uint8Array {
  return writeWireFloor(new BodyWriter(), floor).u64(floor.lsn).finish();
}

export function decodeFloor(bytes: Uint8Array): KeptFloor {
  const view = viewOf(bytes);
  const body = new BodyReader('purge watermark', bytes, view, 0, bytes.length);
  const floor = { ...readWireFloor(body, view), lsn: body.u64('LSN') };
  body.finish();
  return floor;
}
