import { readCounter, writeCounter } from '@memdb/protocol';
import { contentHash } from '../../model/content-hash.js';

/** Size of the header, and so the offset of the first record. */
export const SEGMENT_HEADER_BYTES = 64;
const LOG_FORMAT_VERSION = 1;
/**
 * The lowest id of a compacted segment. Such segments are part of the log only while the manifest lists them. All
 * other segments have consecutive ids, so that a lost file is noticed.
 */
export const COMPACTED_ID_FIRST = 0x80000000;

/**
 * Returns the generation (checksum salt) for a new compacted segment, derived from the log's last LSN. A restart may
 * reuse the id of a removed segment, but the log has grown by then, so (id, generation) stays unique. Ordinary
 * segments have lower generations.
 */
export function generationForCompactedSegment(lastLsn: number): number {
  return COMPACTED_ID_FIRST + (lastLsn % COMPACTED_ID_FIRST);
}

const MAGIC_LOW = 0x444d454d; // "MEMD"
const MAGIC_HIGH = 0x474f4c42; // "BLOG"
const CHECKSUM_FIELD_OFFSET = 60;

/** The decoded 64-byte header of a log segment (docs/design/log-format.md, "Segment header"). */
export interface SegmentHeader {
  readonly id: number;
  readonly generation: number;
  /** LSN of the first record. */
  readonly firstLsn: number;
  /** Size of the segment's file when the segment was begun. */
  readonly capacity: number;
  /** Id of the preceding segment, which ends at offset `previousEnd`. Both are 0 for the first segment. */
  readonly previousId: number;
  readonly previousEnd: number;
  /** Keys in the index when the segment was begun. Only used to size the index during recovery. */
  readonly keysHint: number;
}

export function writeSegmentHeader(view: DataView, header: SegmentHeader): void {
  view.setUint32(0, MAGIC_LOW, true);
  view.setUint32(4, MAGIC_HIGH, true);
  view.setUint32(8, LOG_FORMAT_VERSION, true);
  view.setUint32(12, 0, true);
  view.setUint32(16, header.id, true);
  view.setUint32(20, header.generation, true);
  writeCounter(view, 24, header.firstLsn);
  view.setUint32(32, header.capacity, true);
  view.setUint32(36, header.previousId, true);
  view.setUint32(40, header.previousEnd, true);
  view.setUint32(44, header.keysHint, true);
  for (let at = 48; at < CHECKSUM_FIELD_OFFSET; at += 4) view.setUint32(at, 0, true);
  view.setInt32(CHECKSUM_FIELD_OFFSET, contentHash(view, 0, CHECKSUM_FIELD_OFFSET), true);
}

/** Reads the id and end offset of the preceding segment from a segment's header. */
export function previousSegmentOf(view: DataView): { readonly id: number; readonly end: number } {
  return { id: view.getUint32(36, true), end: view.getUint32(40, true) };
}

/**
 * The header in the first 64 bytes; `unused` when they are all zero, `damaged` when the checksum does not match, and
 * `unsupported` when it matches but a later version wrote it.
 */
export function readSegmentHeader(view: DataView): SegmentHeader | 'unused' | 'damaged' | 'unsupported' {
  let anything = 0;
  for (let at = 0; at < SEGMENT_HEADER_BYTES; at += 4) anything |= view.getInt32(at, true);
  if (anything === 0) return 'unused';
  const sound =
    view.getUint32(0, true) === MAGIC_LOW &&
    view.getUint32(4, true) === MAGIC_HIGH &&
    view.getInt32(CHECKSUM_FIELD_OFFSET, true) === contentHash(view, 0, CHECKSUM_FIELD_OFFSET);
  if (!sound) return 'damaged';
  if (view.getUint32(8, true) !== LOG_FORMAT_VERSION || view.getUint32(12, true) !== 0) return 'unsupported';
  return {
    id: view.getUint32(16, true),
    generation: view.getUint32(20, true),
    firstLsn: readCounter(view, 24),
    capacity: segmentCapacity(view),
    previousId: view.getUint32(36, true),
    previousEnd: view.getUint32(40, true),
    keysHint: view.getUint32(44, true),
  };
}

/** Size of the file when the segment was begun, from its header. */
export function segmentCapacity(view: DataView): number {
  return view.getUint32(32, true);
}

const FILE_NAME_HEX_DIGITS = 16;
const COMPRESSED_FILE_NAME_PATTERN = /^[0-9a-f]{16}\.lz4$/;
const SEGMENT_FILE_NAME_PATTERN = /^[0-9a-f]{16}\.seg$/;

/** The folder of the log inside the data directory. */
export const LOG_DIRECTORY = 'log';

export function segmentPath(id: number): string {
  return `${LOG_DIRECTORY}/${id.toString(16).padStart(FILE_NAME_HEX_DIGITS, '0')}.seg`;
}

/** Path of the compressed file of the segment with this id. */
export function compressedPath(id: number): string {
  return `${LOG_DIRECTORY}/${id.toString(16).padStart(FILE_NAME_HEX_DIGITS, '0')}.lz4`;
}

/** Path of a segment's file, compressed or not. */
export function segmentFile({ id, compressed }: { readonly id: number; readonly compressed: boolean }): string {
  return compressed ? compressedPath(id) : segmentPath(id);
}

/**
 * Whether this file name is that of a temporary file that earlier releases made while repairing a compressed segment.
 */
export function isLegacyRepairFileName(name: string): boolean {
  return name.endsWith('.repair');
}

/** The id in the name of a compressed segment's file; undefined for other files. */
export function compressedIdOf(name: string): number | undefined {
  return COMPRESSED_FILE_NAME_PATTERN.test(name) ? Number.parseInt(name.slice(0, FILE_NAME_HEX_DIGITS), 16) : undefined;
}

/** The id in a segment's file name; undefined for other files. */
export function segmentIdOf(name: string): number | undefined {
  return SEGMENT_FILE_NAME_PATTERN.test(name) ? Number.parseInt(name.slice(0, FILE_NAME_HEX_DIGITS), 16) : undefined;
}
