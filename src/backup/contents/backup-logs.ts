import { byteText, decodeTopology, partitionOfHash, readCounter, viewOf, type WireTopology } from '@memdb/protocol';
import { EPOCH_META, preferenceListOf } from '../../cluster/epochs/epoch-roles.js';
import { CLOCK_LEASE_META_NAME } from '../../model/lamport-clock.js';
import { isEntryKind, RecordKind, recordCounter } from '../../model/record.js';
import { decodePlacement, PLACEMENT_META } from '../../storage/index/placement.js';
import type { DescribedRecord } from '../../storage/recovery/log-inspect.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { SalvageLosses } from '../backup-manifest.js';
import type { LocalBackup, LocalSegment } from '../local-backup.js';
import { readFile } from '../verify-backup.js';
import { BackupPages } from './backup-pages.js';
import { DroppedPartitions } from './dropped-partitions.js';
import { LogDamage } from './log-damage.js';
import { LogPurges } from './log-purges.js';
import { SegmentRecords } from './segment-records.js';

/** A segment file of a backup, with the number of its log and the state from that log's meta records. */
interface LogFile {
  readonly segment: LocalSegment;
  readonly log: number;
  readonly isOfDamagedLog: boolean;
  readonly dropped: DroppedPartitions;
  readonly purges: LogPurges;
  records: number;
}

/** Called again and again during a pass over all logs. */
export type ReadProgress = (doneBytes: number, allBytes: number) => void;

/** The logs of a backup, with what their meta records and pages say. */
export class BackupLogs {
  readonly files: readonly LogFile[];
  readonly bytes: number;
  readonly pages: BackupPages;
  /** Undefined if all logs are whole. */
  readonly damage: LogDamage | undefined;
  /** The epoch of the backup, or else the last one before it that a log has. */
  topology: WireTopology | undefined;
  /** Undefined unless the backup was salvaged. */
  readonly salvaged: SalvageLosses | undefined;
  hashSeed = 0;
  highestCounter = 0;
  /** The length of the longest page or root. */
  pageBytes = 0;
  #partitions = 1;
  readonly #backup: LocalBackup;
  /** For each log, whether it has reached the epoch of the backup. */
  readonly #isCurrent: boolean[] = [];

  /** Reads one log after the other. `visit` gets the records of keys and counters, with the index of their file. */
  constructor(backup: LocalBackup, visit: (record: SegmentRecords, file: number) => void, onRead?: ReadProgress) {
    this.#backup = backup;
    this.salvaged = backup.manifest.salvaged;
    this.pages = new BackupPages(backup.disk);
    const serialWatermarks = new Map<number, number>();
    this.files = backup.manifest.nodes.flatMap(({ segments }, log) => {
      const [dropped, purges] = [new DroppedPartitions(), new LogPurges(serialWatermarks)];
      const isOfDamagedLog = segments.some(({ damage }) => damage !== undefined);
      return segments.map((segment): LogFile => ({ segment, log, isOfDamagedLog, dropped, purges, records: 0 }));
    });
    this.bytes = this.files.reduce((sum, { segment }) => sum + segment.bytes, 0);
    let [doneBytes, lsn] = [0, 0];
    for (const [index, file] of this.files.entries()) {
      const record = this.open(index, file.log === this.files[index - 1]?.log ? lsn : 0);
      while (record.next()) if (this.#note(record, file)) visit(record, index);
      // The file has its checksum, so the record is as its node wrote it.
      if (file.segment.damage === undefined && record.end < file.segment.bytes) {
        const message = `${backup.directory}/${file.segment.file} has a record at offset ${record.end} that this version of memdb cannot read; use that of the cluster`;
        throw new CliError('unsupported-format', ExitCode.failed, message);
      }
      file.records = record.ordinal + 1;
      if (file.records > 0) lsn = record.lsn;
      doneBytes += file.segment.bytes;
      onRead?.(doneBytes, this.bytes);
    }
    if (this.files.some(({ isOfDamagedLog }) => isOfDamagedLog)) this.damage = new LogDamage(backup, this.topology);
  }

  open(file: number, earlierLsn = 0): SegmentRecords {
    const { file: path, bytes, generation, damage } = this.files[file].segment;
    const { disk } = this.#backup;
    const content = damage === undefined ? disk.read(path) : readFile(disk, path);
    return new SegmentRecords(
      typeof content === 'string' ? new Uint8Array(0) : content.subarray(0, bytes),
      generation,
      damage !== undefined,
      earlierLsn,
    );
  }

  partitionOf(hash: number): number {
    return partitionOfHash(hash, this.#partitions);
  }

  /**
   * Whether a restore ignores what a file has of a partition. The hole in a damaged log may have held a deletion that the
   * other nodes have purged, so the rest of that log would revive the key. So would a node that has missed the epoch
   * which took the partition from it. Hot path.
   */
  isLeftOut(file: number, partition: number): boolean {
    const { isOfDamagedLog, log } = this.files[file];
    if (isOfDamagedLog) return this.damage?.isAtRisk(partition) === false;
    if (this.#isCurrent[log] || this.damage?.isAtRisk(partition)) return false;
    const { epoch, nodes } = this.#backup.manifest;
    if (this.topology?.epoch !== epoch || this.salvaged !== undefined) return false;
    return !preferenceListOf(this.topology.owners, this.topology.replicas, partition).includes(nodes[log].number);
  }

  /** Returns whether the record is one of a key or a counter. Hot path. */
  #note(record: SegmentRecords, file: LogFile): boolean {
    const { kind } = record;
    if (kind === RecordKind.batchHeader) return false;
    if (isEntryKind(kind) || kind === RecordKind.register) return true;
    if (kind === RecordKind.value || kind === RecordKind.tombstone) {
      this.highestCounter = Math.max(this.highestCounter, recordCounter(record.view, record.offset));
      return true;
    }
    const described = record.describe();
    this.highestCounter = Math.max(this.highestCounter, highestCounterOf(described));
    if (kind === RecordKind.page || described.serial?.hasRoot)
      this.pageBytes = Math.max(this.pageBytes, described.value.length);
    if (kind === RecordKind.page) this.pages.add(file.log, file.segment, described);
    if (kind === RecordKind.meta) this.#noteMeta(described, file);
    return kind === RecordKind.serial;
  }

  #noteMeta(record: DescribedRecord, { dropped, purges, log }: LogFile): void {
    dropped.applyMetaRecord(record);
    purges.applyMetaRecord(record);
    const [name, value] = [byteText(record.key), record.value.slice()];
    const topology = name === EPOCH_META ? decodeTopology(value, viewOf(value), 0, value.length) : undefined;
    const placement = name === PLACEMENT_META ? decodePlacement(value) : topology;
    if (topology?.epoch === this.#backup.manifest.epoch) this.#isCurrent[log] = true;
    this.highestCounter = Math.max(this.highestCounter, topology?.promotion?.counter ?? 0);
    if (placement !== undefined) [this.hashSeed, this.#partitions] = [placement.hashSeed, placement.partitions];
    if (
      topology !== undefined &&
      topology.epoch <= this.#backup.manifest.epoch &&
      topology.epoch > (this.topology?.epoch ?? 0)
    )
      this.topology = topology;
  }
}

/** The highest Lamport counter that a record shows. A lease covers the stamps of purged keys too. */
function highestCounterOf({ kind, key, value, counter }: DescribedRecord): number {
  if (kind === 'meta') return byteText(key) === CLOCK_LEASE_META_NAME ? readCounter(viewOf(value), 0) : 0;
  return kind === 'value' || kind === 'tombstone' || kind === 'serial' ? counter : 0;
}
