import { NO_BALLOT, SerialContent, viewOf } from '@memdb/protocol';
import { isFirmState, outranks, type VersionIdentity } from '../../model/acceptor-rules.js';
import type { DescribedRecord } from '../../storage/recovery/log-inspect.js';
import type { LogPurges } from './log-purges.js';

/** A plain version or serial state. An opening (first proposal, without Prepare) keeps only the stamp of its base. */
export interface BackupVersion extends VersionIdentity {
  /** Number of the file, and the offset in it. */
  readonly file: number;
  readonly offset: number;
  /** The record is a serial state, even if only a promise. */
  readonly isSerial: boolean;
  /** Its node may have purged serial keys before it logged this record. */
  readonly followsPurge: boolean;
  /** This accepted state is below the purge watermark, so every replica has stored it or a later one. */
  readonly isBelowWatermark: boolean;
}

export function versionOf(record: DescribedRecord, file: number, purges: LogPurges): BackupVersion {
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
    isBelowWatermark: accepted.counter !== 0 && Math.max(accepted.counter, counter) < purges.watermarkOf(key),
  };
}

/**
 * Whether a record replaces an earlier one of its key in the same log, as in a node's recovery. Once serial keys are
 * purged, only log order distinguishes a plain version that followed a serial state from one that lost to it.
 */
export function replacesInLog(later: BackupVersion, earlier: BackupVersion): boolean {
  return (later.followsPurge && (later.isSerial || earlier.isSerial)) || outranks(later, earlier);
}

/**
 * Whether a key's last version in one log beats that in another, ranked as a Paxos round would. Exception: a firm
 * (not opening) state below the purge watermark was on all replicas. A log that ends with a later plain version or
 * opening has therefore purged that state, and wins.
 */
export function winsAmongLogs(one: BackupVersion, other: BackupVersion): boolean {
  if (isPurgedBefore(one, other)) return false;
  return isPurgedBefore(other, one) || outranks(one, other);
}

function isPurgedBefore(state: BackupVersion, next: BackupVersion): boolean {
  if (!state.isBelowWatermark || !isFirmState(state) || isFirmState(next) || !next.followsPurge) return false;
  return next.stamp.counter > Math.max(state.accepted.counter, state.stamp.counter);
}

/** 0 f64 ballot counter · 8 f64 stamp counter · 16, 18 u16 their nodes · 20 u32 file · 24 u32 offset · 28 u16 flags */
export const VERSION_BYTES = 30;

/** Bits of the flags. The lowest two are the content, and the next two that of the base. */
const CONTENT = 3;
const BASE_SHIFT = 2;
const PRESENT = 0x10;
const OPENING = 0x20;
const SERIAL = 0x40;
const FOLLOWS_PURGE = 0x80;
const BELOW_WATERMARK = 0x100;

/** A growing array of versions, packed into bytes. */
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
      content: flags & CONTENT,
      base: (flags & OPENING) === 0 ? undefined : { stamp, content: (flags >> BASE_SHIFT) & CONTENT },
      file: view.getUint32(at + 20),
      offset: view.getUint32(at + 24),
      isSerial: (flags & SERIAL) !== 0,
      followsPurge: (flags & FOLLOWS_PURGE) !== 0,
      isBelowWatermark: (flags & BELOW_WATERMARK) !== 0,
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
    const opening = base === undefined ? 0 : OPENING | (base.content << BASE_SHIFT);
    const facts =
      (isSerial ? SERIAL : 0) | (followsPurge ? FOLLOWS_PURGE : 0) | (isBelowWatermark ? BELOW_WATERMARK : 0);
    view.setUint16(at + 28, PRESENT | content | opening | facts);
  }
}
