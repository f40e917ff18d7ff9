import { serialOperations } from '@memdb/protocol';
import { isSealAt } from '../../model/counter-entry.js';
import { EARLY_DELETION_THRESHOLD_BYTES } from '../../model/limits.js';
import { RecordKind, recordExpiresAtMs } from '../../model/record.js';
import {
  collectionBytes,
  collectionRootOffset,
  deletedOrExpiredAtMs,
  serialStateOffset,
} from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import { verifyRecord } from '../log/verify-record.js';
import { IndexWalk } from './index-walk.js';
import type { KeyDirectory } from './key-directory.js';

/** Location of the record of an expired value, or of an expired counter that can shrink. Its checksum has not been verified. */
export interface ExpiredRecord {
  readonly segment: Segment;
  readonly offset: number;
  /** Those of a collection include its elements. */
  readonly bytes: number;
  readonly expiredAtMs: number;
}

/** Decay factor of the moving sums that estimate expired bytes: each scan step multiplies the earlier samples by it. */
const MOVING_SUM_DECAY_FACTOR = 0.6;

/** Finds expired values, one slice of the index at a time. They already read as absent, but still take memory. */
export class ExpiredKeys {
  readonly #directory: KeyDirectory;
  readonly #walk: IndexWalk;
  /** Number of expired values that the last complete scan of the index found. */
  count = 0;
  #counted = 0;
  #nowMs = 0;
  /**
   * Exponentially decaying count of the keys scanned. The next two fields sum the bytes of small and of large expired
   * records in the same way.
   */
  #keys = 0;
  #shortBytes = 0;
  #longBytes = 0;
  /** What this step has found of each counter with expired entries. */
  readonly #entriesByHash: Map<number, { -readonly [Field in keyof ExpiredRecord]: ExpiredRecord[Field] }> = new Map();

  constructor(directory: KeyDirectory) {
    this.#directory = directory;
    const { index, versions } = directory;
    this.#walk = new IndexWalk(index, (partition) => {
      const hasNone = versions.purgeableKeys[partition] === 0 || versions.firstGoneMs[partition] > this.#nowMs;
      if (hasNone) this.#keys += index.countOf(partition);
      return hasNone;
    });
  }

  /** Tells `listener`, in place of an earlier one, of each value with an expiry that leaves the index. */
  watchEnds(listener: KeyDirectory['onExpiringValueGone']): void {
    this.#directory.onExpiringValueGone = listener;
  }

  /**
   * Estimates the total size of expired records; with `onlyLong`, of those larger than
   * `EARLY_DELETION_THRESHOLD_BYTES`.
   */
  bytes(onlyLong: boolean): number {
    const { keys, tombstones } = this.#directory;
    const sampled = this.#longBytes + (onlyLong ? 0 : this.#shortBytes);
    return this.#keys < 1 ? 0 : (sampled / this.#keys) * (keys + tombstones);
  }

  /**
   * Scans about `slots` index slots, and returns the records that have expired at `nowMs` (Unix ms). Takes 100 ns for
   * each key that is not in the CPU cache.
   */
  scanForExpired(slots: number, nowMs: number): ExpiredRecord[] {
    const { segments } = this.#directory;
    const found: ExpiredRecord[] = [];
    this.#nowMs = nowMs;
    this.#keys *= MOVING_SUM_DECAY_FACTOR;
    this.#shortBytes *= MOVING_SUM_DECAY_FACTOR;
    this.#longBytes *= MOVING_SUM_DECAY_FACTOR;
    this.#entriesByHash.clear();
    const isComplete = this.#walk.step(slots, (mixed, location) => {
      const segment = segments.segmentAt(location);
      const offset = segments.offsetAt(location);
      if (segment.kindAt(offset) > RecordKind.serial) {
        this.#visitCounter(mixed, segment, offset, found);
        return;
      }
      const goneMs = deletedOrExpiredAtMs(segment.kindAt(offset), segment.view, offset);
      this.#keys++;
      if (goneMs <= 0 || goneMs > nowMs) return;
      this.#counted++;
      if (collectionRootOffset(segment.view, offset) !== 0) verifyRecord(segment, offset);
      const bytes = segment.recordSizeAt(offset) + collectionBytes(segment.view, offset);
      if (bytes > EARLY_DELETION_THRESHOLD_BYTES) this.#longBytes += bytes;
      else this.#shortBytes += bytes;
      found.push({ segment, offset, bytes, expiredAtMs: goneMs });
    });
    if (isComplete) {
      this.count = this.#counted;
      this.#counted = 0;
    }
    return found;
  }

  /** Finds a register that lists operations, and once each counter with several expired entries or seals. */
  #visitCounter(mixed: number, segment: Segment, offset: number, found: ExpiredRecord[]): void {
    const { view } = segment;
    const kind = segment.kindAt(offset);
    const goneMs = isSealAt(view, offset) ? recordExpiresAtMs(view, offset) : deletedOrExpiredAtMs(kind, view, offset);
    if (goneMs <= 0 || goneMs > this.#nowMs) return;
    const record = { segment, offset, bytes: segment.recordSizeAt(offset), expiredAtMs: goneMs };
    const first = this.#entriesByHash.get(mixed);
    if (kind === RecordKind.register) {
      if (serialOperations(view, serialStateOffset(view, offset)) !== 0) found.push(record);
    } else if (first === undefined) this.#entriesByHash.set(mixed, { ...record, bytes: 0 });
    else {
      if (first.bytes === 0) found.push(first);
      first.bytes += record.bytes;
      first.expiredAtMs = Math.max(first.expiredAtMs, goneMs);
    }
  }
}
