import type { Client } from '@memdb/client';
import { viewOf } from '@memdb/protocol';
import { AtomicDatabase } from '../collections/atomic-database.js';
import type { Entry } from '../collections/entry.js';
import type { KeyEntry } from '../migrate/entry.js';
import { atomicDatabaseOfRoot } from '../migrate/key-address.js';
import { KeyWriter } from '../migrate/target/key-writer.js';
import { exceededLimit } from '../migrate/target/size-limits.js';
import type { WriteOptions } from '../migrate/target/write-options.js';
import { timesOfRoot } from '../model/field-times.js';
import { isLibrariesKey } from '../model/libraries-key.js';
import type { SizeLimits } from '../model/long-commands.js';
import type { Disk } from '../ports/disk.js';
import { type DescribedRecord, describeRecordAt, dumpSegment } from '../storage/recovery/log-inspect.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import { showValue } from '../terminal/value-text.js';
import type { BackupManifest, BackupSegment } from './backup-manifest.js';
import { BackupPages } from './backup-pages.js';
import { backupVersionOfRecord } from './backup-version.js';
import { CounterTotals } from './counter-totals.js';
import { DroppedPartitions } from './dropped-partitions.js';
import { LogPurges } from './log-purges.js';
import { HASH_RANGE_END, NewestIndex } from './newest-index.js';
import { highestCounterOf, raiseStamps } from './raise-stamps.js';
import { type ExistingKeysPolicy, requireNoCounters, restoreCounters } from './restore-counters.js';
import { DatabaseSnapshot, restoreDatabase } from './restore-database.js';
import { restoreLibraries } from './restore-libraries.js';
import { hasAllPages, openRoot, partsOfCollection } from './root-elements.js';
import { describeTorn } from './salvaged-text.js';
import { readSegment } from './verify-backup.js';

/** Memory limit of the restore's key index: about 4 million keys of 16 bytes. More keys take several passes. */
export const INDEX_BYTES_MAX: number = 256 * 1024 * 1024;

const SILENT_DRY_RUN = { client: undefined, onProgress: (): void => {}, onTorn: (): void => {} } as const;

export interface RestoreOptions {
  /** The client of the target cluster; undefined for a dry run, which only counts keys. */
  readonly client: Client | undefined;
  readonly disk: Disk;
  /** Path of the backup directory as the user typed it, for messages. */
  readonly directory: string;
  readonly manifest: BackupManifest;
  readonly existing: ExistingKeysPolicy;
  /** Memory limit of the index that finds each key's newest version. If keys do not fit, several passes are made. */
  readonly indexBytesMax: number;
  /** Returns the current Unix time in milliseconds, to detect expired values. */
  readonly nowMs: () => number;
  /** Timeout of each request, in milliseconds. */
  readonly timeoutMs: number;
  /** If a key exceeds them, the restore fails before its first write. */
  readonly limits?: SizeLimits | undefined;
  readonly onProgress: (restored: number) => void;
  readonly onOmitted?: WriteOptions['onOmitted'];
  /** Called for a collection that is left out, because the backup lacks a page of it. If unset, the restore fails. */
  readonly onTorn?: (key: Uint8Array) => void;
}

export interface RestoreResult {
  /** Number of keys in the backup whose value has not expired. */
  readonly keys: number;
  /** Number of keys that this restore wrote to the cluster. */
  readonly written: number;
  /** Number of keys that already existed in the cluster and were left unchanged (`--merge`). */
  readonly kept: number;
  /** The atomic databases that had keys in the cluster, and were left unchanged as a whole (`--merge`). */
  readonly databasesKept: readonly number[];
  readonly deleted: number;
  readonly expired: number;
  /** Number of collections that lack a page. They are not among `keys`. */
  readonly torn: number;
  /** The number of non-zero counters in the backup, and how many of them were written or left unchanged. */
  readonly counters: number;
  readonly countersWritten: number;
  readonly countersKept: number;
  readonly passes: number;
}

/** A segment file of a backup, with the number of its log and the state from that log's meta records. */
interface LogFile {
  readonly segment: BackupSegment;
  readonly log: number;
  readonly dropped: DroppedPartitions;
  readonly purges: LogPurges;
}

/**
 * Writes the newest version of every key of a backup into a cluster of any size, as ordinary quorum writes with fresh
 * stamps. Deleted keys and expired values are left out; future expiry times are kept. Counters are set to their value
 * in the backup. A collection appears whole or not at all, and an atomic database serves only once it is whole.
 *
 * After an interruption, a run with `merge` continues without rewriting the keys that exist.
 */
export async function restoreBackup(options: RestoreOptions): Promise<RestoreResult> {
  const { client, existing, indexBytesMax, timeoutMs, nowMs, onOmitted } = options;
  const pages = new BackupPages(options.disk);
  const { files, highestCounter, mayExceedLimits } = await checkBeforeRestore(options, pages);
  if (mayExceedLimits && client !== undefined) await restoreBackup({ ...options, ...SILENT_DRY_RUN });
  if (client !== undefined && client.topology?.clusterId !== options.manifest.cluster)
    await raiseStamps(client, highestCounter, timeoutMs);
  const limits = mayExceedLimits && client === undefined ? options.limits : undefined;
  const counts = { counters: 0, countersWritten: 0, countersKept: 0 };
  const result = { keys: 0, written: 0, kept: 0, deleted: 0, expired: 0, torn: 0, passes: 0 };
  const writing = client && { client, keepsExisting: existing === 'merge', timeoutMs, nowMs, onOmitted };
  const writer = writing && new KeyWriter(writing);
  const databasesKept: number[] = [];
  const reportProgress = (more = 0): void =>
    options.onProgress(result.written + (writer?.written ?? 0) + (writer?.kept ?? 0) + more);
  let counterLow = 0;
  for (let low = 0; low < HASH_RANGE_END || counterLow < HASH_RANGE_END; result.passes++) {
    const index = new NewestIndex(low, indexBytesMax);
    const totals = new CounterTotals(counterLow, indexBytesMax);
    for (const [file, { segment, log, dropped, purges }] of files.entries()) {
      for (const record of dumpSegment(readSegmentOrThrow(options, segment))) {
        const isVersion = record.kind === 'value' || record.kind === 'tombstone' || record.kind === 'serial';
        if (!isVersion) totals.add(record);
        else if (!dropped.isRecordDropped(record))
          index.add(record.key, log, backupVersionOfRecord(record, file, purges));
      }
    }
    const values = index.values();
    result.deleted += index.count - values.length;
    let loaded = -1;
    let content: Uint8Array = new Uint8Array(0);
    for (const { file, offset } of values) {
      if (file !== loaded) {
        content = readSegmentOrThrow(options, files[file].segment);
        loaded = file;
      }
      const record = recordAt(content, offset);
      if (record.expiresAtMs !== undefined && record.expiresAtMs <= nowMs()) {
        result.expired++;
        continue;
      }
      const entries = entriesOfRecord(record, pages, files[file].log, nowMs());
      if (entries === undefined) {
        result.torn++;
        (options.onTorn ?? throwTorn)(record.key);
        continue;
      }
      if (limits !== undefined)
        requireWithin(limits, entries instanceof DatabaseSnapshot ? entries.entries() : entries);
      if (entries instanceof DatabaseSnapshot) {
        result.keys += entries.keys;
        result.expired += entries.expired;
        if (writing === undefined) continue;
        if (await restoreDatabase(entries, writing, reportProgress)) result.written += entries.keys;
        else databasesKept.push(entries.number);
        continue;
      }
      if (isLibrariesKey(record.key)) {
        if (writing !== undefined) await restoreLibraries(entries, writing);
        continue;
      }
      result.keys++;
      if (writer === undefined) continue;
      for (const entry of entries) await writer.add(entry);
      reportProgress();
    }
    await restoreCounters(client, totals, existing, timeoutMs, counts);
    low = index.high;
    counterLow = totals.high;
  }
  await writer?.finish();
  return {
    ...result,
    ...counts,
    written: result.written + (writer?.written ?? 0),
    kept: writer?.kept ?? 0,
    databasesKept,
  };
}

/** The keys of the collections that a restore would leave out, because the backup lacks a page of them. */
export async function findTornCollections(
  disk: Disk,
  directory: string,
  manifest: BackupManifest,
  nowMs: number,
): Promise<Uint8Array[]> {
  const keys: Uint8Array[] = [];
  if (manifest.format === 1) return keys;
  await restoreBackup({
    client: undefined,
    disk,
    directory,
    manifest,
    existing: 'merge',
    indexBytesMax: INDEX_BYTES_MAX,
    nowMs: () => nowMs,
    timeoutMs: 0,
    onProgress: () => {},
    onTorn: (key) => keys.push(Uint8Array.from(key)),
  });
  return keys;
}

/** What to write for the newest record of a key; undefined for a collection or atomic database that is not whole. */
function entriesOfRecord(
  record: DescribedRecord,
  pages: BackupPages,
  log: number,
  nowMs: number,
): Iterable<KeyEntry> | DatabaseSnapshot | undefined {
  const { key, value, expiresAtMs, serial } = record;
  if (serial?.hasRoot !== true) return [{ kind: 'key', key, value, expiresAtMs }];
  const source = pages.sourceFor(log);
  if (!hasAllPages(value, source)) return undefined;
  const keys = openRoot(value, source);
  const database = atomicDatabaseOfRoot(key);
  const keyMs = timesOfRoot(viewOf(value), 0)?.keyMs ?? expiresAtMs;
  if (database === undefined || !(keys instanceof AtomicDatabase))
    return partsOfCollection({ key: Uint8Array.from(key), expiresAtMs: keyMs || undefined }, keys.get('') as Entry);
  const snapshot = new DatabaseSnapshot(database, keys, nowMs);
  return snapshot.isUnfinished ? undefined : snapshot;
}

function requireWithin(limits: SizeLimits, entries: Iterable<KeyEntry>): void {
  for (const entry of entries) {
    const problem = exceededLimit(entry, limits);
    if (problem === undefined) continue;
    const place = entry.database === undefined ? '' : ` of database ${entry.database}`;
    const message = `nothing is restored, because the cluster cannot store the key ${showValue(entry.key)}${place}: ${problem}. Raise that setting on all nodes`;
    throw new CliError('limit-exceeded', ExitCode.failed, message);
  }
}

function throwTorn(key: Uint8Array): never {
  throw new CliError('backup-damaged', ExitCode.failed, describeTorn(key));
}

/**
 * Reads the whole backup before the first write. It verifies every file, collects meta records and pages and, with
 * `refuse`, checks that the cluster has no keys and none of the backup's counters. `mayExceedLimits` is false if no
 * record is long enough to hold a key, value or element that exceeds one.
 */
async function checkBeforeRestore(
  options: RestoreOptions,
  pages: BackupPages,
): Promise<{ files: LogFile[]; highestCounter: number; mayExceedLimits: boolean }> {
  const { client, existing, manifest, indexBytesMax, timeoutMs, limits } = options;
  let [keyBytes, valueBytes, highestCounter] = [0, 0, 0];
  const refusing = existing === 'refuse' ? client : undefined;
  if (refusing !== undefined) await requireEmptyCluster(refusing, timeoutMs);
  const serialWatermarks = new Map<number, number>();
  const files = manifest.nodes.flatMap(({ segments }, log) => {
    const [dropped, purges] = [new DroppedPartitions(), new LogPurges(serialWatermarks)];
    return segments.map((segment): LogFile => ({ segment, log, dropped, purges }));
  });
  for (let low = 0; low < HASH_RANGE_END; ) {
    const totals = new CounterTotals(low, indexBytesMax);
    for (const { segment, log, dropped, purges } of files) {
      for (const record of dumpSegment(readSegmentOrThrow(options, segment))) {
        highestCounter = Math.max(highestCounter, highestCounterOf(record));
        keyBytes = Math.max(keyBytes, record.key.length);
        valueBytes = Math.max(valueBytes, record.value.length);
        if (record.kind === 'page') pages.add(log, segment, record);
        else if (record.kind !== 'meta') totals.add(record);
        else {
          dropped.applyMetaRecord(record);
          purges.applyMetaRecord(record);
        }
      }
    }
    if (refusing === undefined) break;
    await requireNoCounters(refusing, totals, timeoutMs);
    low = totals.high;
  }
  if (limits === undefined) return { files, highestCounter, mayExceedLimits: false };
  // An element may lie in two records.
  const isLong = valueBytes > Math.min(limits.valueBytes, limits.elementBytes / 2);
  return { files, highestCounter, mayExceedLimits: isLong || keyBytes > limits.keyBytes };
}

function readSegmentOrThrow({ disk, directory }: RestoreOptions, segment: BackupSegment): Uint8Array {
  const content = readSegment(disk, segment);
  if (content instanceof Uint8Array) return content;
  const message = `${directory}/${content.file} is damaged at offset ${content.offset}: ${content.reason}. Nothing of it is restored; use another backup`;
  throw new CliError('backup-damaged', ExitCode.failed, message);
}

function recordAt(content: Uint8Array, offset: number): DescribedRecord {
  const record = describeRecordAt(content, offset);
  if (record === undefined) throw new Error(`invariant: the record at ${offset} was there a moment ago`);
  return record;
}

async function requireEmptyCluster(client: Client, timeoutMs: number): Promise<void> {
  const { done } = await client.keysBytes({ timeoutMs }).next();
  if (done === true) return;
  const message =
    'the cluster is not empty. To go on with a restore that was interrupted, or to add what is missing, use --merge: keys that exist stay as they are. To let the values of the backup win, use --overwrite';
  throw new CliError('cluster-not-empty', ExitCode.failed, message);
}
