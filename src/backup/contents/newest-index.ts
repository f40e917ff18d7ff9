import { keyHash, NO_BALLOT, SerialContent, viewOf, type WireStamp } from '@memdb/protocol';
import { paddedRecordBytes, RecordKind, recordCounter, recordNode } from '../../model/record.js';
import { sameBytes } from '../../model/same-bytes.js';
import type { BackupLogs, ReadProgress } from './backup-logs.js';
import { type BackupVersion, beatsVersionInOtherLog, replacesVersionInSameLog } from './backup-version.js';
import type { HashGroups } from './hash-groups.js';
import type { SegmentRecords } from './segment-records.js';

/** The offsets in an entry. Only that of a serial state has the last three. The key follows, padded to whole words. */
const AT = {
  file: 0,
  ordinal: 4,
  lsn: 8,
  stamp: 16,
  keyLength: 26,
  hasValue: 28,
  isSerial: 29,
  hasBase: 30,
  accepted: 32,
  baseStamp: 42,
  baseContent: 52,
} as const;
const PLAIN_BYTES = 32;
const SERIAL_BYTES = 56;

/** The newest version of a key in the last log that had it, and in all logs before that one. */
interface Candidates {
  inLog: BackupVersion;
  before: BackupVersion | undefined;
  /** Where the key is. */
  readonly view: DataView;
  readonly start: number;
  readonly length: number;
}

/** Finds the newest version of each key: first in each log, then among the logs. */
export class NewestIndex {
  readonly #entries: HashGroups;

  constructor(entries: HashGroups) {
    this.#entries = entries;
  }

  /** Adds a value, tombstone or serial state. Logs must be added one after another, each in log order. Hot path. */
  add(record: SegmentRecords, file: number): void {
    const { keyStart, keyLength, kind, offset } = record;
    const entries = this.#entries;
    const headBytes = kind === RecordKind.serial ? SERIAL_BYTES : PLAIN_BYTES;
    const hash = keyHash(record.bytes, record.view, keyStart, keyLength, 0);
    const at = entries.reserve(hash, headBytes + paddedRecordBytes(keyLength));
    const { view } = entries;
    entries.copy(record.view, keyStart, keyLength, at + headBytes);
    view.setUint32(at + AT.file, file);
    view.setUint32(at + AT.ordinal, record.ordinal);
    view.setFloat64(at + AT.lsn, record.lsn);
    view.setUint16(at + AT.keyLength, keyLength);
    const state = kind === RecordKind.serial ? record.describe() : undefined;
    const serial = state?.serial;
    view.setUint8(at + AT.isSerial, serial === undefined ? 0 : 1);
    view.setUint8(at + AT.hasValue, (serial?.hasValue ?? kind === RecordKind.value) ? 1 : 0);
    view.setUint8(at + AT.hasBase, serial?.base === undefined ? 0 : 1);
    writeStamp(
      view,
      at + AT.stamp,
      state ?? { counter: recordCounter(record.view, offset), node: recordNode(record.view, offset) },
    );
    if (serial !== undefined) writeStamp(view, at + AT.accepted, serial.accepted);
    if (serial?.base === undefined) return;
    writeStamp(view, at + AT.baseStamp, serial.base.stamp);
    view.setUint8(at + AT.baseContent, serial.base.content);
  }

  /** Visits the newest version of each key. All of `logs` must have been read, since ranks depend on its meta records. */
  eachNewest(logs: BackupLogs, visit: (version: BackupVersion) => void, onProgress?: ReadProgress): void {
    const groups = this.#entries.groups();
    for (const [done, chunks] of groups.entries()) {
      const keys = new Map<number, Candidates>();
      for (const chunk of chunks) rankChunk(chunk, logs, keys);
      for (const candidates of keys.values()) visit(newestOf(candidates));
      onProgress?.(Math.round((logs.bytes * (done + 1)) / groups.length), logs.bytes);
    }
  }
}

/** `keys` has each key under its hash, or under the next free number. Hot path. */
function rankChunk(chunk: Uint8Array, logs: BackupLogs, keys: Map<number, Candidates>): void {
  const view = viewOf(chunk);
  for (let at = 0; at < chunk.length;) {
    const start = at + (view.getUint8(at + AT.isSerial) === 1 ? SERIAL_BYTES : PLAIN_BYTES);
    const length = view.getUint16(at + AT.keyLength);
    const hash = keyHash(chunk, view, start, length, logs.hashSeed);
    const version = versionAt(view, at, logs, logs.partitionOf(hash));
    at = start + paddedRecordBytes(length);
    if (version === undefined) continue;
    let slot = hash >>> 2;
    let known = keys.get(slot);
    while (known !== undefined && !(known.length === length && sameBytes(known.view, known.start, view, start, length)))
      known = keys.get(++slot);
    if (known === undefined) keys.set(slot, { inLog: version, before: undefined, view, start, length });
    else if (logs.files[known.inLog.file].log !== logs.files[version.file].log) {
      known.before = newestOf(known);
      known.inLog = version;
    } else if (replacesVersionInSameLog(version, known.inLog)) known.inLog = version;
  }
}

function newestOf({ inLog, before }: Candidates): BackupVersion {
  return before === undefined || beatsVersionInOtherLog(inLog, before) ? inLog : before;
}

/** Undefined for a version that a restore ignores. */
function versionAt(view: DataView, at: number, logs: BackupLogs, partition: number): BackupVersion | undefined {
  const file = view.getUint32(at + AT.file);
  const lsn = view.getFloat64(at + AT.lsn);
  const { dropped, purges } = logs.files[file];
  if (logs.isLeftOut(file, partition) || dropped.isRecordDropped(partition, lsn)) return undefined;
  const isSerial = view.getUint8(at + AT.isSerial) === 1;
  const stamp = readStamp(view, at + AT.stamp);
  const accepted = isSerial ? { ...readStamp(view, at + AT.accepted), generation: 0 } : NO_BALLOT;
  const base =
    view.getUint8(at + AT.hasBase) === 1
      ? { stamp: readStamp(view, at + AT.baseStamp), content: view.getUint8(at + AT.baseContent) }
      : undefined;
  return {
    accepted,
    stamp: base?.stamp ?? stamp,
    content: view.getUint8(at + AT.hasValue) === 1 ? SerialContent.value : SerialContent.tombstone,
    base,
    file,
    ordinal: view.getUint32(at + AT.ordinal),
    isSerial,
    followsPurge: lsn > purges.fromLsn,
    isBelowWatermark:
      accepted.counter !== 0 && Math.max(accepted.counter, stamp.counter) < purges.purgeWatermarkOf(partition),
  };
}

function writeStamp(view: DataView, at: number, { counter, node }: WireStamp): void {
  view.setFloat64(at, counter);
  view.setUint16(at + 8, node);
}

function readStamp(view: DataView, at: number): WireStamp {
  return { counter: view.getFloat64(at), node: view.getUint16(at + 8) };
}
