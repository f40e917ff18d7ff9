import type { LogFiles } from '../log/active-log.js';
import { LogWriter } from '../log/log-writer.js';
import type { StoreOptions } from '../log/options.js';
import { SealedFiles } from '../log/sealed-files.js';
import type { Segment } from '../log/segment.js';
import { segmentPath } from '../log/segment-header.js';
import type { SegmentSizes } from '../log/segment-sizes.js';
import { SegmentFilePreallocator } from '../log/spare-files.js';
import { StorageError } from '../log/storage-error.js';
import { indexSettingsForManifest, type RecoveredLog } from './recovery.js';

export interface LogFilesEvents {
  /** The segment that takes appends. */
  readonly active: () => Segment;
  readonly expectsSpare: () => boolean;
  readonly onSpace: () => void;
  readonly onReady: () => void;
  readonly onFatal: (error: Error) => void;
}

/** Writes and syncs what is left, closes everything, then calls `done`. */
export function closeLogFiles(files: LogFiles, active: Segment, done: (error?: Error) => void): void {
  const { supply, sealed, writer } = files;
  const finish = (error?: Error): void => {
    supply.onFull = undefined;
    active.file?.close();
    sealed.close(() => supply.close(() => done(error)));
  };
  const giveUp = (): void => {
    if (active.file !== undefined) return;
    writer.stop();
    const path = segmentPath(active.id);
    finish(new StorageError('full', path, 0, `No space for ${path}: the last meta records were not kept.`));
  };
  if (active.file === undefined && supply.full) {
    giveUp();
    return;
  }
  // Right after start-up the file may still be in preparation, and the disk may turn out to be full.
  supply.onFull = giveUp;
  writer.close(active, finish);
}

/** Creates the objects that manage the log's files; undefined with durability `none`. */
export function makeLogFiles(
  options: StoreOptions,
  recovered: RecoveredLog,
  sizes: SegmentSizes,
  events: LogFilesEvents,
): LogFiles | undefined {
  const { disk, onDurable } = options;
  if (disk === undefined) return undefined;
  const { directory, prepared, nextId, lastLsn, proven, continued } = recovered;
  const { onSpace, onFatal } = events;
  const supply = new SegmentFilePreallocator({ ...options, ...events, disk, sizes, nextId, prepared });
  const writer = new LogWriter(options, { onDurable, onSpace, onFatal }, lastLsn, proven);
  const placement = (): ReturnType<typeof indexSettingsForManifest> => indexSettingsForManifest(directory);
  const sealed = directory.segments.ordered.filter((segment) => segment !== continued);
  return {
    supply,
    writer,
    sealed: new SealedFiles({ ...options, ...events, disk, writer, supply, placement }, sealed),
  };
}
