import { EXPIRED_EARLY_DELETE_BYTES } from '../../model/limits.js';
import { absentFromMs } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import { IndexWalk } from './index-walk.js';
import type { KeyDirectory } from './key-directory.js';

/** Location of an expired value's record in the log. Its checksum has not been verified. */
export interface ExpiredRecord {
  readonly segment: Segment;
  readonly offset: number;
}

/** Decay factor of the moving sums that estimate expired bytes: each scan step multiplies the earlier samples by it. */
const SAMPLE_DECAY = 0.6;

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

  constructor(directory: KeyDirectory) {
    this.#directory = directory;
    const { index, versions } = directory;
    this.#walk = new IndexWalk(index, (partition) => {
      const hasNone = versions.purgeableKeys[partition] === 0 || versions.firstGoneMs[partition] > this.#nowMs;
      if (hasNone) this.#keys += index.countOf(partition);
      return hasNone;
    });
  }

  /** Estimates the total size of expired records; with `onlyLong`, of those larger than `EXPIRED_EARLY_DELETE_BYTES`. */
  bytes(onlyLong: boolean): number {
    const { keys, tombstones } = this.#directory;
    const sampled = this.#longBytes + (onlyLong ? 0 : this.#shortBytes);
    return this.#keys < 1 ? 0 : (sampled / this.#keys) * (keys + tombstones);
  }

  /**
   * Scans about `slots` slots, and returns the expired records that are `wanted`; `nowMs` is the wall clock. 100 ns
   * for each key that is not in the cache.
   */
  scanForExpired(slots: number, nowMs: number, wanted: (segment: Segment, offset: number) => boolean): ExpiredRecord[] {
    const { segments } = this.#directory;
    const found: ExpiredRecord[] = [];
    this.#nowMs = nowMs;
    this.#keys *= SAMPLE_DECAY;
    this.#shortBytes *= SAMPLE_DECAY;
    this.#longBytes *= SAMPLE_DECAY;
    const isComplete = this.#walk.step(slots, (_mixed, location) => {
      const segment = segments.segmentAt(location);
      const offset = segments.offsetAt(location);
      const goneMs = absentFromMs(segment.kindAt(offset), segment.view, offset);
      this.#keys++;
      if (goneMs <= 0 || goneMs > nowMs) return;
      this.#counted++;
      const bytes = segment.sizeAt(offset);
      if (bytes > EXPIRED_EARLY_DELETE_BYTES) this.#longBytes += bytes;
      else this.#shortBytes += bytes;
      if (wanted(segment, offset)) found.push({ segment, offset });
    });
    if (isComplete) {
      this.count = this.#counted;
      this.#counted = 0;
    }
    return found;
  }
}
