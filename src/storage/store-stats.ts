import type { KeyDirectory } from './index/key-directory.js';
import type { LogFiles } from './log/active-log.js';
import type { BufferPool } from './log/buffer-pool.js';
import type { StoreStats } from './log/options.js';
import type { Segment } from './log/segment.js';

/** Counts and sizes of a store, for metrics and status. `files` is undefined with durability `none`. */
export function storeStats(
  directory: KeyDirectory,
  pool: BufferPool,
  files: LogFiles | undefined,
  accountedBytes: number,
  active: Segment,
): StoreStats {
  const { ordered, liveBytes } = directory.segments;
  let segmentBytes = pool.bytes;
  let usedBytes = 0;
  for (const segment of ordered) {
    segmentBytes += segment.capacity;
    usedBytes += segment.tail;
  }
  const activeFileBytes = active.file === undefined ? 0 : active.fileBytes;
  return {
    keys: directory.keys - directory.census.hiddenKeys,
    tombstones: directory.tombstones,
    entries: directory.entries,
    registers: directory.registers,
    liveBytes,
    deadBytes: usedBytes - liveBytes,
    segmentBytes,
    indexBytes: directory.index.bytes,
    accountedBytes,
    logBytesOnDisk: files === undefined ? 0 : files.sealed.bytes + activeFileBytes + files.supply.bytes,
    segments: ordered.length,
    preparedSegments: files?.supply.count ?? 0,
    lastBatchBytes: files?.writer.lastBatchBytes ?? 0,
  };
}
