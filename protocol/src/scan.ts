import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { ownCopy } from './bytes.js';
import { PARTITIONS_MAX } from './limits.js';
import { Opcode } from './opcodes.js';
import type { OutgoingBuffer } from './outgoing-buffer.js';
import { Namespace } from './serial-messages.js';
import { type WireStamp, writeStamp } from './stamp.js';

/**
 * The cursor of a scan (PROTOCOL.md, "Scans"). Keys are ordered by partition, then by position, then by their bytes.
 * The cursor refers to no node and no memory address, so any replica can continue from it.
 */
export interface ScanPlace {
  readonly partition: number;
  /**
   * Position in the partition's hash order (a u32, see `scanPosition`). All keys at lower positions have been listed.
   */
  readonly position: number;
  /**
   * The last key listed at exactly `position`, since several keys may share one hash. Empty if none was listed there.
   */
  readonly after: Uint8Array;
}

/** One page of a scan, as returned to a client. */
export interface ScanReply {
  /** Where the next page begins; undefined when the scan is at its end. */
  readonly next: ScanPlace | undefined;
  readonly keys: Uint8Array[];
}

/** How far through the partition one replica's page of scan results extends. */
export const ScanReach = {
  /** The page covers all keys whose hash position is below the page's `position`. */
  position: 0,
  /** The page covers all keys up to and including its last entry. */
  lastEntry: 1,
  /** The page covers all remaining keys of the partition. */
  end: 2,
} as const;

/** One key, with its version, in the page of scan results that a replica returns to the coordinator. */
export interface ScanEntry {
  readonly key: Uint8Array;
  readonly absent: boolean;
  /**
   * The key is managed by Paxos. Such an entry wins over all non-Paxos versions, and `stamp` is its accepted ballot.
   */
  readonly serial: boolean;
  /**
   * The entry is the key's first Paxos proposal, made without Prepare. It ranks just above the ordinary version that it
   * was based on, whose timestamp is in `stamp`.
   */
  readonly isOpening?: true;
  /** Of a counter: which of its records the replica holds. */
  readonly records?: Uint8Array;
  readonly stamp: WireStamp;
}

/** One replica's page of scan results, as returned to the scan's coordinator. */
export interface ReplicaPage {
  readonly reach: number;
  readonly position: number;
  /**
   * The replica's purge watermark, up to which tombstones are erased. A key that is missing from the page counts as
   * deleted at this timestamp.
   */
  readonly floor: WireStamp;
  readonly entries: ScanEntry[];
}

/** Size of a scan entry before its key: key length (2), absent flag (1), Paxos flag (1) and stamp (12). */
export const SCAN_ENTRY_FIXED_BYTES = 16;

/**
 * Multiplier that maps a key hash to its scan position: 2^32 divided by the golden ratio. Being odd, it is a bijection.
 */
export const SCAN_MIX = 0x9e3779b1;

/** The `Namespace` that a scan lists: counters for opcode `counterScan`, otherwise keys. */
export function scannedNamespace(opcode: number): number {
  return opcode === Opcode.counterScan ? Namespace.counter : Namespace.key;
}

/** Maps a key hash to the key's position in scan order, which is also the order of each node's hash index. */
export function scanPosition(hash: number): number {
  return Math.imul(hash, SCAN_MIX) >>> 0;
}

/** Encodes a scan request. A coordinator sends it with `Flag.forwarded` to get only the receiver's local keys. */
export function encodeScanRequest(place: ScanPlace, prefix: Uint8Array): Uint8Array {
  const { partition, position, after } = place;
  return new BodyWriter().u32(partition).u32(position).u16(prefix.length).u16(after.length).bytes(prefix).finish(after);
}

/** Reads the body of a scan request. Throws ProtocolError. */
export function decodeScanRequest(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): { readonly place: ScanPlace; readonly prefix: Uint8Array } {
  const body = new BodyReader('scan', bytes, view, start, end);
  const partition = readPartition(body);
  const position = body.u32('position');
  const prefixBytes = body.u16('length of a prefix');
  const afterBytes = body.u16('length of a key');
  const prefix = body.bytes(prefixBytes, 'prefix');
  const after = body.bytes(afterBytes, 'key');
  body.finish();
  return { place: { partition, position, after }, prefix };
}

/** Encodes a page of scan results for a client. `keys` holds `count` keys, as written by `appendScanKey`. */
export function encodeScanReply(next: ScanPlace | undefined, count: number, keys: Uint8Array): Uint8Array {
  const { partition, position, after } = next ?? { partition: 0, position: 0, after: new Uint8Array(0) };
  const body = new BodyWriter().flag(next === undefined).zeros(1);
  return body.u16(after.length).u32(partition).u32(position).u32(count).bytes(after).finish(keys);
}

export function appendScanKey(out: OutgoingBuffer, key: Uint8Array): void {
  const at = out.reserve(2);
  out.view.setUint16(at, key.length, true);
  out.append(key);
}

/** Decodes a page of scan results as a client receives it. Throws ProtocolError if it is malformed. */
export function decodeScanReply(bytes: Uint8Array, view: DataView, start: number, end: number): ScanReply {
  const body = new BodyReader('scan reply', bytes, view, start, end);
  const isEnd = body.u8('end of the scan') === 1;
  body.zeros(1);
  const afterBytes = body.u16('length of a key');
  const partition = readPartition(body);
  const position = body.u32('position');
  const count = body.u32('number of keys');
  const after = body.bytes(afterBytes, 'key');
  const keys: Uint8Array[] = [];
  for (let index = 0; index < count; index++) keys.push(body.bytes(body.u16('length of a key'), 'key'));
  body.finish();
  return { next: isEnd ? undefined : { partition, position, after }, keys };
}

/** Appends one entry of a replica's page; the key is `source[start, start + length)`. */
export function appendScanEntry(
  out: OutgoingBuffer,
  absent: boolean,
  serial: boolean | 'opening',
  counter: number,
  node: number,
  source: Uint8Array,
  sourceView: DataView,
  start: number,
  length: number,
): void {
  const at = out.reserve(SCAN_ENTRY_FIXED_BYTES);
  out.view.setUint32(at, length | (absent ? 0x10000 : 0) | ((serial === 'opening' ? 2 : Number(serial)) << 24), true);
  writeStamp(out.view, at + 4, counter, node);
  out.appendRange(source, sourceView, start, length);
}

const RANK_OF_COUNTER = 3;

/** Appends a counter to a replica's page. It has the length of its `records` in the place of a stamp, and those behind its name. */
export function appendScannedCounter(
  out: OutgoingBuffer,
  name: Uint8Array,
  absent: boolean,
  records: Uint8Array,
): void {
  const head = new BodyWriter()
    .u16(name.length)
    .flag(absent)
    .u8(RANK_OF_COUNTER)
    .stamp({ counter: records.length, node: 0 });
  out.append(head.bytes(name).finish(records));
}

/** Encodes a replica's page of scan results. `entries` holds `count` entries, as written by `appendScanEntry`. */
export function encodeReplicaPage(
  reach: number,
  position: number,
  watermark: WireStamp,
  count: number,
  entries: Uint8Array,
): Uint8Array {
  return new BodyWriter().u32(reach).u32(position).u32(count).stamp(watermark).finish(entries);
}

/**
 * Decodes a replica's page of scan results. All keys share one copy of the body. Throws ProtocolError if it is
 * malformed.
 */
export function decodeReplicaPage(bytes: Uint8Array, view: DataView, start: number, end: number): ReplicaPage {
  const body = new BodyReader('scan page', bytes, view, start, end);
  const reach = body.u8('reach');
  body.zeros(3);
  if (reach > ScanReach.end) body.fail(`reach ${reach}`);
  const position = body.u32('position');
  const count = body.u32('number of entries');
  const watermark = body.stamp();
  if (reach === ScanReach.lastEntry && count === 0) body.fail('a page without entries reaches to its last one');
  const copy = ownCopy(bytes, start, end);
  const entries: ScanEntry[] = [];
  for (let index = 0; index < count; index++) {
    const keyBytes = body.u16('length of a key');
    const absent = body.u8('absent') === 1;
    const rank = body.u8('serial');
    const stamp = body.stamp();
    const keyStart = body.skip(keyBytes, 'key') - start;
    const entry = { key: copy.subarray(keyStart, keyStart + keyBytes), absent, serial: rank === 1, stamp };
    if (rank === RANK_OF_COUNTER)
      entries.push({ ...entry, records: body.bytes(stamp.counter, 'records of a counter') });
    else entries.push(rank === 2 ? { ...entry, isOpening: true } : entry);
  }
  body.finish();
  return { reach, position, floor: watermark, entries };
}

function readPartition(body: BodyReader): number {
  const partition = body.u32('partition');
  if (partition >= PARTITIONS_MAX) body.fail(`partition ${partition}`);
  return partition;
}
