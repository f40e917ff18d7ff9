import type { Disk, DiskFile } from '../ports/disk.js';

export type SegmentFile = Pick<DiskFile, 'read' | 'close'>;

/** What a restore needs of the place that has a backup's segments. */
export interface SegmentFiles extends Pick<Disk, 'read'> {
  open(path: string, isReadOnly: true): SegmentFile;
}
