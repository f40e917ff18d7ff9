import { KeyDirectory } from '../index/key-directory.js';
import type { BufferPool } from '../log/buffer-pool.js';
import { END_NOTE_PATH } from '../log/end-note.js';
import type { StoreOptions } from '../log/options.js';
import { COMPACTED_ID_FIRST } from '../log/segment-header.js';
import { SEGMENT_OVERHEAD_BYTES } from '../log/segment-sizes.js';
import { SegmentTable } from '../log/segment-table.js';
import { throwIfPromisesWereLost } from './old-data/lost-promises.js';
import { type RecoveredLog, recoverLog } from './recovery.js';

/** Largest allowed segment size. The log can address 16 GiB, which is 16 segments of this size. */
const SEGMENT_BYTES_MAX: number = 2 ** 30;

/** Recovers the log, or makes an empty one with durability `none`. See `Store.open` for what it throws. */
export function openLog(options: StoreOptions, pool: BufferPool): RecoveredLog {
  const { disk, clock, telemetry } = options;
  checkOptions(options);
  if (disk === undefined) return emptyLog(options);
  const startedMs = clock.monotonicMs();
  const recovered = recoverLog({ ...options, disk, pool });
  throwIfPromisesWereLost(recovered.directory);
  if (recovered.isEndNoteDamaged) {
    const message = `${END_NOTE_PATH} is damaged, so a loss of the log's last records would go unnoticed. Test the disk.`;
    telemetry.log('warn', 'file-damaged', { message });
  }
  telemetry.log('info', 'log-recovered', {
    lastLsn: recovered.lastLsn,
    keys: recovered.directory.keys,
    segments: recovered.directory.segments.ordered.length,
    rewrittenBytes: recovered.rewrittenBytes,
    milliseconds: clock.monotonicMs() - startedMs,
  });
  return recovered;
}

function checkOptions({ segmentBytes, durability, disk }: StoreOptions): void {
  const powerOfTwo = 2 ** Math.round(Math.log2(segmentBytes)) === segmentBytes;
  if (!powerOfTwo || segmentBytes <= SEGMENT_OVERHEAD_BYTES || segmentBytes > SEGMENT_BYTES_MAX) {
    throw new RangeError(
      `segmentBytes is ${segmentBytes}; it must be a power of two above ${SEGMENT_OVERHEAD_BYTES} and at most ${SEGMENT_BYTES_MAX}`,
    );
  }
  if ((durability === 'none') !== (disk === undefined)) {
    throw new TypeError(`durability ${durability} needs ${durability === 'none' ? 'no' : 'a'} disk`);
  }
}

function emptyLog(options: StoreOptions): RecoveredLog {
  return {
    directory: new KeyDirectory(new SegmentTable(options.segmentBytes), options),
    lastLsn: 0,
    continued: undefined,
    previous: { id: 0, end: 0 },
    proven: { segment: 0, offset: 0 },
    prepared: [],
    nextId: 1,
    nextCompactedId: COMPACTED_ID_FIRST,
    rewrittenBytes: 0,
    isEndNoteDamaged: false,
  };
}
