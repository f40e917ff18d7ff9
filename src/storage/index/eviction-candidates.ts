import { isAtomicDatabase } from '../../model/database-prefix.js';
import { RecordKind } from '../../model/record.js';
import { hasPlainValue, holdsSpace, recordHasValue } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import { verifyRecord } from '../log/verify-record.js';
import { looksLikeLockOrClaim } from './changed-locks.js';
import { databaseOfRecord, holdsHiddenKey } from './key-census.js';
import type { KeyDirectory } from './key-directory.js';

/**
 * Reports to the evictor how much the store holds and which keys were not used recently. `segment` and the fields after
 * it describe the result of `next`, and are valid until the next append.
 */
export class EvictionCandidates {
  readonly #directory: KeyDirectory;
  /** The index slot, within the current partition, at which the clock (approximate LRU) eviction sweep continues. */
  slot = 0;
  segment: Segment | undefined;
  hash = 0;
  offset = 0;
  /** Whether the values of serial operations may be evicted too. */
  readonly includesSerial: boolean;

  constructor(directory: KeyDirectory, includesSerial: boolean) {
    this.#directory = directory;
    this.includesSerial = includesSerial;
  }

  /** Number of keys that may be evicted. */
  get keys(): number {
    const { keys, serialKeys, serialTombstones, serialPlainValues, census, applications } = this.#directory;
    const exempt = this.includesSerial
      ? census.atomicDatabases + census.spaces + census.hiddenKeys
      : serialKeys - serialTombstones - serialPlainValues;
    return keys - exempt - applications.sparedKeys(this.includesSerial);
  }

  /** Whether some of those keys may be serial. */
  get hasSerialKeys(): boolean {
    return this.includesSerial || this.#directory.serialPlainValues !== 0;
  }

  /** Bytes that only eviction can free: live records and the indexes. */
  get heldBytes(): number {
    const { segments, index, pages, nameTreeBytes } = this.#directory;
    return segments.liveBytes + index.bytes + pages.indexBytes + nameTreeBytes;
  }

  /** Average memory per stored record, including its share of the index; at least 1. Pages are left out. */
  get averageRecordBytes(): number {
    const { keys, tombstones, entries, registers, pages } = this.#directory;
    const versions = keys + tombstones + entries + registers;
    return versions === 0 ? 1 : Math.max(1, (this.heldBytes - pages.recordBytes - pages.indexBytes) / versions);
  }

  /** Makes the eviction sweep look at the result of `next` again. */
  stepBack(): void {
    this.slot--;
  }

  /** Whether the eviction sweep has passed the last index slot of a partition. */
  isAtEnd(partition: number): boolean {
    return this.slot >= this.#directory.index.slotsOf(partition);
  }

  /**
   * Advances the eviction sweep by at most `slots` index slots, to the next value that was not used recently. Returns
   * false if it finds none.
   */
  next(partition: number, slots: number): boolean {
    const { index, segments, applications } = this.#directory;
    const end = this.slot + slots;
    while (this.slot < end) {
      const location = index.sweepToUnusedKey(partition, this.slot, end - this.slot);
      this.slot = index.evictionSweepSlot;
      if (location === 0) return false;
      const segment = segments.segmentAt(location);
      const offset = segments.offsetAt(location);
      const { view } = segment;
      // A flipped bit would delete another key, on every replica.
      verifyRecord(segment, offset);
      const kind = segment.kindAt(offset);
      const isOfKind =
        kind === RecordKind.serial
          ? (this.includesSerial || hasPlainValue(kind, view, offset)) && isEvictable(view, offset)
          : kind === RecordKind.value;
      if (
        !isOfKind ||
        looksLikeLockOrClaim(kind, segment, offset) ||
        applications.ownerOfRecord(view, offset)?.isSpared === true
      ) {
        index.markNotEvictable(partition);
        continue;
      }
      this.segment = segment;
      this.hash = index.evictionCandidateHash(partition);
      this.offset = offset;
      return true;
    }
    return false;
  }
}

/** Whether a serial key's record has a value, other than a space, the root of an atomic database or a hidden key. */
function isEvictable(view: DataView, offset: number): boolean {
  return (
    recordHasValue(view, offset) &&
    !isAtomicDatabase(databaseOfRecord(view, offset)) &&
    !holdsHiddenKey(view, offset) &&
    !holdsSpace(view, offset)
  );
}
