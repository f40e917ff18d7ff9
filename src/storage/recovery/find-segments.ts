import { viewOf } from '@memdb/protocol';
import { type Disk, DiskError, type DiskFile } from '../../ports/disk.js';
import type { BufferPool } from '../log/buffer-pool.js';
import { CORRUPTION_MESSAGE_SUFFIX, type Manifest, type ManifestSegment } from '../log/manifest.js';
import {
  COMPACTED_ID_FIRST,
  compressedIdOf,
  compressedPath,
  isLegacyRepairFileName,
  LOG_DIRECTORY,
  readSegmentHeader,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  segmentIdOf,
  segmentPath,
} from '../log/segment-header.js';
import type { PreparedFile } from '../log/spare-files.js';
import { StorageError } from '../log/storage-error.js';
import type { SegmentFileLoader } from './segment-file-loader.js';

/** A log file with a valid segment header, as opposed to a preallocated one that was never used. */
export interface WrittenSegmentFile {
  readonly header: SegmentHeader;
  readonly file: DiskFile;
  /** Size of the file: what its header says, or more if a large record made it grow. */
  readonly bytes: number;
}

/** The files in the log's folder, classified by the manifest and their headers. Each list is ordered by id. */
export interface LogFilesFound {
  /** Files newer than those in the manifest that have a valid header. */
  readonly used: WrittenSegmentFile[];
  /**
   * Files newer than those in the manifest whose header is all zeros: only preallocated, or the header was never
   * synced.
   */
  readonly unused: PreparedFile[];
  /** Files newer than those in the manifest whose header is damaged. */
  readonly damaged: PreparedFile[];
  /** Paths of files that are not part of the log: a crash came before their removal. */
  readonly leftovers: string[];
  /** Id for the next ordinary (not compacted) segment file. */
  readonly nextId: number;
  readonly nextCompactedId: number;
}

export function corruptionError(file: string, offset: number, what: string): StorageError {
  return new StorageError('corrupt', file, offset, `${file}: ${what} at byte ${offset}. ${CORRUPTION_MESSAGE_SUFFIX}`);
}

export function noSpaceError(path: string, bytes: number, cause: DiskError): StorageError {
  const message = `No space to write ${bytes} bytes to ${path}. Free space on this disk, then start again.`;
  return new StorageError('full', path, 0, message, cause);
}

/**
 * Lists and classifies the files in the log directory. Throws `corrupt` for a missing or truncated file, and
 * `unsupported-format` for one written by a later version.
 */
export function findLogFiles(disk: Disk, manifest: Manifest): LogFilesFound {
  const named = new Map(manifest.segments.map((segment) => [segment.id, segment.compressed] as const));
  const found = { used: [], unused: [], damaged: [], leftovers: [] as string[] };
  let nextId = manifest.nextSegmentId;
  let nextCompactedId = COMPACTED_ID_FIRST;
  const names = disk.list(LOG_DIRECTORY);
  const ids = names.map(segmentIdOf);
  found.leftovers.push(...names.filter(isLegacyRepairFileName).map((name) => `${LOG_DIRECTORY}/${name}`));
  for (const id of names.map(compressedIdOf)) {
    if (id === undefined) continue;
    if (id >= nextCompactedId) nextCompactedId = id + 1;
    if (named.get(id) !== true) found.leftovers.push(compressedPath(id));
  }
  for (const id of ids.filter((known) => known !== undefined).sort((left, right) => left - right)) {
    const isCompacted = id >= COMPACTED_ID_FIRST;
    if (isCompacted && id >= nextCompactedId) nextCompactedId = id + 1;
    if (named.get(id) === false) continue;
    if (isCompacted || id < manifest.nextSegmentId) {
      found.leftovers.push(segmentPath(id));
    } else {
      if (id !== nextId)
        throw corruptionError(segmentPath(nextId), 0, `the file is missing, although ${segmentPath(id)} is there,`);
      nextId = id + 1;
      classifyLogFile(disk, id, found);
    }
  }
  return { ...found, nextId, nextCompactedId };
}

function classifyLogFile(disk: Disk, id: number, found: Pick<LogFilesFound, 'used' | 'unused' | 'damaged'>): void {
  const path = segmentPath(id);
  const file = disk.open(path);
  const size = file.size();
  const header = readHeader(file);
  if (header === 'unused') {
    found.unused.push({ id, file, bytes: size });
  } else if (header === 'damaged' || header.id !== id) {
    found.damaged.push({ id, file, bytes: size });
  } else {
    if (size < header.capacity)
      throw corruptionError(path, size, `the file ends, but its header says ${header.capacity} bytes,`);
    // Rounded down to whole words. The rest is left by a torn write and is no record.
    found.used.push({ header, file, bytes: size & ~3 });
  }
}

function readHeader(file: DiskFile): SegmentHeader | 'unused' | 'damaged' {
  const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
  const count = file.read(bytes, 0, SEGMENT_HEADER_BYTES, 0);
  if (count < SEGMENT_HEADER_BYTES) throw corruptionError(file.path, count, 'the file ends inside the header');
  const header = readSegmentHeader(new DataView(bytes.buffer));
  if (header !== 'unsupported') return header;
  throw new StorageError(
    'unsupported-format',
    file.path,
    8,
    `${file.path} was written by a later version. Start that one.`,
  );
}

/**
 * Reads a segment that the manifest lists, up to its `end`. Throws `corrupt` if it is missing or incomplete, and
 * `no-codec` if it is compressed and no codec is installed.
 */
export function readManifestSegment(
  disk: Disk,
  segment: ManifestSegment,
  reader: SegmentFileLoader,
  pool: BufferPool,
): { readonly memory: Uint8Array; readonly fileBytes: number } {
  if (segment.compressed) return readCompressed(disk, segment);
  const file = openManifestSegment(disk, segment);
  try {
    const { memory, recycled } = pool.take(segment.end);
    reader.load(file, memory, !recycled);
    return { memory, fileBytes: file.size() };
  } finally {
    file.close();
  }
}

function readCompressed(
  disk: Disk,
  segment: ManifestSegment,
): { readonly memory: Uint8Array; readonly fileBytes: number } {
  const path = compressedPath(segment.id);
  let content: Uint8Array;
  try {
    content = disk.readCompressed(path);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    if (error.kind === 'missing') throw corruptionError(path, 0, 'the file is missing');
    if (error.kind === 'damaged')
      throw new StorageError('corrupt', path, error.offset, `${error.message}. ${CORRUPTION_MESSAGE_SUFFIX}`, error);
    if (error.kind === 'no-codec') throw new StorageError('no-codec', path, 0, error.message, error);
    throw error;
  }
  const header = readSegmentHeader(viewOf(content));
  if (content.length !== segment.end || !headerMatchesManifestEntry(header, segment))
    throw corruptionError(path, 0, 'it holds something else');
  const file = disk.open(path);
  const fileBytes = file.size();
  file.close();
  return { memory: content, fileBytes };
}

/** Opens a segment that the manifest lists. Throws `corrupt` if it is missing or incomplete. */
function openManifestSegment(disk: Disk, segment: ManifestSegment): DiskFile {
  const path = segmentPath(segment.id);
  let file: DiskFile;
  try {
    file = disk.open(path);
  } catch (error) {
    if (error instanceof DiskError && error.kind === 'missing') throw corruptionError(path, 0, 'the file is missing');
    throw error;
  }
  if (file.size() < segment.end) throw corruptionError(path, file.size(), `the file ends before byte ${segment.end},`);
  if (!headerMatchesManifestEntry(readHeader(file), segment)) throw corruptionError(path, 0, 'the header is damaged');
  return file;
}

function headerMatchesManifestEntry(header: ReturnType<typeof readSegmentHeader>, segment: ManifestSegment): boolean {
  return (
    typeof header === 'object' &&
    header.id === segment.id &&
    header.generation === segment.generation &&
    header.firstLsn === segment.firstLsn
  );
}

/** Returns a power of two that is at least the configured segment size and the size of every existing segment. */
export function largestSegmentBytes(
  segmentBytes: number,
  manifest: Manifest,
  used: readonly WrittenSegmentFile[],
): number {
  let largest = segmentBytes;
  for (const { bytes } of used) while (largest < bytes) largest *= 2;
  for (const { end } of manifest.segments) while (largest < end) largest *= 2;
  return largest;
}
