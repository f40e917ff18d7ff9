import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { readCounter } from './frame.js';
import { AUDIT_LIST_MAX, AUDIT_PARTITIONS_MAX } from './limits.js';
import { STAMP_BYTES, stampCounter, stampNode } from './stamp.js';

/**
 * Bodies of the anti-entropy frames (PROTOCOL.md, "Audit"). In released names, "audit" means anti-entropy and "floor"
 * means purge watermark. Not hot.
 *
 * floor        0 u64 counter · 8 u16 node · 10 u8 1 serial · 11 u8 1 counters · 12 u64 cutoff in Unix ms               (20 bytes)
 *              · if serial: 20 u64 counter · 28 u64 forgotten
 * auditRoots   u32 count, then per partition u32 partition, floor, two words              (32 bytes)
 *   reply      u32 count, then u32 partition for each that differs here
 * auditTable   u32 partition, floor
 *   reply      u32 partition, floor, the table
 * auditList    u32 partition, floor, u32 bucket
 *   reply      u32 partition, floor, u32 bucket, u32 count, then versions
 * version      0 u32 key hash · 4 u64 counter · 12 u16 node · 14 u16 record kind                       (16 bytes)
 * auditFetch   u32 partition, u32 count, then versions
 *   reply      log records as in a streamRun at offset 0 of generation 0
 */

/**
 * A replica's purge watermark ("floor") for one partition. Tombstones up to the Lamport timestamp (`counter`, `node`),
 * and values that expired up to `cutoffMs` (Unix ms), may have been erased.
 */
export interface WireFloor {
  readonly counter: number;
  readonly node: number;
  readonly cutoffMs: number;
  /**
   * The purge watermark for serial (Paxos-managed) keys. Set once the replicas have agreed on a purge, which needs
   * cluster format version 2.
   */
  readonly serial?: SerialWatermark | undefined;
}

/** The part of a purge watermark that says which deleted or expired serial (Paxos-managed) keys may be erased. */
export interface SerialWatermark {
  /** A deleted or expired key's Paxos state counts as purged if its ballot and timestamp are below this counter. */
  readonly counter: number;
  /** The highest sequence number among the operation ids that the purged keys had kept to deduplicate retries. */
  readonly forgotten: number;
  /** Whether the replicas have compared their counters too, so that the watermark covers those. */
  readonly coversCounters?: true;
}

/** A partition with its purge watermark (`floor`), up to which tombstones are erased. */
export interface PartitionFloor {
  readonly partition: number;
  readonly floor: WireFloor;
}

/** The digest of a whole partition, which replicas compare as the first step of anti-entropy ("audit"). */
export interface AuditRoot extends PartitionFloor {
  /** First 32-bit word of the partition's digest, which combines the digests of all its hash buckets. */
  readonly first: number;
  readonly second: number;
}

/** Identifies one version of a key in anti-entropy: by key hash, Lamport timestamp and kind of log record. */
export interface AuditVersion {
  readonly hash: number;
  readonly counter: number;
  readonly node: number;
  readonly kind: number;
}

/** The reply to `auditTable`: a replica's anti-entropy digests for each hash bucket of one partition. */
export interface AuditTableReply extends PartitionFloor {
  readonly table: Int32Array;
}

/** The reply to `auditList`: the key versions that a replica holds in one hash bucket of a partition. */
export interface AuditListReply extends PartitionFloor {
  readonly bucket: number;
  readonly versions: readonly AuditVersion[];
}

/** Encodes an `auditRoots` request, which sends one digest per partition to a peer to start anti-entropy. */
export function encodeAuditRoots(roots: readonly AuditRoot[]): Uint8Array {
  const body = new BodyWriter().u32(roots.length);
  for (const { partition, floor, first, second } of roots)
    writePartitionFloor(body, partition, floor).u32(first).u32(second);
  return body.finish();
}

/** Decodes an `auditRoots` request: one anti-entropy digest per partition. Throws ProtocolError if it is malformed. */
export function decodeAuditRoots(view: DataView, start: number, end: number): AuditRoot[] {
  const body = createBodyReader('auditRoots', view, start, end);
  return readTrailingList(body, AUDIT_PARTITIONS_MAX, () => {
    const { partition, floor } = readPartitionFloor(body, view);
    return { partition, floor, first: body.u32('digest') | 0, second: body.u32('digest') | 0 };
  });
}

/** Encodes the reply to `auditRoots`: the partitions whose digests differ between the two replicas. */
export function encodeAuditDiffering(partitions: readonly number[]): Uint8Array {
  const body = new BodyWriter().u32(partitions.length);
  for (const partition of partitions) body.u32(partition);
  return body.finish();
}

/** Decodes the reply to `auditRoots`: the partitions whose digests differ between the two replicas. */
export function decodeAuditDiffering(view: DataView, start: number, end: number): number[] {
  const body = createBodyReader('answer to auditRoots', view, start, end);
  return readTrailingList(body, AUDIT_PARTITIONS_MAX, () => body.u32('partition'));
}

/** Encodes an `auditTable` request, which asks a replica for the digest of each hash bucket of a partition. */
export function encodeAuditTableRequest(partition: number, watermark: WireFloor): Uint8Array {
  return writePartitionFloor(new BodyWriter(), partition, watermark).finish();
}

/** Decodes an `auditTable` request, which asks a replica for the digest of each hash bucket of a partition. */
export function decodeAuditTableRequest(view: DataView, start: number, end: number): PartitionFloor {
  const body = createBodyReader('auditTable', view, start, end);
  const request = readPartitionFloor(body, view);
  body.finish();
  return request;
}

/** Encodes the reply to `auditTable`: the anti-entropy digest of each hash bucket of a partition. */
export function encodeAuditTable({ partition, floor, table }: AuditTableReply): Uint8Array {
  const body = writePartitionFloor(new BodyWriter(), partition, floor);
  for (const word of table) body.u32(word);
  return body.finish();
}

/** Decodes the reply to `auditTable`: a partition's bucket digests. `words` is their total number of 32-bit words. */
export function decodeAuditTable(view: DataView, start: number, end: number, words: number): AuditTableReply {
  const body = createBodyReader('answer to auditTable', view, start, end);
  const reply = { ...readPartitionFloor(body, view), table: new Int32Array(words) };
  for (let index = 0; index < words; index++) reply.table[index] = body.u32('table');
  body.finish();
  return reply;
}

/** Encodes an `auditList` request, which asks a replica for the key versions in one hash bucket of a partition. */
export function encodeAuditListRequest(partition: number, watermark: WireFloor, bucket: number): Uint8Array {
  return writePartitionFloor(new BodyWriter(), partition, watermark).u32(bucket).finish();
}

/** Decodes an `auditList` request, which asks a replica for the key versions in one hash bucket of a partition. */
export function decodeAuditListRequest(
  view: DataView,
  start: number,
  end: number,
): PartitionFloor & { bucket: number } {
  const body = createBodyReader('auditList', view, start, end);
  const request = { ...readPartitionFloor(body, view), bucket: body.u32('bucket') };
  body.finish();
  return request;
}

/** Encodes the reply to `auditList`: the key versions that this replica holds in the requested hash bucket. */
export function encodeAuditList({ partition, floor, bucket, versions }: AuditListReply): Uint8Array {
  return writeVersions(writePartitionFloor(new BodyWriter(), partition, floor).u32(bucket), versions).finish();
}

/** Decodes the reply to `auditList`: the key versions that a replica holds in the requested hash bucket. */
export function decodeAuditList(view: DataView, start: number, end: number): AuditListReply {
  const body = createBodyReader('answer to auditList', view, start, end);
  return { ...readPartitionFloor(body, view), bucket: body.u32('bucket'), versions: readVersions(body, view) };
}

/** Encodes an `auditFetch` request, with which anti-entropy asks a replica for the log records of these versions. */
export function encodeAuditFetch(partition: number, versions: readonly AuditVersion[]): Uint8Array {
  return writeVersions(new BodyWriter().u32(partition), versions).finish();
}

/** Decodes an `auditFetch` request, with which anti-entropy asks a replica for the log records of some versions. */
export function decodeAuditFetch(
  view: DataView,
  start: number,
  end: number,
): { partition: number; versions: AuditVersion[] } {
  const body = createBodyReader('auditFetch', view, start, end);
  return { partition: body.u32('partition'), versions: readVersions(body, view) };
}

/** Writes a purge watermark. Most anti-entropy and transfer bodies begin with a partition and its watermark. */
export function writeWireWatermark(body: BodyWriter, { counter, node, cutoffMs, serial }: WireFloor): BodyWriter {
  body
    .u64(counter)
    .u16(node)
    .flag(serial !== undefined)
    .flag(serial?.coversCounters === true)
    .u64(cutoffMs);
  return serial === undefined ? body : body.u64(serial.counter).u64(serial.forgotten);
}

/** Reads a purge watermark (up to which tombstones are erased) from a message body. */
export function readWireWatermark(body: BodyReader, view: DataView): WireFloor {
  const at = body.skip(STAMP_BYTES + 8, 'floor');
  const cutoffMs = readCounter(view, at + STAMP_BYTES);
  const watermark = { counter: stampCounter(view, at), node: stampNode(view, at), cutoffMs };
  if (view.getUint8(at + 10) === 0) return watermark;
  const serial = { counter: body.u64('floor of serial keys'), forgotten: body.u64('forgotten') };
  return { ...watermark, serial: view.getUint8(at + 11) === 0 ? serial : { ...serial, coversCounters: true } };
}

/** Writes a partition number and its purge watermark ("floor"), up to which tombstones are erased. */
export function writePartitionFloor(body: BodyWriter, partition: number, watermark: WireFloor): BodyWriter {
  return writeWireWatermark(body.u32(partition), watermark);
}

/** Reads a partition number and its purge watermark ("floor"), up to which tombstones are erased. */
export function readPartitionFloor(body: BodyReader, view: DataView): PartitionFloor {
  return { partition: body.u32('partition'), floor: readWireWatermark(body, view) };
}

function writeVersions(body: BodyWriter, versions: readonly AuditVersion[]): BodyWriter {
  body.u32(versions.length);
  for (const { hash, counter, node, kind } of versions) body.u32(hash).u64(counter).u16(node).u16(kind);
  return body;
}

function readVersions(body: BodyReader, view: DataView): AuditVersion[] {
  return readTrailingList(body, AUDIT_LIST_MAX, () => ({
    hash: body.u32('key hash'),
    counter: readCounter(view, body.skip(8, 'counter')),
    node: body.u16('node'),
    kind: body.u16('kind'),
  }));
}

/** Reads a u32 count and that many items. Fails if the count exceeds the limit or bytes follow the last item. */
function readTrailingList<Item>(body: BodyReader, maxItems: number, read: () => Item): Item[] {
  const count = body.u32('count');
  if (count > maxItems) body.fail(`${count} items, at most ${maxItems} are accepted`);
  const items: Item[] = [];
  while (items.length < count) items.push(read());
  body.finish();
  return items;
}

function createBodyReader(messageName: string, view: DataView, start: number, end: number): BodyReader {
  return new BodyReader(messageName, new Uint8Array(view.buffer, view.byteOffset, view.byteLength), view, start, end);
}
