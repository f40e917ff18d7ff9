import { BALLOT_BYTES, copyBytes } from '@memdb/protocol';
import { contentHash } from '../model/content-hash.js';
import {
  isEntryKind,
  isPaxosRecordKind,
  isReplicatedKind,
  isSupportedRecord,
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
  recordNode,
  recordSalt,
} from '../model/record.js';
import type { HeldStamps } from './index/held-stamps.js';
import { type KeyDirectory, VersionVerdict } from './index/key-directory.js';
import type { IncomingPaxosStates } from './index/serial-intake.js';
import type { ActiveLog } from './log/active-log.js';
import { BATCH_HEADER_BYTES } from './log/batch-header.js';
import { segmentPath } from './log/segment-header.js';
import { StorageError } from './log/storage-error.js';

/** A batch of consecutive log records that a peer sent, in `bytes[start, end)`. */
export interface RecordRun {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
  /** Generation of the sender's log segment that the records come from. It and `offset` salt their checksums. */
  readonly generation: number;
  readonly offset: number;
  /**
   * Why the records were sent, which decides how the Paxos states among them are treated.
   * - `stream`: they are the sender's own proposals, so each is an Accept.
   * - `relay`: each is an Accept that another replica passes on.
   * - `transfer`: this node is becoming a replica. It adopts the states' promises, and also stores states below its own
   * promise, without counting them as votes.
   */
  readonly source: 'stream' | 'relay' | 'transfer';
  /**
   * Current Unix time in milliseconds. Needed to check whether the value that a Paxos proposal is based on has expired.
   */
  readonly wallMs: number;
}

/** Maximum number of records whose index slots are prefetched into the CPU cache at once. */
const PREFETCH_RECORDS_MAX = 64;

/**
 * Called for each record of a peer that is refused, with its LSN at the sender (low 32 bits) and the timestamp that
 * supersedes it. `serial` is true if the reason is that the key has Paxos state here, even if only a promise. For a
 * refused Paxos proposal, `counter` is that of the promised ballot. `isUnsure` is true if this node may have held the refused
 * version before.
 */
export type RefusedRecordCallback = (
  senderLsnLow: number,
  counter: number,
  node: number,
  serial: boolean,
  isUnsure: boolean,
) => void;

/**
 * Appends a peer's runs to the log. Records are verified in the receive buffer, and their checksums are only re-salted,
 * so nothing is hashed twice. The sender's batch headers and meta records are skipped.
 *
 * Invariant: a record that is refused, or held already, does not reach the log. Recovery indexes every record there.
 *
 * Hot path.
 */
export class PeerRecordAppender {
  readonly #directory: KeyDirectory;
  readonly #log: ActiveLog;
  readonly #serial: IncomingPaxosStates;
  readonly #heldStamps: HeldStamps;
  readonly #hashes: Float64Array = new Float64Array(PREFETCH_RECORDS_MAX);
  /** Size of the largest record in the batch that was last passed to `verify`. */
  largest = 0;
  /** Whether the batch last passed to `verify` contains counter entries. */
  hasCounterEntries = false;
  /** Whether the batch last passed to `verify` contains Paxos states. */
  hasSerialStates = false;

  constructor(directory: KeyDirectory, log: ActiveLog, serial: IncomingPaxosStates, heldStamps: HeldStamps) {
    this.#heldStamps = heldStamps;
    this.#serial = serial;
    this.#directory = directory;
    this.#log = log;
  }

  /** Verifies a peer's records, and returns how many bytes they need in this node's log. Throws `bad-run` on damage. */
  verify({ view, start, end, generation, offset }: RecordRun): number {
    // Add this to an offset in the buffer to get the offset at the sender.
    const salted = offset - start;
    let bytes = 0;
    let largest = 0;
    let at = start;
    this.hasCounterEntries = false;
    this.hasSerialStates = false;
    while (at < end) {
      if (end - at < RECORD_HEADER_BYTES) throw damagedRecordsError(at - start, 'it ends inside a record');
      const kindLength = recordKindLength(view, at);
      const length = lengthOf(kindLength);
      const size = paddedRecordBytes(length);
      const kind = kindOf(kindLength);
      const keyLength = recordKeyLength(view, at);
      if (size > end - at || length < RECORD_HEADER_BYTES + keyLength)
        throw damagedRecordsError(at - start, 'a length is impossible');
      if (kind === RecordKind.batchHeader && length === BATCH_HEADER_BYTES) {
        // Not verified, because a batch header gets its checksum only when the batch is written.
        at += size;
        continue;
      }
      const lsnLow = recordLsnLow(view, at);
      const checksum = (contentHash(view, at + 8, at + size) + recordSalt(generation, at + salted, lsnLow)) | 0;
      if (view.getInt32(at + 4, true) !== checksum) throw damagedRecordsError(at - start, 'a checksum does not match');
      if (isReplicatedKind(kind) || kind === RecordKind.page) {
        if (keyLength === 0 || !isSupportedRecord(view, at))
          throw damagedRecordsError(at - start, 'a record is not understood');
        if (isEntryKind(kind)) this.hasCounterEntries = true;
        if (isPaxosRecordKind(kind)) this.hasSerialStates = true;
        // The stored state may also carry this acceptor's own promise.
        const stored = isPaxosRecordKind(kind) ? size + BALLOT_BYTES : size;
        bytes += stored;
        if (stored > largest) largest = stored;
      } else if (kind !== RecordKind.meta) {
        throw damagedRecordsError(at - start, 'a record is of an unknown kind');
      }
      at += size;
    }
    this.largest = largest;
    return bytes;
  }

  /** Appends a peer's records to the log. The caller must have called `verify` and checked that the log has space. */
  store(run: RecordRun, onRefused: RefusedRecordCallback): void {
    const { view, end } = run;
    this.#directory.forgetLastVerifiedRecord();
    let hashed = 0;
    let used = 0;
    for (let at = run.start; at < end; at += paddedRecordBytes(lengthOf(recordKindLength(view, at)))) {
      const kind = kindOf(recordKindLength(view, at));
      if (kind === RecordKind.page && !this.#directory.pages.pinIfAlreadyStored(view, at)) {
        const offset = this.#appendRecord(run, at);
        this.#directory.pages.add(this.#log.active, offset);
      }
      if (!isReplicatedKind(kind)) continue;
      if (used === hashed) {
        hashed = this.#hashAndPrefetchKeys(run, at);
        used = 0;
      }
      const hash = this.#hashes[used++];
      const isTaken = isPaxosRecordKind(kind)
        ? this.#handlePeerPaxosState(run, at, hash, onRefused)
        : this.#comparePeerVersionWithLocal(run, at, hash, onRefused);
      if (!isTaken) continue;
      const offset = this.#appendRecord(run, at);
      this.#directory.indexAtFoundSlot(this.#log.active, offset, hash);
    }
  }

  /**
   * Handles a Paxos state from a peer. Returns true if the caller must append the record unchanged, and false if it
   * was already stored or refused.
   */
  #handlePeerPaxosState(run: RecordRun, at: number, hash: number, onRefused: RefusedRecordCallback): boolean {
    const serial = this.#serial;
    if (run.source !== 'stream') serial.mergePeerPaxosState(run, at, hash, run.source === 'transfer');
    else if (serial.isAcceptedOnFastPath(run.view, at, hash)) return true;
    else if (!serial.handleAccept(run, at, hash, run.wallMs)) {
      onRefused(recordLsnLow(run.view, at), serial.promisedCounter, serial.promisedNode, true, false);
    }
    return false;
  }

  /**
   * Compares a peer's plain (non-Paxos) version or counter entry with the local one. Returns true if the peer's is
   * newer, so that the caller must append it. A superseded version is reported to `onRefused`, unless this node
   * has held it: a read may have returned it then, so its coordinator must not write it again.
   */
  #comparePeerVersionWithLocal(run: RecordRun, at: number, hash: number, onRefused: RefusedRecordCallback): boolean {
    const directory = this.#directory;
    const { view } = run;
    const verdict = directory.compareWithIndexedVersion(view, at, hash);
    const isPlain = isVersion(kindOf(recordKindLength(view, at)));
    if (verdict === VersionVerdict.newest) {
      if (isPlain) this.#heldStamps.note(recordCounter(view, at), recordNode(view, at));
      return true;
    }
    directory.verifyComparedRecord();
    // A later state of a counter entry includes the earlier one, so nothing was refused.
    if (verdict === VersionVerdict.duplicate || !isPlain) return false;
    const { heldCounter, heldNode, heldSerial } = directory;
    if (heldSerial && run.source === 'transfer') this.#serial.mergePeerPaxosState(run, at, hash, true);
    else {
      const history = this.#heldStamps.historyOf(recordCounter(view, at), recordNode(view, at));
      if (history !== 'held')
        onRefused(recordLsnLow(view, at), heldCounter, heldNode, heldSerial, history === 'unsure');
      if (heldSerial) this.#serial.onNonPaxosWriteRefused(run, at, hash, run.source === 'relay');
    }
    return false;
  }

  /** Hashes the keys of the next records from `start` on, prefetches their index slots, and returns how many. */
  #hashAndPrefetchKeys(run: RecordRun, start: number): number {
    const directory = this.#directory;
    const { view, end } = run;
    let count = 0;
    let at = start;
    while (at < end && count < PREFETCH_RECORDS_MAX) {
      const kindLength = recordKindLength(view, at);
      if (isReplicatedKind(kindOf(kindLength))) this.#hashes[count++] = directory.keyHashOfRecordAt(run, at);
      at += paddedRecordBytes(lengthOf(kindLength));
    }
    directory.index.prefetchKeys(this.#hashes, count, false);
    return count;
  }

  /**
   * Appends a peer's record to the log with a local LSN and checksum salt. Returns its offset in the active segment.
   */
  #appendRecord(run: RecordRun, at: number): number {
    const { bytes, view } = run;
    const log = this.#log;
    const size = paddedRecordBytes(lengthOf(recordKindLength(view, at)));
    const offset = log.reserveRecordSpace(size, run.end - at);
    const segment = log.active;
    const own = segment.view;
    copyBytes(segment.bytes, own, offset, bytes, view, at, size);
    const lsnLow = (log.lastLsn + 1) >>> 0;
    const theirs = recordSalt(run.generation, run.offset + at - run.start, recordLsnLow(view, at));
    own.setUint32(offset, lsnLow, true);
    const checksum = view.getInt32(at + 4, true) + recordSalt(segment.generation, offset, lsnLow) - theirs;
    own.setInt32(offset + 4, checksum | 0, true);
    log.advancePastRecord(size);
    return offset;
  }
}

function damagedRecordsError(offset: number, why: string): StorageError {
  return new StorageError(
    'bad-run',
    segmentPath(0),
    offset,
    `A run of records from a peer is damaged at byte ${offset}: ${why}.`,
  );
}
