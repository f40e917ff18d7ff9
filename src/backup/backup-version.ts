import { NO_BALLOT, SerialContent, viewOf } from '@memdb/protocol';
import { isFirmState, outranks, type VersionIdentity } from '../model/acceptor-rules.js';
import type { DescribedRecord } from '../storage/recovery/log-inspect.js';
import type { LogPurges } from './log-purges.js';

/**
 * One log record of a key in a backup: a plain version or a Paxos state, with the fields needed to find the key's
 * newest record. A first proposal made without Prepare keeps the stamp of the plain version that it is based on.
 */
export interface BackupVersion extends VersionIdentity {
  /** Index of the segment file that holds the record; `offset` is the record's position in that file. */
  readonly file: number;
  readonly offset: number;
  /** True if the record is a Paxos state of a serial key, even if it holds only a promise. */
  readonly isSerial: boolean;
  /** True if the node may have purged (erased) deleted serial keys before it logged this record. */
  readonly followsPurge: boolean;
  /**
   * True if the record is an accepted Paxos state below the purge watermark (up to which tombstones are erased), so
   * every replica has stored this state or a later one.
   */
  readonly isBelowWatermark: boolean;
}

export function backupVersionOfRecord(record: DescribedRecord, file: number, purges: LogPurges): BackupVersion {
  const { key, kind, counter, node, serial, offset, lsn } = record;
  const accepted = serial === undefined ? NO_BALLOT : { ...serial.accepted, generation: 0 };
  return {
    accepted,
    stamp: serial?.base?.stamp ?? { counter, node },
    content: (serial?.hasValue ?? kind === 'value') ? SerialContent.value : SerialContent.tombstone,
    base: serial?.base,
    file,
    offset,
    isSerial: serial !== undefined,
    followsPurge: lsn > purges.fromLsn,
    isBelowWatermark: accepted.counter !== 0 && Math.max(accepted.counter, counter) < purges.purgeWatermarkOf(key),
  };
}

/**
 * Whether the record `later` replaces the record `earlier` of the same key in the same log, by the rules of a node's
 * recovery. Normally the higher-ranked record wins. But once serial (Paxos) keys may have been purged, ranks cannot
 * show whether a plain write came after a purged Paxos state, so log order decides.
 */
export function replacesVersionInSameLog(later: BackupVersion, earlier: BackupVersion): boolean {
  return (later.followsPurge && (later.isSerial || earlier.isSerial)) || outranks(later, earlier);
}

/**
 * Whether a key's last record in one node's log beats its last record in another log, ranked as a Paxos round would.
 * Exception: a state that was accepted after a Prepare and lies below the purge watermark was stored on all replicas.
 * If a log ends with a later record written without Prepare, its node has purged that state, so the later record wins.
 */
export function beatsVersionInOtherLog(one: BackupVersion, other: BackupVersion): boolean {
  if (wasStatePurgedBeforeVersion(one, other)) return false;
  return wasStatePurgedBeforeVersion(other, one) || outranks(one, other);
}

function wasStatePurgedBeforeVersion(state: BackupVersion, next: BackupVersion): boolean {
  if (!state.isBelowWatermark || !isFirmState(state) || isFirmState(next) || !next.followsPurge) return false;
  return next.stamp.counter > Math.max(state.accepted.counter, state.stamp.counter);
}

/**
 * Size of one packed `BackupVersion`. Layout by byte offset: 0 ballot counter (f64), 8 stamp counter (f64), 16 ballot
 * node (u16), 18 stamp node (u16), 20 file (u32), 24 offset (u32), 28 flags (u16).
 */
export const VERSION_BYTES = 30;

/** In the flags of a packed version, bits 0-1 hold its `SerialContent`, and bits 2-3 that of its base version. */
const CONTENT_MASK = 3;
const BASE_CONTENT_SHIFT = 2;
const FLAG_PRESENT = 0x10;
const FLAG_PROPOSED_WITHOUT_PREPARE = 0x20;
const FLAG_SERIAL = 0x40;
const FLAG_FOLLOWS_PURGE = 0x80;
const FLAG_BELOW_PURGE_WATERMARK = 0x100;

/** A growable array of `BackupVersion`s, packed into bytes to save memory. */
export class VersionList {
  #bytes: Uint8Array = new Uint8Array(0);
  #view: DataView = viewOf(this.#bytes);

  has(index: number): boolean {
    const at = index * VERSION_BYTES;
    return at < this.#bytes.length && this.#view.getUint16(at + 28) !== 0;
  }

  at(index: number): BackupVersion {
    const [view, at] = [this.#view, index * VERSION_BYTES];
    const flags = view.getUint16(at + 28);
    const stamp = { counter: view.getFloat64(at + 8), node: view.getUint16(at + 18) };
    return {
      accepted: { counter: view.getFloat64(at), node: view.getUint16(at + 16), generation: 0 },
      stamp,
      content: flags & CONTENT_MASK,
      base:
        (flags & FLAG_PROPOSED_WITHOUT_PREPARE) === 0
          ? undefined
          : { stamp, content: (flags >> BASE_CONTENT_SHIFT) & CONTENT_MASK },
      file: view.getUint32(at + 20),
      offset: view.getUint32(at + 24),
      isSerial: (flags & FLAG_SERIAL) !== 0,
      followsPurge: (flags & FLAG_FOLLOWS_PURGE) !== 0,
      isBelowWatermark: (flags & FLAG_BELOW_PURGE_WATERMARK) !== 0,
    };
  }

  set(index: number, version: BackupVersion): void {
    const at = index * VERSION_BYTES;
    if (at >= this.#bytes.length) {
      const bytes = new Uint8Array(2 * (at + VERSION_BYTES));
      bytes.set(this.#bytes);
      this.#bytes = bytes;
      this.#view = viewOf(bytes);
    }
    const view = this.#view;
    const { accepted, stamp, content, base, file, offset, isSerial, followsPurge, isBelowWatermark } = version;
    view.setFloat64(at, accepted.counter);
    view.setFloat64(at + 8, stamp.counter);
    view.setUint16(at + 16, accepted.node);
    view.setUint16(at + 18, stamp.node);
    view.setUint32(at + 20, file);
    view.setUint32(at + 24, offset);
    const opening = base === undefined ? 0 : FLAG_PROPOSED_WITHOUT_PREPARE | (base.content << BASE_CONTENT_SHIFT);
    const facts =
      (isSerial ? FLAG_SERIAL : 0) |
      (followsPurge ? FLAG_FOLLOWS_PURGE : 0) |
      (isBelowWatermark ? FLAG_BELOW_PURGE_WATERMARK : 0);
    view.setUint16(at + 28, FLAG_PRESENT | content | opening | facts);
  }
}
