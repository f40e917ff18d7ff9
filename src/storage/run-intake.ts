import { BALLOT_BYTES, copyBytes } from '@memdb/protocol';
import { contentHash } from '../model/content-hash.js';
import {
  isConsensus,
  isData,
  isSupportedRecord,
  isVersion,
  kindOf,
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordKeyLength,
  recordKindLength,
  recordLsnLow,
  recordSalt,
} from '../model/record.js';
import { type KeyDirectory, Verdict } from './index/key-directory.js';
import type { SerialIntake } from './index/serial-intake.js';
import type { ActiveLog } from './log/active-log.js';
import { BATCH_HEADER_BYTES } from './log/batch-header.js';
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
  /**
   * How to treat serial states. `stream`: they are the sender's own proposals, so each is an Accept. `relay`: each is a
   * relayed Accept. `transfer`: this node is joining the replicas, so it also stores states below its promise, without
   * counting them as votes, and adopts their promises.
   */
  readonly source: 'stream' | 'relay' | 'transfer';
  /** Unix milliseconds, to judge expiry when an opening (a first proposal without Prepare) is checked. */
  readonly wallMs: number;
}

/** Records whose keys are looked up together, see `KeyIndex.warm`. */
const WARM_RECORDS_MAX = 64;

/**
 * Called for each refused record, with its LSN at the sender (low 32 bits) and the stamp that supersedes it. `serial`
 * is true if the reason is that the key is serial here, possibly by a bare promise. For a refused proposal, `counter` is
 * that of the promised ballot.
 */
export type OnRefused = (senderLsnLow: number, counter: number, node: number, serial: boolean) => void;

/**
 * Appends a peer's runs to the log. Records are verified in the receive buffer, and their checksums are only re-salted,
 * so nothing is hashed twice. The sender's batch headers and meta records are skipped.
 *
 * Invariant: a record that is refused, or held already, does not reach the log. Recovery indexes every record there.
 *
 * Hot path: `bench/micro/storage.ts` watches it.
 */
export class RunIntake {
  readonly #directory: KeyDirectory;
  readonly #log: ActiveLog;
  readonly #serial: SerialIntake;
  readonly #hashes: Float64Array = new Float64Array(WARM_RECORDS_MAX);
  /** Bytes of the largest record in the run that was verified last. */
  largest = 0;
  /** Whether that run contains counter entries, and whether it contains serial states. */
  hasCounterEntries = false;
  hasSerialStates = false;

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
    this.hasCounterEntries = false;
    this.hasSerialStates = false;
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
        if (keyLength === 0 || !isSupportedRecord(view, at)) throw badRun(at - start, 'a record is not understood');
        if (kind === RecordKind.counterEntry) this.hasCounterEntries = true;
        if (isConsensus(kind)) this.hasSerialStates = true;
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

  /** Stores a run that `verify` accepted and for which the log has space. */
  store(run: RecordRun, onRefused: OnRefused): void {
    const { view, end } = run;
    this.#directory.beginRun();
    let hashed = 0;
    let used = 0;
    for (let at = run.start; at < end; at += paddedRecordBytes(lengthOf(recordKindLength(view, at)))) {
      const kind = kindOf(recordKindLength(view, at));
      if (!isData(kind)) continue;
      if (used === hashed) {
        hashed = this.#warm(run, at);
        used = 0;
      }
      const hash = this.#hashes[used++];
      const isTaken = isConsensus(kind)
        ? this.#handleSerialState(run, at, hash, onRefused)
        : this.#handleVersion(run, at, hash, onRefused);
      if (isTaken) this.#copy(run, at, hash);
    }
  }

  /** True if the caller must append the serial state unchanged. Otherwise it was stored or refused here. */
  #handleSerialState(run: RecordRun, at: number, hash: number, onRefused: OnRefused): boolean {
    const serial = this.#serial;
    if (run.source !== 'stream') serial.storePeerState(run, at, hash, run.source === 'transfer');
    else if (serial.isAcceptedOnFastPath(run.view, at, hash)) return true;
    else if (!serial.handleAccept(run, at, hash, run.wallMs)) {
      onRefused(recordLsnLow(run.view, at), serial.promisedCounter, 0, true);
    }
    return false;
  }

  /** True if the plain version or counter entry is newer, so the caller must append it. Reports refusals itself. */
  #handleVersion(run: RecordRun, at: number, hash: number, onRefused: OnRefused): boolean {
    const directory = this.#directory;
    const { view } = run;
    const verdict = directory.judge(view, at, hash);
    if (verdict === Verdict.newest) return true;
    directory.verifyHeld();
    // A later state of a counter entry includes the earlier one, so nothing was refused.
    if (verdict === Verdict.duplicate || !isVersion(kindOf(recordKindLength(view, at)))) return false;
    const { heldCounter, heldNode, heldSerial } = directory;
    if (heldSerial && run.source === 'transfer') this.#serial.storePeerState(run, at, hash, true);
    else {
      onRefused(recordLsnLow(view, at), heldCounter, heldNode, heldSerial);
      if (heldSerial) this.#serial.onPlainRefused(run, at, hash);
    }
    return false;
  }

  /** Hashes the keys of the next records from `start` on, prefetches their index slots, and returns how many. */
  #warm(run: RecordRun, start: number): number {
    const directory = this.#directory;
    const { view, end } = run;
    let count = 0;
    let at = start;
    while (at < end && count < WARM_RECORDS_MAX) {
      const kindLength = recordKindLength(view, at);
      if (isData(kindOf(kindLength))) this.#hashes[count++] = directory.hashAt(run, at);
      at += paddedRecordBytes(lengthOf(kindLength));
    }
    directory.index.warm(this.#hashes, count, false);
    return count;
  }

  /** Copies the record whose key was searched last, gives it its LSN and salt, and enters it into the index. */
  #copy(run: RecordRun, at: number, hash: number): void {
    const { bytes, view } = run;
    const log = this.#log;
    const size = paddedRecordBytes(lengthOf(recordKindLength(view, at)));
    const offset = log.place(size, run.end - at);
    const segment = log.active;
    const own = segment.view;
    copyBytes(segment.bytes, own, offset, bytes, view, at, size);
    const lsnLow = (log.lastLsn + 1) >>> 0;
    const theirs = recordSalt(run.generation, run.offset + at - run.start, recordLsnLow(view, at));
    own.setUint32(offset, lsnLow, true);
    const checksum = view.getInt32(at + 4, true) + recordSalt(segment.generation, offset, lsnLow) - theirs;
    own.setInt32(offset + 4, checksum | 0, true);
    log.advance(size);
    this.#directory.admitFound(segment, offset, hash);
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
