import {
  type AuditVersion,
  type PartitionFloor,
  readPartitionFloor,
  type WireFloor,
  writePartitionFloor,
} from './audit-messages.js';
import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { PARTITIONS_MAX, TRANSFER_LIST_MAX } from './limits.js';

/**
 * Bodies of the frames that move a partition to a new replica (PROTOCOL.md, "Transfers"). The new replica pulls, so it
 * sets the pace. "floor" is the purge watermark. Not hot.
 *
 * transferList      0 u32 partition · 4 floor · 24 u32 position · 28 buckets as 64 bits, two u32
 *   reply           0 u32 partition · 4 floor · 24 u8 1 at the end · 25 3 zero · 28 u32 next position · 32 u32 count,
 *                   then per version 20 bytes: u32 key hash, u64 counter, u16 node, u16 record kind, u32 record bytes
 * transferPage      0 u32 partition · 4 u32 position · 8 u16 last key bytes · 10 u8 1 promises alone · 11 1 zero ·
 *                   12 last key
 *   reply           0 u32 partition · 4 floor · 24 u8 1 at the end · 25 1 zero · 26 u16 last key bytes ·
 *                   28 u32 position · 32 last key, then log records as in a streamRun at offset 0 of generation 0
 * transferProgress  empty
 *   reply           0 u32 partitions to fill · 4 u32 of these filled · 8 u64 bytes taken · 16 u8 1 drained · 17 3 zero
 * holdings          0 u32 count, then u32 partition each; no reply
 */
const VERSION_ENTRY_BYTES = 20;

/** A new replica's request for the key versions that a node holds in some hash buckets, from `position` on. */
export interface TransferListRequest {
  readonly partition: number;
  /** The requester's purge watermark, up to which it has erased tombstones. */
  readonly floor: WireFloor;
  readonly position: number;
  /** Lower half of a 64-bit mask that selects the hash buckets to list: bit b selects bucket b. */
  readonly bucketsLow: number;
  readonly bucketsHigh: number;
}

/** Identifies one version of a key in a partition transfer; `bytes` is the size of its log record. */
export interface TransferVersion extends AuditVersion {
  readonly bytes: number;
}

/** The reply to `transferList`: one page of the key versions that a node holds in a partition. */
export interface TransferList extends PartitionFloor {
  /** The position from which to request the next page of versions; undefined on the last page. */
  readonly next: number | undefined;
  readonly versions: readonly TransferVersion[];
}

/**
 * The cursor of a partition transfer. The next page begins at hash position `position`, after the key `after` if that
 * is not empty.
 */
export interface TransferPlace {
  readonly partition: number;
  readonly position: number;
  readonly after: Uint8Array;
}

export interface TransferPageRequest extends TransferPlace {
  /** Requests only the keys' Paxos promises instead of all records. */
  readonly isPromises?: boolean;
}

/** The reply to `transferPage`: one page of a partition's log records, sent to a new replica. */
export interface TransferPage extends PartitionFloor {
  /** The cursor from which to request the next page; undefined on the last page. */
  readonly next: TransferPlace | undefined;
  /** Offset at which the page's log records begin. They extend to the end of the frame. */
  readonly recordsStart: number;
}

/** A node's progress with the pending reconfiguration. */
export interface TransferProgress {
  /** How many partitions the node must fetch: those it gains, and those it keeps while their other replicas change. */
  readonly partitions: number;
  /** How many of the partitions to fetch the node has fetched completely. */
  readonly filled: number;
  /** Bytes of records received for this reconfiguration. */
  readonly bytesTaken: number;
  /** The node has handed over everything that it held as a former replica. */
  readonly isDrained: boolean;
  /** The epoch waits for connections to the joining nodes, and this node lacks one. */
  readonly isConnecting?: boolean;
}

export function encodeTransferListRequest(request: TransferListRequest): Uint8Array {
  const { partition, floor, position, bucketsLow, bucketsHigh } = request;
  return writePartitionFloor(new BodyWriter(), partition, floor)
    .u32(position)
    .u32(bucketsLow)
    .u32(bucketsHigh)
    .finish();
}

/** Decodes a new replica's request for a list of key versions. Throws ProtocolError if it is malformed. */
export function decodeTransferListRequest(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): TransferListRequest {
  const reader = new BodyReader('transferList', bytes, view, start, end);
  const request = {
    ...readPartitionFloor(reader, view),
    position: reader.u32('position'),
    bucketsLow: reader.u32('buckets'),
    bucketsHigh: reader.u32('buckets'),
  };
  reader.finish();
  return request;
}

export function encodeTransferList({ partition, floor, next, versions }: TransferList): Uint8Array {
  const body = writePartitionFloor(new BodyWriter(), partition, floor);
  body.flag(next === undefined).zeros(3);
  body.u32(next ?? 0).u32(versions.length);
  for (const { hash, counter, node, kind, bytes } of versions)
    body.u32(hash).u64(counter).u16(node).u16(kind).u32(bytes);
  return body.finish();
}

export function decodeTransferList(bytes: Uint8Array, view: DataView, start: number, end: number): TransferList {
  const reader = new BodyReader('answer to transferList', bytes, view, start, end);
  const { partition, floor } = readPartitionFloor(reader, view);
  const isEnd = reader.flag('end');
  reader.zeros(3);
  const position = reader.u32('next position');
  const count = reader.u32('count');
  if (count > TRANSFER_LIST_MAX || count * VERSION_ENTRY_BYTES !== end - reader.at) reader.fail(`${count} versions`);
  const versions = Array.from(
    { length: count },
    (): TransferVersion => ({
      hash: reader.u32('key hash'),
      counter: reader.u64('counter'),
      node: reader.u16('node'),
      kind: reader.u16('kind'),
      bytes: reader.u32('record bytes'),
    }),
  );
  return { partition, floor, next: isEnd ? undefined : position, versions };
}

export function encodeTransferPageRequest({
  partition,
  position,
  after,
  isPromises = false,
}: TransferPageRequest): Uint8Array {
  return new BodyWriter().u32(partition).u32(position).u16(after.length).flag(isPromises).zeros(1).finish(after);
}

export function decodeTransferPageRequest(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): TransferPageRequest {
  const reader = new BodyReader('transferPage', bytes, view, start, end);
  const partition = reader.u32('partition');
  const position = reader.u32('position');
  const length = reader.u16('last key bytes');
  const isPromises = reader.flag('promises');
  reader.zeros(1);
  const place = { partition, position, after: reader.bytes(length, 'last key') };
  reader.finish();
  return isPromises ? { ...place, isPromises } : place;
}

export function encodeTransferPage(
  partition: number,
  watermark: WireFloor,
  next: TransferPlace | undefined,
  records: Uint8Array,
): Uint8Array {
  const { position, after } = next ?? { position: 0, after: new Uint8Array(0) };
  const body = writePartitionFloor(new BodyWriter(), partition, watermark).flag(next === undefined);
  return body.zeros(1).u16(after.length).u32(position).bytes(after).finish(records);
}

/** Decodes one page of a partition transfer. It leaves the page's log records unchecked; the log verifies them. */
export function decodeTransferPage(bytes: Uint8Array, view: DataView, start: number, end: number): TransferPage {
  const reader = new BodyReader('answer to transferPage', bytes, view, start, end);
  const { partition, floor } = readPartitionFloor(reader, view);
  const isEnd = reader.flag('end');
  reader.zeros(1);
  const length = reader.u16('last key bytes');
  const position = reader.u32('position');
  const after = reader.bytes(length, 'last key');
  if (isEnd && (length !== 0 || position !== 0)) reader.fail('a place behind the end');
  return { partition, floor, next: isEnd ? undefined : { partition, position, after }, recordsStart: reader.at };
}

export function encodeTransferProgress(progress: TransferProgress): Uint8Array {
  const { partitions, filled, bytesTaken, isDrained, isConnecting = false } = progress;
  return new BodyWriter()
    .u32(partitions)
    .u32(filled)
    .u64(bytesTaken)
    .flag(isDrained)
    .flag(isConnecting)
    .zeros(2)
    .finish();
}

export function decodeTransferProgress(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): TransferProgress {
  const reader = new BodyReader('answer to transferProgress', bytes, view, start, end);
  const progress = {
    partitions: reader.u32('partitions'),
    filled: reader.u32('filled partitions'),
    bytesTaken: reader.u64('bytes'),
    isDrained: reader.flag('drained'),
    ...(reader.flag('connecting') && { isConnecting: true }),
  };
  reader.zeros(2);
  reader.finish();
  if (progress.filled > progress.partitions) reader.fail('more is filled than there is to fill');
  return progress;
}

/** Encodes a `holdings` message: the partitions that the sender, a former replica, has not fully handed over. */
export function encodeHoldings(partitions: readonly number[]): Uint8Array {
  const body = new BodyWriter().u32(partitions.length);
  for (const partition of partitions) body.u32(partition);
  return body.finish();
}

/** Decodes a `holdings` message: the partitions that the sender, a former replica, has not fully handed over. */
export function decodeHoldings(bytes: Uint8Array, view: DataView, start: number, end: number): number[] {
  const reader = new BodyReader('holdings', bytes, view, start, end);
  const count = reader.u32('count');
  if (count > PARTITIONS_MAX || count * 4 !== end - reader.at) reader.fail(`${count} partitions`);
  return Array.from({ length: count }, () => reader.u32('partition'));
}
