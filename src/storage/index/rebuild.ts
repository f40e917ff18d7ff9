import { isReplicatedKind, RecordKind } from '../../model/record.js';
import type { Segment } from '../log/segment.js';
import { SEGMENT_HEADER_BYTES } from '../log/segment-header.js';
import type { KeyDirectory } from './key-directory.js';
import { decodeDroppedLsn, eraseDroppedPartitionKeys, partitionOfDropMeta } from './partition-drop.js';
import { decodeWatermark, partitionOfWatermarkMeta } from './watermarks.js';

/** Rebuilds the index from the log's segments, after a change of partition count or hash seed has cleared it. */
export function rebuildIndex(directory: KeyDirectory): void {
  directory.metas.clear();
  directory.pages.clear();
  for (const segment of directory.segments.ordered) {
    segment.markAllRecordsDead();
    segment.tombstoneBytes = 0;
    segment.expiringBytes = 0;
    indexSegmentRecords(directory, segment);
  }
  replayTombstonePurges(directory);
}

function indexSegmentRecords(directory: KeyDirectory, segment: Segment): void {
  for (let offset = SEGMENT_HEADER_BYTES; offset < segment.tail; offset += segment.recordSizeAt(offset)) {
    const kind = segment.kindAt(offset);
    if (kind === RecordKind.meta) {
      replayPartitionDrop(directory, directory.metas.indexRecord(segment, offset, segment.lsnAt(offset)));
    } else if (kind === RecordKind.page) directory.pages.add(segment, offset);
    else if (isReplicatedKind(kind)) {
      directory.indexIfNewest(segment, offset, directory.keyHashOfRecordAt(segment, offset));
    }
  }
}

/**
 * Call for each meta record that is replayed. If it drops a partition, the earlier versions are erased at this point of
 * the log, so that a later version counts even if a dropped one has a higher stamp.
 */
export function replayPartitionDrop(directory: KeyDirectory, name: string): void {
  const partition = partitionOfDropMeta(name);
  const value = partition === undefined ? undefined : directory.metas.value(name);
  if (partition === undefined || value === undefined || partition >= directory.index.partitions) return;
  directory.dropped[partition] = decodeDroppedLsn(value);
  eraseDroppedPartitionKeys(directory, partition, 0, Number.POSITIVE_INFINITY);
}

/**
 * Loads the purge watermarks from their meta records and repeats the purges. Recovery indexes everything first, so that
 * a purged tombstone still hides the older versions in the log
 * (docs/design/replication.md#purged-tombstones-stay-in-the-log).
 */
export function replayTombstonePurges(directory: KeyDirectory): void {
  const { metas } = directory;
  for (const name of metas.names) {
    const partition = partitionOfWatermarkMeta(name);
    const value = partition === undefined ? undefined : metas.value(name);
    if (partition === undefined || value === undefined || partition >= directory.index.partitions) continue;
    const watermark = decodeWatermark(value);
    if (watermark.counter > directory.highestLamportCounter) directory.highestLamportCounter = watermark.counter;
    if (metas.lsnOf(name) > directory.dropped[partition]) directory.purge(partition, watermark);
  }
}
