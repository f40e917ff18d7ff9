import type { DescribedRecord } from '../storage/recovery/log-inspect.js';
import { dumpSegment } from '../storage/recovery/log-inspect.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import type { BackupManifest, BackupSegment } from './backup-manifest.js';
import { BackupPages } from './backup-pages.js';
import { DroppedPartitions } from './dropped-partitions.js';
import { LogPurges } from './log-purges.js';
import { highestCounterOf } from './raise-stamps.js';
import type { SegmentFiles } from './segment-files.js';
import { readSegment } from './verify-backup.js';

/** A backup whose segments can be read at random. */
export interface LocalBackup {
  readonly disk: SegmentFiles;
  /** Where the backup is, as the user typed it, for messages. */
  readonly directory: string;
  readonly manifest: BackupManifest;
}

/** A segment file of a backup, with the number of its log and the state from that log's meta records. */
export interface LogFile {
  readonly segment: BackupSegment;
  readonly log: number;
  readonly dropped: DroppedPartitions;
  readonly purges: LogPurges;
}

/** Called after each file of a pass over all of them. */
export type ReadProgress = (doneBytes: number, allBytes: number) => void;

/** The logs of a backup, with what a restore must know before its first write. */
export class BackupLogs {
  readonly files: readonly LogFile[];
  readonly pages: BackupPages;
  highestCounter = 0;
  /** The lengths of the longest key and value of a record. */
  keyBytes = 0;
  valueBytes = 0;
  hasCounters = false;
  readonly #backup: LocalBackup;
  readonly #onRead: ReadProgress | undefined;

  /** Reads and verifies every file. Throws `CliError` if one is damaged. */
  constructor(backup: LocalBackup, onRead?: ReadProgress) {
    this.#backup = backup;
    this.#onRead = onRead;
    this.pages = new BackupPages(backup.disk);
    const serialWatermarks = new Map<number, number>();
    this.files = backup.manifest.nodes.flatMap(({ segments }, log) => {
      const [dropped, purges] = [new DroppedPartitions(), new LogPurges(serialWatermarks)];
      return segments.map((segment): LogFile => ({ segment, log, dropped, purges }));
    });
    this.eachRecord((record, { segment, log, dropped, purges }) => {
      this.highestCounter = Math.max(this.highestCounter, highestCounterOf(record));
      this.keyBytes = Math.max(this.keyBytes, record.key.length);
      this.valueBytes = Math.max(this.valueBytes, record.value.length);
      this.hasCounters ||= record.kind === 'counterEntry' || record.kind === 'register';
      if (record.kind === 'page') this.pages.add(log, segment, record);
      else if (record.kind === 'meta') {
        dropped.applyMetaRecord(record);
        purges.applyMetaRecord(record);
      }
    });
  }

  /** Visits all records, one log after the other. `index` is that of the file in `files`. */
  eachRecord(visit: (record: DescribedRecord, file: LogFile, index: number) => void): void {
    const allBytes = this.files.reduce((sum, { segment }) => sum + segment.bytes, 0);
    let doneBytes = 0;
    for (const [index, file] of this.files.entries()) {
      let end = 0;
      for (const record of dumpSegment(this.read(index))) {
        visit(record, file, index);
        end = record.offset + record.bytes;
      }
      // The file has its checksum, so the record is as its node wrote it.
      if (end < file.segment.bytes) {
        const message = `${this.#backup.directory}/${file.segment.file} has a record at offset ${end} that this version of memdb cannot read; use that of the cluster`;
        throw new CliError('unsupported-format', ExitCode.failed, message);
      }
      doneBytes += file.segment.bytes;
      this.#onRead?.(doneBytes, allBytes);
    }
  }

  read(index: number): Uint8Array {
    const { disk, directory } = this.#backup;
    const content = readSegment(disk, this.files[index].segment);
    if (content instanceof Uint8Array) return content;
    const message = `${directory}/${content.file} is damaged at offset ${content.offset}: ${content.reason}. Nothing of it is restored; use another backup`;
    throw new CliError('backup-damaged', ExitCode.failed, message);
  }
}
