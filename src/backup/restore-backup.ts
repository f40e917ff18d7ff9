import type { Client } from '@memdb/client';
import { viewOf } from '@memdb/protocol';
import { AtomicDatabase } from '../collections/atomic-database.js';
import type { Entry } from '../collections/entry.js';
import type { KeyEntry } from '../migrate/entry.js';
import { atomicDatabaseOfRoot } from '../migrate/key-address.js';
import { KeyWriter } from '../migrate/target/key-writer.js';
import { exceededLimit } from '../migrate/target/size-limits.js';
import type { WriteOptions } from '../migrate/target/write-options.js';
import { DATABASE_PREFIX_BYTES, databaseOfBytes } from '../model/database-prefix.js';
import { timesOfRoot } from '../model/field-times.js';
import { isLibrariesKey } from '../model/libraries-key.js';
import type { SizeLimits } from '../model/long-commands.js';
import { type DescribedRecord, describeRecordAt } from '../storage/recovery/log-inspect.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import { showValue } from '../terminal/value-text.js';
import { BackupLogs, type LocalBackup, type ReadProgress } from './backup-logs.js';
import type { KeysByDatabase } from './backup-manifest.js';
import { backupVersionOfRecord } from './backup-version.js';
import { CounterTotals } from './counter-totals.js';
import { HASH_RANGE_END, NewestIndex } from './newest-index.js';
import { raiseStamps } from './raise-stamps.js';
import { requireEmpty } from './require-empty.js';
import { type ExistingKeysPolicy, requireNoCounters, restoreCounters } from './restore-counters.js';
import { DatabaseSnapshot, restoreDatabase } from './restore-database.js';
import { restoreLibraries } from './restore-libraries.js';
import { RestorePart } from './restore-part.js';
import { hasAllPages, openRoot, partsOfCollection } from './root-elements.js';
import { describeTorn } from './salvaged-text.js';

/** Memory limit of the restore's key index: about 4 million keys of 16 bytes. More keys take several passes. */
export const INDEX_BYTES_MAX: number = 256 * 1024 * 1024;

const SILENT_DRY_RUN = { client: undefined, onProgress: (): void => {}, onTorn: (): void => {} } as const;
const WHOLE_BACKUP = new RestorePart();

export interface RestoreOptions extends LocalBackup {
  /** The client of the target cluster; undefined for a dry run, which only counts keys. */
  readonly client: Client | undefined;
  /** Default: all of the backup. */
  readonly part?: RestorePart;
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
  readonly onRead?: ReadProgress | undefined;
  readonly onOmitted?: WriteOptions['onOmitted'];
  /** Called for a collection that is left out, because the backup lacks a page of it. If unset, the restore fails. */
  readonly onTorn?: (key: Uint8Array) => void;
}

export interface RestoreResult {
  /** Number of keys in the backup whose value has not expired. */
  readonly keys: number;
  /** The same, by the database that has them in the backup. */
  readonly databases: KeysByDatabase;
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

/**
 * Writes the newest version of every key of a backup into a cluster of any size, as ordinary quorum writes with fresh
 * stamps. Deleted keys and expired values are left out; future expiry times are kept. Counters are set to their value
 * in the backup. A collection appears whole or not at all, and an atomic database serves only once it is whole.
 *
 * After an interruption, a run with `merge` continues without rewriting the keys that exist.
 */
export async function restoreBackup(options: RestoreOptions): Promise<RestoreResult> {
  const { client, existing, timeoutMs, part = WHOLE_BACKUP } = options;
  const refusing = existing === 'refuse' ? client : undefined;
  if (refusing !== undefined) await requireEmpty(refusing, part, timeoutMs);
  const logs = new BackupLogs(options, options.onRead);
  const limits = mayExceedLimits(logs, options) ? options.limits : undefined;
  if (client === undefined) return restoreKeys({ ...options, limits }, logs);
  // A prefix must be free only in the databases that get keys, so that rights to those suffice.
  const checksPrefix = refusing !== undefined && !part.isWhole && part.database === undefined;
  if (limits !== undefined || checksPrefix || (part.isMoved && part.targetOf(0) === 0)) {
    const { databases } = await restoreKeys({ ...options, ...SILENT_DRY_RUN, limits }, logs);
    if (checksPrefix) await requireEmpty(client, part, timeoutMs, Object.keys(databases).map(Number));
  }
  for (let low = 0; refusing !== undefined && logs.hasCounters && part.mayHaveCounters && low < HASH_RANGE_END; ) {
    const totals = new CounterTotals(low, options.indexBytesMax, part);
    logs.eachRecord((record) => totals.add(record));
    await requireNoCounters(refusing, totals, timeoutMs);
    low = totals.high;
  }
  if (client.topology?.clusterId !== options.manifest.cluster)
    await raiseStamps(client, logs.highestCounter, timeoutMs);
  return restoreKeys({ ...options, limits: undefined }, logs);
}

/** Reads a backup whole, and counts what a restore at the time `nowMs` would write. */
export function countBackup(
  backup: LocalBackup,
  nowMs: number,
  listeners: Pick<RestoreOptions, 'onTorn' | 'onRead'> = {},
): Promise<RestoreResult> {
  const settings = { existing: 'merge', indexBytesMax: INDEX_BYTES_MAX, nowMs: () => nowMs, timeoutMs: 0 } as const;
  return restoreBackup({ ...backup, ...settings, ...SILENT_DRY_RUN, ...listeners });
}

async function restoreKeys(options: RestoreOptions, logs: BackupLogs): Promise<RestoreResult> {
  const { client, existing, indexBytesMax, timeoutMs, nowMs, onOmitted, limits, part = WHOLE_BACKUP } = options;
  const counts = { counters: 0, countersWritten: 0, countersKept: 0 };
  const result = { keys: 0, written: 0, kept: 0, deleted: 0, expired: 0, torn: 0, passes: 0 };
  const stagingPrefix = part.isWhole ? undefined : part.prefix;
  const writing = client && { client, keepsExisting: existing === 'merge', timeoutMs, nowMs, onOmitted, stagingPrefix };
  const writer = writing && new KeyWriter(writing);
  const databases: Record<number, number> = {};
  const databasesKept: number[] = [];
  const count = (database: number, keys: number): void => {
    result.keys += keys;
    if (keys > 0) databases[database] = (databases[database] ?? 0) + keys;
  };
  const reportProgress = (more = 0): void =>
    options.onProgress(result.written + result.kept + (writer?.written ?? 0) + (writer?.kept ?? 0) + more);
  let counterLow = 0;
  for (let low = 0; low < HASH_RANGE_END || counterLow < HASH_RANGE_END; result.passes++) {
    const index = new NewestIndex(low, indexBytesMax);
    const totals = new CounterTotals(counterLow, indexBytesMax, part);
    logs.eachRecord((record, { log, dropped, purges }, file) => {
      const isVersion = record.kind === 'value' || record.kind === 'tombstone' || record.kind === 'serial';
      if (!isVersion) totals.add(record);
      else if (part.hasStoredKey(record.key) && !dropped.isRecordDropped(record))
        index.add(record.key, log, backupVersionOfRecord(record, file, purges));
    });
    const values = index.values();
    result.deleted += index.count - values.length;
    let loaded = -1;
    let content: Uint8Array = new Uint8Array(0);
    for (const { file, offset } of values) {
      if (file !== loaded) {
        content = logs.read(file);
        loaded = file;
      }
      const record = recordAt(content, offset);
      if (record.expiresAtMs !== undefined && record.expiresAtMs <= nowMs()) {
        result.expired++;
        continue;
      }
      const entries = entriesOfRecord(record, logs, logs.files[file].log, part, nowMs());
      if (entries === undefined) {
        result.torn++;
        (options.onTorn ?? throwTorn)(record.key);
      } else if (entries instanceof DatabaseSnapshot) {
        if (limits !== undefined) for (const entry of entries.entries()) requireWithin(limits, entry);
        const outcome = writing && (await restoreDatabase(entries, existing, writing, reportProgress));
        if (writing !== undefined && outcome === undefined) databasesKept.push(entries.number);
        result.written += outcome?.written ?? 0;
        result.kept += outcome?.kept ?? 0;
        count(entries.number, entries.count().keys);
        result.expired += entries.count().expired;
      } else if (isLibrariesKey(record.key)) {
        if (limits !== undefined) for (const entry of entries) requireWithin(limits, entry);
        if (writing !== undefined) await restoreLibraries(entries, writing);
      } else {
        count(databaseOfBytes(record.key, 0, record.key.length), 1);
        if (writer === undefined && limits === undefined && !part.isMoved) continue;
        for (const entry of entries) {
          const placed = part.place(entry);
          if (limits !== undefined) requireWithin(limits, placed);
          if (writer !== undefined) await writer.add(placed);
        }
        reportProgress();
      }
    }
    await restoreCounters(client, totals, existing, timeoutMs, counts);
    low = index.high;
    counterLow = totals.high;
  }
  await writer?.finish();
  const [written, kept] = [result.written + (writer?.written ?? 0), result.kept + (writer?.kept ?? 0)];
  return { ...result, ...counts, written, kept, databases, databasesKept };
}

/** What to write for the newest record of a key; undefined for a collection or atomic database that is not whole. */
function entriesOfRecord(
  record: DescribedRecord,
  { pages }: BackupLogs,
  log: number,
  part: RestorePart,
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
  const snapshot = new DatabaseSnapshot(database, keys, part, nowMs);
  return snapshot.isUnfinished ? undefined : snapshot;
}

/** False if no record is long enough to hold a key, value or element that exceeds a limit. */
function mayExceedLimits({ keyBytes, valueBytes }: BackupLogs, { limits, part }: RestoreOptions): boolean {
  if (limits === undefined) return false;
  // An element may lie in two records.
  const isLong = valueBytes > Math.min(limits.valueBytes, limits.elementBytes / 2);
  return isLong || keyBytes + (part?.isMoved ? DATABASE_PREFIX_BYTES : 0) > limits.keyBytes;
}

function requireWithin(limits: SizeLimits, entry: KeyEntry): void {
  const problem = exceededLimit(entry, limits);
  if (problem === undefined) return;
  const place = entry.database === undefined ? '' : ` of database ${entry.database}`;
  const message = `nothing is restored, because the cluster cannot store the key ${showValue(entry.key)}${place}: ${problem}. Raise that setting on all nodes`;
  throw new CliError('limit-exceeded', ExitCode.failed, message);
}

function throwTorn(key: Uint8Array): never {
  throw new CliError('backup-damaged', ExitCode.failed, describeTorn(key));
}

function recordAt(content: Uint8Array, offset: number): DescribedRecord {
  const record = describeRecordAt(content, offset);
  if (record === undefined) throw new Error(`invariant: the record at ${offset} was there a moment ago`);
  return record;
}
