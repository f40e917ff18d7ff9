import { BALLOT_BYTES, copyBytes } from '@memdb/protocol';
import { contentHash } from '../model/content-hash.js';
import {
  isConsensus,
  isData,
  isUnderstood,
  isVersion,
  kindOf,
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordKeyLength,
  recordKindLength,
  recordLsnLow,
  recordSalt,
} from '../model/record.js';
import { type KeyDirectory, Verdict } from './index/key-directory.js';
import type { SerialIntake } from './index/serial-intake.js';
import type { ActiveLog } from './log/active-log.js';
import { BATCH_HEADER_BYTES } from './log/batch-header.js';
import type { Segment } from './log/segment.js';
import { segmentPath } from './log/segment-header.js';
import { StorageError } from './log/storage-error.js';

/** A run: consecutive records that a peer sent, in `bytes[start, end)`. */
export interface RecordRun {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
  /** Generation and offset of the run in the peer's segment. The checksums are salted with them. */
  readonly generation: number;
  readonly offset: number;
  /** Check each record first, and copy none that is held or superseded. For runs that may be mostly known. */
  readonly skipsHeld: boolean;
  /**
   * This node is joining the owners: it keeps serial states below its promise too, as no vote, and takes over their
   * promises. Otherwise they count as relayed Accepts.
   */
  readonly isJoining: boolean;
}

/** Records whose keys are looked up together, see `KeyIndex.warm`. */
const WARM_RECORDS_MAX = 64;

/**
 * Called for each refused record, with its LSN at the sender (low 32 bits) and the stamp that supersedes it. `serial`
 * is true if the reason is that the key is serial here, possibly by a bare promise.
 */
export type OnRefused = (senderLsnLow: number, counter: number, node: number, serial: boolean) => void;

/**
 * Appends a peer's runs to the log. Records are verified in the receive buffer, copied in groups, and salted for their
 * new place, so nothing is hashed twice. The sender's batch headers and meta records are skipped. Hot:
 * `test/micro/storage.ts` watches it.
 */
export class RunIntake {
  readonly #directory: KeyDirectory;
  readonly #log: ActiveLog;
  readonly #serial: SerialIntake;
  readonly #hashes: Float64Array = new Float64Array(WARM_RECORDS_MAX);
  /** Bytes of the largest record in the run that was verified last. */
  largest = 0;
  /** Whether that run brings entries of counters. */
  bringsEntries = false;

  constructor(directory: KeyDirectory, log: ActiveLog, serial: SerialIntake) {
    this.#serial = serial;
    this.#directory = directory;
    this.#log = log;
  }

  /** Returns the bytes that the run needs in this log. Throws `bad-run` when a record does not verify. */
  verify({ view, start, end, generation, offset }: RecordRun): number {
    // Add this to an offset in the buffer to get the offset at the sender.
    const salted = offset - start;
    let bytes = 0;
    let largest = 0;
    let at = start;
    this.bringsEntries = false;
    while (at < end) {
      if (end - at < RECORD_HEADER_BYTES) throw badRun(at - start, 'it ends inside a record');
      const kindLength = recordKindLength(view, at);
      const length = lengthOf(kindLength);
      const size = paddedRecordBytes(length);
      const kind = kindOf(kindLength);
      const keyLength = recordKeyLength(view, at);
      if (size > end - at || length < RECORD_HEADER_BYTES + keyLength)
        throw badRun(at - start, 'a length is impossible');
      if (kind === RecordKind.batchHeader && length === BATCH_HEADER_BYTES) {
        // Not verified, because a batch header gets its checksum only when the batch is written.
        at += size;
        continue;
      }
      const lsnLow = recordLsnLow(view, at);
      const checksum = (contentHash(view, at + 8, at + size) + recordSalt(generation, at + salted, lsnLow)) | 0;
      if (view.getInt32(at + 4, true) !== checksum) throw badRun(at - start, 'a checksum does not match');
      if (isData(kind)) {
        if (keyLength === 0 || !isUnderstood(view, at)) throw badRun(at - start, 'a record is not understood');
        if (kind === RecordKind.counterEntry) this.bringsEntries = true;
        // The stored state may also carry this acceptor's own promise.
        const stored = isConsensus(kind) ? size + BALLOT_BYTES : size;
        bytes += stored;
        if (stored > largest) largest = stored;
      } else if (kind !== RecordKind.meta) {
        throw badRun(at - start, 'a record is of an unknown kind');
      }
      at += size;
    }
    this.largest = largest;
    return bytes;
  }

  /** Stores a run that `verify` accepted and for which there is room. */
  store(run: RecordRun, onRefused: OnRefused): void {
    const { bytes, view, start, end, skipsHeld, isJoining } = run;
    const log = this.#log;
    this.#directory.beginRun();
    let at = start;
    let groupStart = start;
    let free = 0;
    while (at < end) {
      const kindLength = recordKindLength(view, at);
      const size = paddedRecordBytes(lengthOf(kindLength));
      // A version below a floor must not reach the log. Once the tombstone is gone, nothing would hide it from
      // recovery, which admits every record in the log.
      const judged = skipsHeld || recordCounter(view, at) <= this.#directory.floors.highestCounter;
      const kind = kindOf(kindLength);
      if (isVersion(kind) && this.#serial.concerns(bytes, view, at, isJoining)) {
        this.#copyGroup(run, groupStart, at, onRefused);
        const isTaken = this.#serial.take(bytes, view, at, isJoining);
        if (!isTaken) onRefused(recordLsnLow(view, at), 0, 0, true);
        groupStart = at + size;
        free = 0;
      } else if (!isData(kind) || (judged && this.#isHeld(bytes, view, at, onRefused))) {
        this.#copyGroup(run, groupStart, at, onRefused);
        groupStart = at + size;
        free = 0;
      } else if (groupStart === at || size > free) {
        this.#copyGroup(run, groupStart, at, onRefused);
        groupStart = at;
        // Rolls over to the next segment when this record does not fit.
        log.place(size, end - at);
        free = log.freeBytes - size;
      } else {
        free -= size;
      }
      at += size;
    }
    this.#copyGroup(run, groupStart, end, onRefused);
  }

  #isHeld(bytes: Uint8Array, view: DataView, at: number, onRefused: OnRefused): boolean {
    const directory = this.#directory;
    const hash = directory.hashAt({ bytes, view }, at);
    const verdict = directory.judge(view, at, hash);
    if (verdict === Verdict.newest) return false;
    this.#onHeld(verdict, view, at, recordLsnLow(view, at), onRefused);
    if (verdict === Verdict.superseded && directory.heldSerial) this.#serial.onPlainRefused(hash, bytes, view, at);
    return true;
  }

  /** The record lost against a held version. If that one is newer, `onRefused` reports its stamp. */
  #onHeld(verdict: number, view: DataView, at: number, senderLsnLow: number, onRefused: OnRefused): void {
    const directory = this.#directory;
    directory.verifyHeld();
    // A later state of a counter entry includes the earlier one, so nothing was refused.
    if (verdict !== Verdict.superseded || kindOf(recordKindLength(view, at)) === RecordKind.counterEntry) return;
    onRefused(senderLsnLow, directory.heldCounter, directory.heldNode, directory.heldSerial);
  }

  /** Hashes the keys of the next records in `[at, stop)`, has the index warmed for them, and returns how many. */
  #warm(segment: Segment, at: number, stop: number): number {
    const directory = this.#directory;
    let count = 0;
    let offset = at;
    while (offset < stop && count < WARM_RECORDS_MAX) {
      this.#hashes[count++] = directory.hashAt(segment, offset);
      offset += paddedRecordBytes(lengthOf(recordKindLength(segment.view, offset)));
    }
    directory.index.warm(this.#hashes, count, false);
    return count;
  }

  /** Copies consecutive records at once, then gives each its LSN and salt, and admits it to the index. */
  #copyGroup(run: RecordRun, start: number, end: number, onRefused: OnRefused): void {
    if (start >= end) return;
    const { bytes, view, generation } = run;
    const log = this.#log;
    const directory = this.#directory;
    const segment = log.active;
    const own = segment.view;
    const first = segment.tail;
    copyBytes(segment.bytes, own, first, bytes, view, start, end - start);
    const stop = first + end - start;
    // Add this to an offset in the segment to get the offset at the sender.
    const senderAhead = run.offset + (start - run.start) - first;
    let at = first;
    let hashed = 0;
    let warmed = 0;
    while (at < stop) {
      if (warmed === hashed) {
        hashed = this.#warm(segment, at, stop);
        warmed = 0;
      }
      const size = paddedRecordBytes(lengthOf(recordKindLength(own, at)));
      const senderLsnLow = recordLsnLow(own, at);
      const lsn = log.lastLsn + 1;
      own.setUint32(at, lsn, true);
      const change = recordSalt(segment.generation, at, lsn) - recordSalt(generation, at + senderAhead, senderLsnLow);
      own.setInt32(at + 4, (own.getInt32(at + 4, true) + change) | 0, true);
      log.advance(size);
      const verdict = directory.admit(segment, at, this.#hashes[warmed++]);
      if (verdict !== Verdict.newest) this.#onHeld(verdict, own, at, senderLsnLow, onRefused);
      at += size;
    }
  }
}

function badRun(offset: number, why: string): StorageError {
  return new StorageError(
    'bad-run',
    segmentPath(0),
    offset,
    `A run of records from a peer is damaged at byte ${offset}: ${why}.`,
  );
}
