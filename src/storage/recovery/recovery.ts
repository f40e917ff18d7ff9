import { type Disk, DiskError, type DiskFile } from '../../ports/disk.js';
import { KeyDirectory } from '../index/key-directory.js';
import { decodePlacement, indexSettingsForManifest, PLACEMENT_META } from '../index/placement.js';
import { rebuildIndex, replayTombstonePurges } from '../index/rebuild.js';
import { BATCH_HEADER_BYTES } from '../log/batch-header.js';
import { BufferPool } from '../log/buffer-pool.js';
import { END_NOTE_NAME, readEndNote } from '../log/end-note.js';
import type { DurablePosition } from '../log/log-writer.js';
import {
  EMPTY_MANIFEST,
  encodeManifest,
  MANIFEST_PATH,
  type Manifest,
  manifestEntryOf,
  readManifest,
} from '../log/manifest.js';
import { SEGMENT_LSN_RANGE_MAX, Segment } from '../log/segment.js';
import {
  generationForCompactedSegment,
  LOG_DIRECTORY,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  segmentCapacity,
  segmentFile,
  segmentPath,
} from '../log/segment-header.js';
import { segmentBytesMin } from '../log/segment-sizes.js';
import { SegmentTable } from '../log/segment-table.js';
import type { PreparedFile } from '../log/spare-files.js';
import { StorageError } from '../log/storage-error.js';
import { isAfter, SegmentReplayer } from './chain-reader.js';
import { BatchHeaderScanner, isFollowedByZerosOrEof } from './durable-proof.js';
import {
  corruptionError,
  findLogFiles,
  type LogFilesFound,
  largestSegmentBytes,
  noSpaceError,
  readManifestSegment,
} from './find-segments.js';
import { copyRecordsToNewSegments, hasRecordsAfter } from './log-rewriter.js';
import { isTooFinelyDivided, mergeSegmentFiles } from './merge-segments.js';
import { SegmentFileLoader } from './segment-file-loader.js';

/**
 * Recovery merges small segments into one of up to the full segment size divided by this, so that many crashes do not
 * leave many files. It does not merge on a nearly full disk.
 */
const MERGED_SEGMENT_SIZE_DIVISOR = 4;

/**
 * Cap on the estimated key count with which recovery sizes the index. 2^27 keys of at least 24 bytes already fill 3
 * GiB of log.
 */
const KEY_COUNT_ESTIMATE_MAX: number = 2 ** 27;

export interface RecoveryOptions {
  readonly disk: Disk;
  readonly segmentBytes: number;
  readonly partitions: number;
  readonly hashSeed: number;
  readonly pool: BufferPool;
}

/** The state that a store starts from. All of it is durable. */
export interface RecoveredLog {
  readonly directory: KeyDirectory;
  readonly lastLsn: number;
  /** After a clean stop, the existing segment to go on appending to; undefined if a new segment must be started. */
  readonly continued: Segment | undefined;
  readonly previous: { readonly id: number; readonly end: number };
  readonly proven: DurablePosition;
  readonly prepared: PreparedFile[];
  readonly nextId: number;
  readonly nextCompactedId: number;
  /** Bytes that recovery copied to new files because no batch header showed that they had been synced. */
  readonly rewrittenBytes: number;
  /** Whether the note of the last clean stop is unreadable, so that only the log itself shows where it ends. */
  readonly isEndNoteDamaged: boolean;
}

/**
 * Reads the log back (docs/design/log.md#torn-tail-or-damage). An invalid record begins the torn tail, which is cut. If
 * a later header proves that the record was durable, the log is damaged, and this throws `corruptionError` with file
 * and offset. Valid records that nothing proves durable are copied to a new file, because after a failed sync the page
 * cache may show what the device never got.
 *
 * Synchronous, since the node has nothing else to do yet. A crash at any point is safe: the old files are valid until
 * the manifest is replaced, and the new ones from then on.
 */
export function recoverLog(options: RecoveryOptions): RecoveredLog {
  const { disk } = options;
  const manifest = prepareDirectory(disk);
  const files = findLogFiles(disk, manifest);
  const writtenWithBytes = largestSegmentBytes(segmentBytesMin(options.segmentBytes, 0), manifest, files.used);
  if (!isTooFinelyDivided(manifest.segments.length + files.used.length, writtenWithBytes, options.segmentBytes))
    return new Recovery(options, manifest, files).run();
  mergeLog({ ...options, segmentBytes: writtenWithBytes }, manifest, files, options.segmentBytes);
  const merged = prepareDirectory(disk);
  return new Recovery(options, merged, findLogFiles(disk, merged)).run();
}

/** Recovers the log as the `earlier` setting would, and merges its files. Its memory is garbage afterwards. */
function mergeLog(earlier: RecoveryOptions, manifest: Manifest, files: LogFilesFound, segmentBytes: number): void {
  const recovery = new Recovery({ ...earlier, pool: new BufferPool() }, manifest, files);
  const { directory, continued, prepared, nextCompactedId } = recovery.run();
  continued?.file?.close();
  for (const { file } of prepared) file.close();
  mergeSegmentFiles(earlier.disk, recovery.newManifest(), directory.segments.ordered, nextCompactedId, segmentBytes);
}

function prepareDirectory(disk: Disk): Manifest {
  disk.makeDirectory(LOG_DIRECTORY);
  disk.syncDirectory('');
  const manifest = readManifest(disk);
  if (manifest !== undefined) return manifest;
  // The manifest is written before the first segment, so a segment without it means damage. It may be encrypted.
  const first = disk.list(LOG_DIRECTORY).find((name) => name.includes('.seg') || name === END_NOTE_NAME);
  if (first !== undefined) throw corruptionError(MANIFEST_PATH, 0, `the file is missing although ${first} is there`);
  disk.replace(MANIFEST_PATH, encodeManifest(EMPTY_MANIFEST));
  return EMPTY_MANIFEST;
}

class Recovery {
  readonly #options: RecoveryOptions;
  readonly #manifest: Manifest;
  readonly #files: LogFilesFound;
  readonly #directory: KeyDirectory;
  readonly #fileLoader: SegmentFileLoader = new SegmentFileLoader();
  readonly #reader: SegmentReplayer;
  /** The segments written after those in the manifest, in order. The header of each names its predecessor. */
  readonly #chain: Segment[] = [];
  #previous: { id: number; end: number } = { id: 0, end: 0 };
  #nextId: number;
  #nextCompactedId: number;
  /** Files that are removed once nothing needs them any more. */
  readonly #obsolete: string[];
  #prepared: PreparedFile[] = [];
  #strayBytes: Uint8Array<ArrayBuffer> = new Uint8Array(0);

  constructor(options: RecoveryOptions, manifest: Manifest, files: LogFilesFound) {
    this.#options = options;
    this.#manifest = manifest;
    this.#files = files;
    this.#nextId = files.nextId;
    this.#nextCompactedId = files.nextCompactedId;
    this.#obsolete = [...files.leftovers];
    const known = manifest.partitions !== 0;
    this.#directory = new KeyDirectory(
      new SegmentTable(largestSegmentBytes(options.segmentBytes, manifest, files.used)),
      known ? manifest : options,
    );
    const hints = [manifest.keysHint, ...files.used.map(({ header }) => header.keysHint)];
    this.#directory.index.reserve(Math.min(KEY_COUNT_ESTIMATE_MAX, estimateKeyCount(hints)));
    this.#reader = new SegmentReplayer(this.#directory);
  }

  run(): RecoveredLog {
    this.#readManifestSegments();
    this.#readSegmentsAfterManifest();
    return this.#finish();
  }

  /** Reads the segments that the manifest lists. They are fully durable, so an invalid record is damage. */
  #readManifestSegments(): void {
    for (const named of this.#manifest.segments) {
      const { memory, fileBytes } = readManifestSegment(
        this.#options.disk,
        named,
        this.#fileLoader,
        this.#options.pool,
      );
      const segment = this.#addSegment(new Segment(named.id, named.generation, memory, named.firstLsn));
      segment.fileBytes = fileBytes;
      segment.compressed = named.compressed;
      this.#reader.nextLsn = named.firstLsn;
      this.#reader.read(segment, named.end);
      if (segment.tail !== named.end)
        throw corruptionError(segmentFile(named), segment.tail, 'a durable record is damaged');
      markDurable(segment);
    }
    this.#previous = this.#manifest.previous;
    this.#reader.nextLsn = this.#manifest.nextLsn;
    this.#reader.provenSegment = 0;
    this.#reader.provenOffset = 0;
  }

  /** Reads the segments that are newer than the manifest, as long as each begins where the one before ends. */
  #readSegmentsAfterManifest(): void {
    const { used } = this.#files;
    while (used.length > 0) {
      const { header, file, bytes } = used[0];
      const follows =
        header.previousId === this.#previous.id &&
        header.previousEnd === this.#previous.end &&
        header.firstLsn === this.#reader.nextLsn;
      if (!follows) return;
      used.shift();
      const segment = this.#loadSegment(file, header, bytes);
      segment.file = file;
      this.#reader.read(segment, bytes);
      this.#chain.push(segment);
      this.#previous = { id: segment.id, end: segment.tail };
    }
  }

  #finish(): RecoveredLog {
    const clean = this.#checkBytesAfterEndOfLog();
    const endNote = readEndNote(this.#options.disk, this.#manifest);
    if (typeof endNote === 'object') this.#requireChainToReach(endNote);
    const last = this.#chain.at(-1);
    const { index, offset } = this.#lastKnownSyncedPosition();
    const unproven = hasRecordsAfter(this.#chain.slice(index), offset);
    let continued: Segment | undefined;
    let rewrittenBytes = 0;
    if (clean && !unproven && last !== undefined && index === this.#chain.length - 1) {
      // Only a closing batch header can follow the proven point. The next batch overwrites it.
      if (last.tail > offset) {
        last.headerBytes -= BATCH_HEADER_BYTES;
        last.closingHeaderAt = offset;
      }
      last.tail = offset;
      continued = last;
    } else if (last !== undefined || !clean) {
      rewrittenBytes = this.#rewriteUnsyncedTail(index, offset);
    }
    for (const segment of this.#directory.segments.ordered) {
      markDurable(segment);
      if (segment !== continued) seal(segment);
    }
    this.#applyPartitioningAndReplayPurges();
    for (const path of this.#obsolete) this.#options.disk.remove(path);
    return {
      directory: this.#directory,
      lastLsn: this.#reader.nextLsn - 1,
      continued,
      previous: this.#previous,
      proven: continued === undefined ? { segment: 0, offset: 0 } : { segment: continued.id, offset },
      prepared: this.#prepared,
      nextId: this.#nextId,
      nextCompactedId: this.#nextCompactedId,
      rewrittenBytes,
      isEndNoteDamaged: endNote === 'damaged',
    };
  }

  /** Throws `corruptionError` if the chain ends before the position that the last clean stop has noted. */
  #requireChainToReach(end: DurablePosition): void {
    const last = this.#chain.at(-1);
    if (!isAfter(end.segment, end.offset, last?.id ?? 0, last?.tail ?? 0)) return;
    const nextId = last === undefined ? this.#manifest.nextSegmentId : last.id + 1;
    const hasNext = this.#files.used.some(({ header }) => header.id === nextId);
    if (last !== undefined && (last.id === end.segment || hasNext))
      throw corruptionError(segmentPath(last.id), last.tail, 'a durable record is damaged');
    const isMissing = !this.#options.disk.exists(segmentPath(nextId));
    throw corruptionError(segmentPath(nextId), 0, isMissing ? 'the file is missing' : 'the header is damaged');
  }

  /**
   * Examines all bytes after the end of the chain. Throws `corruptionError` if a batch header there proves that the log
   * was durable beyond that end. Returns false if the last segment cannot take appends, as when anything but zeros
   * follows.
   */
  #checkBytesAfterEndOfLog(): boolean {
    const last = this.#chain.at(-1);
    const endSegment = last?.id ?? 0;
    const endOffset = last?.tail ?? 0;
    const rest = new BatchHeaderScanner();
    if (last !== undefined) {
      // All bytes after `touchedBytes` are zeros, but a header may extend into them.
      const end = Math.min(last.capacity, last.touchedBytes + BATCH_HEADER_BYTES);
      rest.scan(last.view, last.tail, end, last.generation);
    }
    if (last !== undefined && isAfter(rest.segment, rest.offset, endSegment, endOffset)) {
      throw corruptionError(segmentPath(last.id), last.tail, 'a durable record is damaged');
    }
    const strays: PreparedFile[] = [...this.#files.damaged];
    for (const { header, file, bytes } of this.#files.used) strays.push({ id: header.id, file, bytes });
    for (const unused of this.#files.unused) {
      if (this.#fileLoader.isAllZero(unused.file)) this.#prepared.push(unused);
      else strays.push(unused);
    }
    strays.sort((left, right) => left.id - right.id);
    for (const stray of strays) {
      this.#checkUnlinkedFileForDataLoss(stray, last);
      this.#discardPreparedFile(stray);
    }
    const kept = this.#keepUsablePreparedFiles(strays.at(-1)?.id ?? 0);
    return kept && !rest.sawBytes && strays.length === 0 && (last === undefined || this.#canResumeAppendingTo(last));
  }

  /**
   * Whether appending may resume in the last segment. Not if its size is unusable or it has outgrown its preallocated
   * file.
   */
  #canResumeAppendingTo(last: Segment): boolean {
    return this.#isUsableSegmentSize(last.capacity) && segmentCapacity(last.view) === last.capacity;
  }

  /** Whether a file of this size can be the active segment. */
  #isUsableSegmentSize(bytes: number): boolean {
    const { segmentBytes } = this.#options;
    const least = segmentBytesMin(segmentBytes, 0);
    return bytes >= least && bytes <= segmentBytes && Number.isInteger(Math.log2(bytes));
  }

  /**
   * Keeps the preallocated files with an id above `afterId`, or none if any has an unusable size. Returns false if it
   * discards any.
   */
  #keepUsablePreparedFiles(afterId: number): boolean {
    const possible = this.#prepared.every(({ bytes }) => this.#isUsableSegmentSize(bytes));
    const kept = possible ? this.#prepared.filter((prepared) => prepared.id > afterId) : [];
    for (const prepared of this.#prepared) if (!kept.includes(prepared)) this.#discardPreparedFile(prepared);
    const all = kept.length === this.#prepared.length;
    this.#prepared = kept;
    return all;
  }

  #checkUnlinkedFileForDataLoss(stray: PreparedFile, last: Segment | undefined): void {
    const size = stray.file.size() & ~3;
    if (this.#strayBytes.length < size) this.#strayBytes = new Uint8Array(size);
    stray.file.read(this.#strayBytes, 0, size, 0);
    const scan = new BatchHeaderScanner();
    // The generation of a chain segment is its id.
    scan.scan(new DataView(this.#strayBytes.buffer), SEGMENT_HEADER_BYTES, size, stray.id);
    // A proof about a segment before the chain adds nothing to the manifest.
    if (scan.segment < this.#manifest.nextSegmentId) return;
    if (!isAfter(scan.segment, scan.offset, last?.id ?? 0, last?.tail ?? 0)) return;
    if (last === undefined || isFollowedByZerosOrEof(last.view, last.tail)) {
      throw corruptionError(
        segmentPath(stray.id),
        0,
        'the segment does not follow the one before it, its header or a file is lost,',
      );
    }
    throw corruptionError(segmentPath(last.id), last.tail, 'a durable record is damaged');
  }

  /** The last position that a batch header proves durable, as an index into the chain and an offset. */
  #lastKnownSyncedPosition(): { index: number; offset: number } {
    const { provenSegment, provenOffset } = this.#reader;
    const index = this.#chain.findIndex((segment) => segment.id === provenSegment);
    return index < 0 ? { index: 0, offset: SEGMENT_HEADER_BYTES } : { index, offset: provenOffset };
  }

  /**
   * Copies the records not known to be synced, and small segments before them, to new files, then replaces the
   * manifest. Returns the bytes written.
   */
  #rewriteUnsyncedTail(chainIndex: number, chainOffset: number): number {
    const { segments } = this.#directory;
    const { segmentBytes, pool, disk } = this.#options;
    const before = segments.ordered;
    const foldBytesMax = disk.freeBytes() < segmentBytes ? 0 : segmentBytes / MERGED_SEGMENT_SIZE_DIVISOR;
    let first = before.length - this.#chain.length + chainIndex;
    let from = chainOffset;
    if (first < before.length && from - SEGMENT_HEADER_BYTES <= foldBytesMax) {
      let folded = from - SEGMENT_HEADER_BYTES;
      from = SEGMENT_HEADER_BYTES;
      while (first > 0 && folded + before[first - 1].tail - SEGMENT_HEADER_BYTES <= foldBytesMax) {
        if (this.#reader.nextLsn - before[first - 1].firstLsn >= SEGMENT_LSN_RANGE_MAX) break;
        first--;
        folded += before[first].tail - SEGMENT_HEADER_BYTES;
      }
    }
    const sources = before.slice(first);
    const generation = generationForCompactedSegment(this.#reader.nextLsn - 1);
    const outputs = copyRecordsToNewSegments(
      this.#directory,
      sources,
      from,
      // An earlier setting may have allowed longer records.
      segments.segmentBytesMax,
      () => this.#nextCompactedId++,
      generation,
    );
    let rewrittenBytes = 0;
    for (const output of outputs) {
      this.#writeWholeFile(segmentPath(output.id), output.bytes);
      rewrittenBytes += output.tail;
    }
    for (const [index, source] of sources.entries()) {
      if (index === 0 && from > SEGMENT_HEADER_BYTES) {
        source.tail = from;
        // The number of headers cut off is unknown. Assuming none remain overstates dead bytes, which is harmless.
        source.headerBytes = 0;
        source.lastLsn = (outputs[0]?.firstLsn ?? this.#reader.nextLsn) - 1;
        continue;
      }
      segments.remove(source);
      source.file?.close();
      this.#obsolete.push(segmentFile(source));
      pool.release(source.bytes);
    }
    const last = segments.ordered.at(-1);
    this.#previous = { id: last?.id ?? 0, end: last?.tail ?? 0 };
    this.#writeWholeFile(MANIFEST_PATH, encodeManifest(this.newManifest()));
    return rewrittenBytes;
  }

  /** The manifest that lists all recovered segments. */
  newManifest(): Manifest {
    return {
      ...indexSettingsForManifest(this.#directory),
      segments: this.#directory.segments.ordered.map(manifestEntryOf),
      nextSegmentId: this.#prepared[0]?.id ?? this.#nextId,
      previous: this.#previous,
      nextLsn: this.#reader.nextLsn,
    };
  }

  /** Writes a whole file. On a full disk it deletes prepared files to free space, since they can be made again. */
  #writeWholeFile(path: string, bytes: Uint8Array): void {
    const { disk } = this.#options;
    for (;;) {
      try {
        disk.replace(path, bytes);
        return;
      } catch (error) {
        if (!(error instanceof DiskError) || error.kind !== 'full') throw error;
        const given = this.#prepared.pop();
        if (given === undefined) throw noSpaceError(path, bytes.length, error);
        given.file.close();
        disk.remove(segmentPath(given.id));
        this.#nextId = given.id;
      }
    }
  }

  /**
   * Repeats the logged purges of tombstones. First rebuilds the index if it was built for another partition count or
   * hash seed than the log specifies.
   */
  #applyPartitioningAndReplayPurges(): void {
    const placement = decodePlacement(this.#directory.metas.value(PLACEMENT_META));
    if (placement === undefined || this.#directory.usesPlacement(placement)) {
      replayTombstonePurges(this.#directory);
      return;
    }
    this.#directory.resetForPlacement(placement);
    rebuildIndex(this.#directory);
  }

  #loadSegment(file: DiskFile, header: SegmentHeader, capacity: number): Segment {
    const { memory, recycled } = this.#options.pool.take(capacity);
    const segment = new Segment(header.id, header.generation, memory, header.firstLsn);
    const written = this.#fileLoader.load(file, segment.bytes, !recycled);
    segment.touchedBytes = recycled ? capacity : written;
    return this.#addSegment(segment);
  }

  #addSegment(segment: Segment): Segment {
    const { segments } = this.#directory;
    if (!segments.hasFreeSlot) {
      const message = `The log has more than ${segments.slotsMax} segments. Set storage.segment_size to a smaller size.`;
      throw new StorageError('full', segmentPath(segment.id), 0, message);
    }
    segments.add(segment);
    return segment;
  }

  #discardPreparedFile(prepared: PreparedFile): void {
    prepared.file.close();
    this.#obsolete.push(segmentPath(prepared.id));
  }
}

/**
 * Estimates the keys in the log. Each hint is the key count when a file began. The growth since the last hint is
 * assumed to equal that between the last two.
 */
function estimateKeyCount(hints: readonly number[]): number {
  const [before, last] = hints.slice(-2);
  return Math.max(...hints, last === undefined ? before : last + (last - before));
}

function markDurable(segment: Segment): void {
  segment.writtenOffset = segment.tail;
  segment.durableOffset = segment.tail;
}

function seal(segment: Segment): void {
  segment.sealed = true;
  segment.file?.close();
  segment.file = undefined;
}
