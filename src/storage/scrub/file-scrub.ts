import { COMPRESSED_FILE_START, type CompressedPlace, type Disk, type DiskError } from '../../ports/disk.js';
import type { Segment } from '../log/segment.js';
import { segmentFile } from '../log/segment-header.js';
import type { SegmentTable } from '../log/segment-table.js';

/** Bytes of a file read at once by the scrub: comparing them with memory takes 0.1 ms, opening and reading 0.2. */
const SCRUB_FILE_PIECE_BYTES: number = 512 * 1024;

export interface FileScrubOptions {
  readonly disk: Disk;
  readonly segments: SegmentTable;
  /** Called after `bytes` of a file were found to match the segment in memory. */
  readonly onCompared: (bytes: number) => void;
  readonly onDamaged: (file: string, offset: number, why: string) => void;
  /** Called once a damaged file has been replaced by a new one with its live records. */
  readonly onReplaced: (file: string) => void;
}

/**
 * Reads the files in pieces, off the event loop, and compares their durable part with memory. On a difference,
 * compaction rewrites the segment. That verifies each record in memory, and so shows which side is damaged.
 */
export class FileScrub {
  readonly #options: FileScrubOptions;
  #segment: Segment | undefined;
  #position = 0;
  /**
   * Offset at which the check of the current segment stops. Fixed at the start, so that a growing segment does not
   * starve the others.
   */
  #end = 0;
  /** The active segment's `durableOffset` at the last check. */
  #activeEnd = 0;
  /** The position from which to continue reading, if the current file is compressed. */
  #place: CompressedPlace = COMPRESSED_FILE_START;
  #isCompressed = false;
  #isReading = false;
  #budgetBytes = 0;
  /** Segments whose damaged file was not replaced yet. */
  #damaged: Segment[] = [];

  constructor(options: FileScrubOptions) {
    this.#options = options;
  }

  /** Adds `bytes` to the read budget, and reads the next piece once the budget covers it. */
  step(bytes: number): void {
    this.#budgetBytes = Math.min(this.#budgetBytes + bytes, 2 * SCRUB_FILE_PIECE_BYTES);
    if (this.#damaged.length > 0) this.#reportReplacedFiles();
    const segment = this.#isReading ? undefined : this.#segmentToCheck();
    if (segment === undefined) return;
    const length = Math.min(SCRUB_FILE_PIECE_BYTES, this.#end - this.#position);
    if (this.#budgetBytes < length) return;
    this.#budgetBytes -= length;
    this.#isReading = true;
    this.#compareFileChunkWithMemory(segment, length);
  }

  #reportReplacedFiles(): void {
    for (const segment of this.#damaged) if (!segment.fileIsDamaged) this.#options.onReplaced(segmentFile(segment));
    this.#damaged = this.#damaged.filter(({ fileIsDamaged }) => fileIsDamaged);
  }

  #compareFileChunkWithMemory(segment: Segment, length: number): void {
    const { disk } = this.#options;
    const path = segmentFile(segment);
    const position = this.#position;
    const done = (error: DiskError | undefined, piece: Uint8Array, next: CompressedPlace): void => {
      this.#isReading = false;
      // The segment may have been compressed or released during the read.
      if (!hasUndamagedFile(segment) || segment.compressed !== this.#isCompressed || error?.kind === 'no-descriptor')
        return;
      if (error !== undefined) {
        this.#onFileDiffersFromMemory(segment, error.kind === 'damaged' ? error.offset : position, error.message);
        return;
      }
      const expected = segment.bytes.subarray(position, position + Math.max(1, piece.length));
      // A compressed file is read in whole blocks, so the piece may have another length.
      const isWhole = segment.compressed || piece.length === length;
      if (!isWhole || Buffer.compare(piece, expected) !== 0) {
        this.#onFileDiffersFromMemory(segment, position, 'it does not hold what memory does');
        return;
      }
      this.#position += piece.length;
      this.#place = next;
      this.#options.onCompared(piece.length);
    };
    if (segment.compressed) disk.readCompressedLater(path, this.#place, length, done);
    else disk.readLater(path, position, length, (error, piece) => done(error, piece, this.#place));
  }

  #onFileDiffersFromMemory(segment: Segment, offset: number, why: string): void {
    segment.fileIsDamaged = true;
    this.#damaged.push(segment);
    this.#options.onDamaged(segmentFile(segment), offset, why);
  }

  /** The current segment or, when that is done, the next one in the log, wrapping around at the end. */
  #segmentToCheck(): Segment | undefined {
    const known = this.#segment;
    if (known !== undefined && hasUndamagedFile(known) && this.#position < this.#end) {
      if (known.compressed !== this.#isCompressed) this.#startCheckingSegment(known);
      return known;
    }
    const readable = this.#options.segments.ordered.filter(
      (segment) => hasUndamagedFile(segment) && this.#isSealedOrIdle(segment),
    );
    const next = readable.find(({ firstLsn }) => firstLsn > (known?.firstLsn ?? 0)) ?? readable[0];
    if (next !== undefined) this.#startCheckingSegment(next);
    return next;
  }

  /**
   * Whether a segment is sealed or has not grown since the last check. A growing one is skipped, because the disk is
   * busy and it will be sealed soon.
   */
  #isSealedOrIdle({ sealed, durableOffset }: Segment): boolean {
    if (sealed) return true;
    const isUnchanged = durableOffset === this.#activeEnd;
    this.#activeEnd = durableOffset;
    return isUnchanged;
  }

  #startCheckingSegment(segment: Segment): void {
    this.#segment = segment;
    this.#position = 0;
    this.#end = segment.durableOffset;
    this.#place = COMPRESSED_FILE_START;
    this.#isCompressed = segment.compressed;
  }
}

/** Whether the segment has a file that is not known to be damaged. */
function hasUndamagedFile({ retired, durableOffset, fileIsDamaged }: Segment): boolean {
  return !retired && durableOffset > 0 && !fileIsDamaged;
}
