import { recordHash } from '../../model/counter-entry.js';
import { kindOf, RECORD_HEADER_BYTES, recordKeyLength, recordKindLength } from '../../model/record.js';
import type { KeyDirectory } from '../index/key-directory.js';
import { BYTES_PER_LIVENESS_BIT, type Segment } from '../log/segment.js';
import { headerIsPlausible } from '../log/verify-record.js';

/** Number of records prefetched at once: a few times the number of cache misses that a CPU can have outstanding. */
const PREFETCH_RECORDS_MAX = 32;
const CACHE_LINE_BYTES = 64;

/**
 * Prefetches the next live records of a segment and their index slots, so that the cache misses overlap. The offsets
 * and hashes that it computes are kept as guesses: only the index says whether a record is live. Hot path.
 */
export class CompactionPrefetcher {
  readonly #directory: KeyDirectory;
  /**
   * For each prefetched record, the offset of the 16-byte block in which it begins, according to the liveness bitmap.
   */
  readonly #blockOffsets: Int32Array = new Int32Array(PREFETCH_RECORDS_MAX);
  readonly #offsets: Int32Array = new Int32Array(PREFETCH_RECORDS_MAX);
  readonly #hashes: Float64Array = new Float64Array(PREFETCH_RECORDS_MAX);
  #count = 0;
  #at = 0;
  /** XOR of all prefetched words. Never used: it only keeps the compiler from optimizing the prefetching reads away. */
  #prefetchSink = 0;

  constructor(directory: KeyDirectory) {
    this.#directory = directory;
  }

  /**
   * Prefetches the next live records from offset `from` on, and their index slots. Returns the offset at which it
   * stopped.
   */
  prefetch(segment: Segment, from: number): number {
    const units = this.#blockOffsets;
    const { view, tail } = segment;
    let count = 0;
    let end = from;
    let sum = 0;
    while (count < PREFETCH_RECORDS_MAX) {
      const unit = segment.findNextLiveBlock(end);
      if (unit >= tail) {
        end = tail;
        break;
      }
      units[count++] = unit;
      end = unit + BYTES_PER_LIVENESS_BIT;
      sum ^= view.getInt32(unit, true);
      sum ^= view.getInt32(Math.min(unit + CACHE_LINE_BYTES, tail - 4), true);
      sum ^= view.getInt32(Math.min(unit + 2 * CACHE_LINE_BYTES, tail - 4), true);
    }
    this.#prefetchSink ^= sum;
    this.#count = count;
    this.#at = 0;
    this.#hashPrefetchedKeys(segment);
    this.#directory.index.prefetchSlots(this.#hashes, count);
    return end;
  }

  /**
   * Returns the offset that `prefetch` guessed for the live record beginning in the 16-byte block at `unit`, or 0 if
   * the index does not point there. On success the index remembers the record's slot. Pass blocks in ascending order.
   */
  confirmPrefetchedOffset(segment: Segment, unit: number): number {
    const { index, segments } = this.#directory;
    while (this.#at < this.#count && this.#blockOffsets[this.#at] < unit) this.#at++;
    if (this.#at === this.#count || this.#blockOffsets[this.#at] !== unit) return 0;
    const offset = this.#offsets[this.#at];
    return index.findSlotPointingTo(this.#hashes[this.#at], segments.locationOf(segment, offset)) ? offset : 0;
  }

  #hashPrefetchedKeys(segment: Segment): void {
    const { hashSeed } = this.#directory;
    const { bytes, view } = segment;
    for (let at = 0; at < this.#count; at++) {
      let offset = this.#blockOffsets[at];
      const end = offset + BYTES_PER_LIVENESS_BIT;
      while (offset < end && !headerIsPlausible(segment, offset)) offset += 4;
      this.#offsets[at] = offset;
      if (offset === end) continue;
      const keyLength = recordKeyLength(view, offset);
      const kind = kindOf(recordKindLength(view, offset));
      this.#hashes[at] = recordHash(kind, bytes, view, offset + RECORD_HEADER_BYTES, keyLength, hashSeed);
    }
  }
}
