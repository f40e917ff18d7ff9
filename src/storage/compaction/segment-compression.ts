import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { ActiveLog } from '../log/active-log.js';
import type { SealedFiles } from '../log/sealed-files.js';
import type { Segment } from '../log/segment.js';
import type { SegmentTable } from '../log/segment-table.js';
import { IDLE_LIVE_FRACTION_TO_COMPACT_MAX } from './choose-segments.js';

/** How often to look for a segment to compress. */
const POLL_MS = 1000;
/** Delay before compression is tried again after the disk was full. */
const RETRY_MS = 10_000;
/** A file that does not shrink to this fraction stays uncompressed. */
const COMPRESSED_SIZE_FRACTION_MAX = 0.9;

export interface SegmentCompressionOptions {
  readonly segments: SegmentTable;
  readonly log: ActiveLog;
  readonly files: SealedFiles;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  /**
   * Whether compaction is running. Compression then waits, since compaction needs the disk and may delete the segment.
   */
  readonly isBusy: () => boolean;
}

/**
 * Compresses the files of sealed segments that compaction will leave alone, one at a time, off the event loop. Memory
 * stays uncompressed, and such a segment is compacted like any other.
 */
export class SegmentCompression {
  readonly #options: SegmentCompressionOptions;
  /** Segments whose contents do not shrink. */
  readonly #incompressible = new WeakSet<Segment>();
  readonly #savedBytes: Counter;
  #timer: Timer;
  #stopped = false;

  constructor(options: SegmentCompressionOptions) {
    this.#options = options;
    this.#savedBytes = options.telemetry.counter(
      'log_compression_saved_bytes_total',
      'Bytes that compressed files are smaller.',
    );
    this.#timer = options.timers.start(POLL_MS, this.#compressNextSegment);
  }

  stop(): void {
    this.#stopped = true;
    this.#options.timers.stop(this.#timer);
  }

  readonly #compressNextSegment = (): void => {
    const { files, isBusy } = this.#options;
    const segment = isBusy() ? undefined : this.#findSegmentToCompress();
    if (segment === undefined) {
      this.#scheduleNextCompression(POLL_MS);
      return;
    }
    const before = segment.fileBytes;
    files.compress(segment, segment.tail * COMPRESSED_SIZE_FRACTION_MAX, (stored) => {
      if (stored === undefined) {
        this.#scheduleNextCompression(RETRY_MS);
        return;
      }
      if (segment.compressed) this.#savedBytes.value += before - stored;
      else this.#incompressible.add(segment);
      this.#scheduleNextCompression(0);
    });
  };

  #findSegmentToCompress(): Segment | undefined {
    const { segments, log } = this.#options;
    const { readLsn } = log;
    return segments.ordered.find((segment) => {
      const live = segment.liveBytes / segment.tail;
      if (segment.compressed || live < IDLE_LIVE_FRACTION_TO_COMPACT_MAX || this.#incompressible.has(segment))
        return false;
      return log.isCompactable(segment, readLsn);
    });
  }

  #scheduleNextCompression(afterMs: number): void {
    if (!this.#stopped) this.#timer = this.#options.timers.start(afterMs, this.#compressNextSegment);
  }
}
