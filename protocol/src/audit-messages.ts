import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { readCounter } from './frame.js';
import { AUDIT_LIST_MAX, AUDIT_PARTITIONS_MAX } from './limits.js';
import { STAMP_BYTES, stampCounter, stampNode } from './stamp.js';

/**
 * Bodies of the anti-entropy frames (PROTOCOL.md, "Audit"). In released names, "audit" means anti-entropy and "floor"
 * means purge watermark. Not hot.
 *
 * floor        0 u64 counter · 8 u16 node · 10 u16 1 serial · 12 u64 cutoff in Unix ms               (20 bytes)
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

/** A replica's purge watermark for a partition: a stamp for deletions, and a time (Unix ms) for expired values. */
export interface WireFloor {
  readonly counter: number;
  readonly node: number;
  readonly cutoffMs: number;
  /** Set once the replicas have agreed on a purge, which also erases serial keys. Needs cluster format 2. */
  readonly serial?: SerialWatermark | undefined;
}

export interface SerialWatermark {
  /** Deleted and expired serial states count as purged if their ballot and stamp are below this counter. */
  readonly counter: number;
  /** The highest sequence among the operation ids that the purged states remembered. */
  readonly forgotten: number;
}

/** A partition with its purge watermark. */
export interface PartitionFloor {
  readonly partition: number;
  readonly floor: WireFloor;
}

/** The digest of a whole partition, which anti-entropy compares first. */
export interface AuditRoot extends PartitionFloor {
  /** Two digest words, combined from all buckets of the table. */
  readonly first: number;
  readonly second: number;
}

/** Identifies one version of a key. */
export interface AuditVersion {
  readonly hash: number;
  readonly counter: number;
  readonly node: number;
  readonly kind: number;
}

export interface AuditTableReply extends PartitionFloor {
  readonly table: Int32Array;
}

export interface AuditListReply extends PartitionFloor {
  readonly bucket: number;
  readonly versions: readonly AuditVersion[];
}

export function encodeAuditRoots(roots: readonly AuditRoot[]): Uint8Array {
  const body = new BodyWriter().u32(roots.length);
  for (const { partition, floor, first, second } of roots)
    writePartitionFloor(body, partition, floor).u32(first).u32(second);
  return body.finish();
}

/** Throws `ProtocolError` for a malformed body, like all decoders here. */
export function decodeAuditRoots(view: DataView, start: number, end: number): AuditRoot[] {
  const body = readerOf('auditRoots', view, start, end);
  return readLastList(body, AUDIT_PARTITIONS_MAX, () => {
    const { partition, floor } = readPartitionFloor(body, view);
    return { partition, floor, first: body.u32('digest') | 0, second: body.u32('digest') | 0 };
  });
}

export function encodeAuditDiffering(partitions: readonly number[]): Uint8Array {
  const body = new BodyWriter().u32(partitions.length);
  for (const partition of partitions) body.u32(partition);
  return body.finish();
}

export function decodeAuditDiffering(view: DataView, start: number, end: number): number[] {
  const body = readerOf('answer to auditRoots', view, start, end);
  return readLastList(body, AUDIT_PARTITIONS_MAX, () => body.u32('partition'));
}

export function encodeAuditTableRequest(partition: number, watermark: WireFloor): Uint8Array {
  return writePartitionFloor(new BodyWriter(), partition, watermark).finish();
}

export function decodeAuditTableRequest(view: DataView, start: number, end: number): PartitionFloor {
  const body = readerOf('auditTable', view, start, end);
  const request = readPartitionFloor(body, view);
  body.finish();
  return request;
}

export function encodeAuditTable({ partition, floor, table }: AuditTableReply): Uint8Array {
  const body = writePartitionFloor(new BodyWriter(), partition, floor);
  for (const word of table) body.u32(word);
  return body.finish();
}

/** `words`: the length of the table, which is the same on both sides. */
export function decodeAuditTable(view: DataView, start: number, end: number, words: number): AuditTableReply {
  const body = readerOf('answer to auditTable', view, start, end);
  const reply = { ...readPartitionFloor(body, view), table: new Int32Array(words) };
  for (let index = 0; index < words; index++) reply.table[index] = body.u32('table');
  body.finish();
  return reply;
}

export function encodeAuditListRequest(partition: number, watermark: WireFloor, bucket: number): Uint8Array {
  return writePartitionFloor(new BodyWriter(), partition, watermark).u32(bucket).finish();
}

export function decodeAuditListRequest(
  view: DataView,
  start: number,
  end: number,
): PartitionFloor & { bucket: number } {
  const body = readerOf('auditList', view, start, end);
  const request = { ...readPartitionFloor(body, view), bucket: body.u32('bucket') };
  body.finish();
  return request;
}

export function encodeAuditList({ partition, floor, bucket, versions }: AuditListReply): Uint8Array {
  return writeVersions(writePartitionFloor(new BodyWriter(), partition, floor).u32(bucket), versions).finish();
}

export function decodeAuditList(view: DataView, start: number, end: number): AuditListReply {
  const body = readerOf('answer to auditList', view, start, end);
  return { ...readPartitionFloor(body, view), bucket: body.u32('bucket'), versions: readVersions(body, view) };
}

export function encodeAuditFetch(partition: number, versions: readonly AuditVersion[]): Uint8Array {
  return writeVersions(new BodyWriter().u32(partition), versions).finish();
}

export function decodeAuditFetch(
  view: DataView,
  start: number,
  end: number,
): { partition: number; versions: AuditVersion[] } {
  const body = readerOf('auditFetch', view, start, end);
  return { partition: body.u32('partition'), versions: readVersions(body, view) };
}

/** Writes a purge watermark. Most anti-entropy and transfer bodies begin with a partition and its watermark. */
export function writeWireWatermark(body: BodyWriter, { counter, node, cutoffMs, serial }: WireFloor): BodyWriter {
  body
    .u64(counter)
    .u16(node)
    .flag(serial !== undefined)
    .zeros(1)
    .u64(cutoffMs);
  return serial === undefined ? body : body.u64(serial.counter).u64(serial.forgotten);
}

export function readWireWatermark(body: BodyReader, view: DataView): WireFloor {
  const at = body.skip(STAMP_BYTES + 8, 'floor');
  const cutoffMs = readCounter(view, at + STAMP_BYTES);
  const watermark = { counter: stampCounter(view, at), node: stampNode(view, at), cutoffMs };
  if (view.getUint8(at + 10) === 0) return watermark;
  return { ...watermark, serial: { counter: body.u64('floor of serial keys'), forgotten: body.u64('forgotten') } };
}

export function writePartitionFloor(body: BodyWriter, partition: number, watermark: WireFloor): BodyWriter {
  return writeWireWatermark(body.u32(partition), watermark);
}

export function readPartitionFloor(body: BodyReader, view: DataView): PartitionFloor {
  return { partition: body.u32('partition'), floor: readWireWatermark(body, view) };
}

function writeVersions(body: BodyWriter, versions: readonly AuditVersion[]): BodyWriter {
  body.u32(versions.length);
  for (const { hash, counter, node, kind } of versions) body.u32(hash).u64(counter).u16(node).u16(kind);
  return body;
}

function readVersions(body: BodyReader, view: DataView): AuditVersion[] {
  return readLastList(body, AUDIT_LIST_MAX, () => ({
    hash: body.u32('key hash'),
    counter: readCounter(view, body.skip(8, 'counter')),
    node: body.u16('node'),
    kind: body.u16('kind'),
  }));
}

/** Reads a u32 count and that many items, which must end the body. */
function readLastList<Item>(body: BodyReader, most: number, read: () => Item): Item[] {
  const count = body.u32('count');
  if (count > most) body.fail(`${count} items, at most ${most} are accepted`);
  const items: Item[] = [];
  while (items.length < count) items.push(read());
  body.finish();
  return items;
}

function readerOf(what: string, view: DataView, start: number, end: number): BodyReader {
  return new BodyReader(what, new Uint8Array(view.buffer, view.byteOffset, view.byteLength), view, start, end);
}
