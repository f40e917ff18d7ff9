import { contentHash } from '../../model/content-hash.js';
import {
  isReplicatedKind,
  isSupportedRecord,
  kindOf,
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordKeyLength,
  recordKindLength,
  recordLsnLow,
  recordSalt,
} from '../../model/record.js';
import type { KeyDirectory } from '../index/key-directory.js';
import { decodePlacement, PLACEMENT_META } from '../index/placement.js';
import { replayPartitionDrop } from '../index/rebuild.js';
import { BATCH_HEADER_BYTES, readSyncedOffset, readSyncedSegmentId } from '../log/batch-header.js';
import type { Segment } from '../log/segment.js';
import { COMPACTED_ID_FIRST, SEGMENT_HEADER_BYTES, segmentPath } from '../log/segment-header.js';
import { StorageError } from '../log/storage-error.js';

/**
 * Number of records that recovery prefetches and indexes at once: more than the cache misses that a CPU can have
 * outstanding.
 */
const INDEX_BATCH_RECORDS = 64;
/**
 * Bytes of a segment that recovery parses per call of `#replayNextChunk`. Many short calls are faster than one long
 * loop, which the JIT compiler would recompile whenever it exits in a new way.
 */
const REPLAY_CHUNK_BYTES: number = 64 * 1024;

/**
 * Reads segments in log order at start-up, verifies each record and enters it into the index. Nothing is allocated
 * per record.
 *
 * Each index lookup costs a cache miss or two. So verified records are collected, their lookups are prefetched
 * together, and then they are indexed in order.
 */
export class SegmentReplayer {
  readonly #directory: KeyDirectory;
  /** Offsets and key hashes of the records that are not indexed yet. */
  readonly #offsets: Float64Array = new Float64Array(INDEX_BATCH_RECORDS);
  readonly #hashes: Float64Array = new Float64Array(INDEX_BATCH_RECORDS);
  #pendingRecordCount = 0;
  /** LSN that the next record must have. */
  nextLsn = 1;
  /** Segment id of the furthest log position that any batch header read so far records as synced. */
  provenSegment = 0;
  provenOffset = 0;

  constructor(directory: KeyDirectory) {
    this.#directory = directory;
  }

  /** Reads records up to `end` or the first invalid one, and sets the segment's `tail` and `lastLsn`. */
  read(segment: Segment, end: number): void {
    segment.headerBytes = 0;
    segment.tail = SEGMENT_HEADER_BYTES;
    while (this.#replayNextChunk(segment, end));
    segment.lastLsn = this.nextLsn - 1;
  }

  /**
   * Verifies and indexes about `REPLAY_CHUNK_BYTES` of records from the segment's `tail` on. False when no valid record
   * follows. Hot path.
   */
  #replayNextChunk(segment: Segment, end: number): boolean {
    const { view, generation } = segment;
    const directory = this.#directory;
    // A compacted segment has gaps in its LSNs where records were dropped. In a chain segment a gap is damage.
    const mayHaveGaps = segment.id >= COMPACTED_ID_FIRST;
    let offset = segment.tail;
    let lsn = this.nextLsn;
    const pieceEnd = offset + REPLAY_CHUNK_BYTES;
    while (offset < pieceEnd && offset + RECORD_HEADER_BYTES <= end) {
      const kindLength = recordKindLength(view, offset);
      const length = lengthOf(kindLength);
      const size = paddedRecordBytes(length);
      if (length < RECORD_HEADER_BYTES || size > end - offset) break;
      const lsnLow = recordLsnLow(view, offset);
      if (lsnLow !== lsn >>> 0) {
        if (!mayHaveGaps || segment.lsnOf(lsnLow) < lsn) break;
        lsn = segment.lsnOf(lsnLow);
      }
      const checksum = (contentHash(view, offset + 8, offset + size) + recordSalt(generation, offset, lsnLow)) | 0;
      if (view.getInt32(offset + 4, true) !== checksum) break;
      const kind = kindOf(kindLength);
      const keyLength = recordKeyLength(view, offset);
      if (RECORD_HEADER_BYTES + keyLength > length || !isSupportedRecord(view, offset))
        this.#throwUnsupportedRecord(segment, offset);
      if (isReplicatedKind(kind)) {
        this.#offsets[this.#pendingRecordCount] = offset;
        this.#hashes[this.#pendingRecordCount] = directory.keyHashOfRecordAt(segment, offset);
        if (++this.#pendingRecordCount === INDEX_BATCH_RECORDS) this.#indexPendingRecords(segment, offset + size);
        lsn++;
      } else if (kind === RecordKind.page) {
        directory.pages.add(segment, offset);
        lsn++;
      } else if (kind === RecordKind.batchHeader && length === BATCH_HEADER_BYTES) {
        this.#noteSyncedPosition(view, offset);
        segment.headerBytes += BATCH_HEADER_BYTES;
      } else if (kind === RecordKind.meta) {
        // A meta record may change how keys are hashed, so the waiting records go first.
        this.#indexPendingRecords(segment, offset + size);
        const name = directory.metas.indexRecord(segment, offset, lsn);
        if (name === PLACEMENT_META) this.#applyPartitioningIfIndexEmpty();
        else replayPartitionDrop(directory, name);
        lsn++;
      } else {
        this.#throwUnsupportedRecord(segment, offset);
      }
      offset += size;
    }
    this.#indexPendingRecords(segment, offset);
    this.nextLsn = lsn;
    return offset >= pieceEnd;
  }

  #indexPendingRecords(segment: Segment, verifiedEnd: number): void {
    // The index reads earlier records, which must lie before the tail.
    segment.tail = verifiedEnd;
    const directory = this.#directory;
    const count = this.#pendingRecordCount;
    this.#pendingRecordCount = 0;
    directory.index.prefetchKeys(this.#hashes, count, false);
    for (let at = 0; at < count; at++) directory.indexIfNewest(segment, this.#offsets[at], this.#hashes[at]);
  }

  #noteSyncedPosition(view: DataView, offset: number): void {
    const segment = readSyncedSegmentId(view, offset);
    const proven = readSyncedOffset(view, offset);
    if (isAfter(segment, proven, this.provenSegment, this.provenOffset)) {
      this.provenSegment = segment;
      this.provenOffset = proven;
    }
  }

  /**
   * Applies the logged partition count and hash seed if the index is still empty. They usually precede the first key,
   * which saves a rebuild.
   */
  #applyPartitioningIfIndexEmpty(): void {
    const placement = decodePlacement(this.#directory.metas.value(PLACEMENT_META));
    if (placement !== undefined && this.#directory.isEmpty) this.#directory.resetForPlacement(placement);
  }

  #throwUnsupportedRecord(segment: Segment, offset: number): never {
    const path = segmentPath(segment.id);
    const message = `${path} holds a record at byte ${offset} that this version does not know. Start the version that wrote it.`;
    throw new StorageError('unsupported-format', path, offset, message);
  }
}

/** Whether the log position (`segment`, `offset`) comes after (`otherSegment`, `otherOffset`). */
export function isAfter(segment: number, offset: number, otherSegment: number, otherOffset: number): boolean {
  return segment > otherSegment || (segment === otherSegment && offset > otherOffset);
}
