import type { Disk } from '../../ports/disk.js';
import type { Telemetry } from '../../ports/telemetry.js';
import { indexSettingsForManifest } from '../index/placement.js';
import type { LogFiles } from '../log/active-log.js';
import { END_NOTE_PATH, encodeEndNote } from '../log/end-note.js';
import { type DurablePosition, LogWriter } from '../log/log-writer.js';
import type { StoreOptions } from '../log/options.js';
import { SealedFiles } from '../log/sealed-files.js';
import type { Segment } from '../log/segment.js';
import { segmentPath } from '../log/segment-header.js';
import type { SegmentSizes } from '../log/segment-sizes.js';
import { SegmentFilePreallocator } from '../log/spare-files.js';
import { StorageError } from '../log/storage-error.js';
import type { RecoveredLog } from './recovery.js';

export interface LogFilesEvents {
  /** The segment that takes appends. */
  readonly active: () => Segment;
  readonly expectsSpare: () => boolean;
  readonly onSpace: () => void;
  readonly onReady: () => void;
  readonly onFatal: (error: Error) => void;
}

function closeLogFiles(
  { supply, sealed, writer }: LogFiles,
  disk: Disk,
  telemetry: Telemetry,
  active: Segment,
  done: (error?: Error) => void,
): void {
  const finish = (error?: Error): void => {
    supply.onFull = undefined;
    active.file?.close();
    const noteEnd = (): void => {
      if (error !== undefined || writer.closedAt === undefined) done(error);
      else writeEndNote(disk, telemetry, writer.closedAt, done);
    };
    sealed.close(() => supply.close(noteEnd));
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

/** The log is complete without the note, so a full disk does not make the stop fail. */
function writeEndNote(disk: Disk, telemetry: Telemetry, end: DurablePosition, done: (error?: Error) => void): void {
  disk.replaceLater(END_NOTE_PATH, encodeEndNote(end), (error) => {
    if (error?.kind !== 'full') return done(error);
    const message = `No space for ${END_NOTE_PATH}. If the end of the log is damaged before the next start, that start will not notice it.`;
    telemetry.log('warn', 'disk-full', { message });
    done();
  });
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
  const files: LogFiles = {
    close: (done) => closeLogFiles(files, disk, options.telemetry, events.active(), done),
    supply,
    writer,
    sealed: new SealedFiles({ ...options, ...events, disk, writer, supply, placement }, sealed),
  };
  return files;
}
