import {
  APPLIED_OPERATION_BYTES,
  compareStamps,
  SerialContent,
  type SerialState,
  viewOf,
  type WireFloor,
} from '@memdb/protocol';
import { fillSerialHead, highestRemembered, NO_BASE, SerialHead } from '@memdb/protocol/internal';
import {
  isEntryKind,
  isPaxosRecordKind,
  kindOf,
  RecordKind,
  recordCounter,
  recordKindLength,
  recordNode,
} from './record.js';
import { deletedOrExpiredAtMs, NEVER_EXPIRES, readSerialHead } from './serial-record.js';

/**
 * A purge watermark (docs/design/replication.md#purging-deletions) covers a key that is deleted, or expired by the
 * watermark's cutoff, if the stamp is at or below it. For a serial key, the ballot and the operation ids count too.
 */

const SCRATCH_PAXOS_HEADER = new SerialHead();

/** Every replica has held each counter entry that had a stamp below this counter. So one that it lacks has been purged. */
export function entryBoundOf({ counter, serial }: WireFloor): number {
  return serial?.coversCounters === true ? Math.min(counter, serial.counter) : 0;
}

/**
 * Whether the record at `view[offset]` is a deletion or an expired value covered by the purge watermark (the bound up
 * to which tombstones are erased). If so, any replica may treat the key as absent. A covered removal still counts while its entry lives.
 */
export function isRecordPurgedBy(watermark: WireFloor, view: DataView, offset: number): boolean {
  const kind = kindOf(recordKindLength(view, offset));
  if (kind > RecordKind.serial && watermark.serial?.coversCounters !== true) return false;
  if (isEntryKind(kind) && recordCounter(view, offset) >= entryBoundOf(watermark)) return false;
  if (isPaxosRecordKind(kind)) {
    return (
      watermark.serial !== undefined &&
      isPaxosHeaderPurgedBy(watermark, SCRATCH_PAXOS_HEADER, view, readSerialHead(SCRATCH_PAXOS_HEADER, view, offset))
    );
  }
  if (compareStamps(recordCounter(view, offset), recordNode(view, offset), watermark.counter, watermark.node) > 0)
    return false;
  const goneMs = deletedOrExpiredAtMs(kind, view, offset);
  return goneMs !== NEVER_EXPIRES && goneMs <= watermark.cutoffMs;
}

/**
 * Whether the record at `view[offset]` can be erased: the purge watermark (the bound up to which tombstones are erased)
 * covers both its deleted or expired content and any Paxos promise in it.
 */
export function isRecordErasableBy(watermark: WireFloor, view: DataView, offset: number): boolean {
  if (!isRecordPurgedBy(watermark, view, offset)) return false;
  const isSerial = isPaxosRecordKind(kindOf(recordKindLength(view, offset)));
  return !isSerial || SCRATCH_PAXOS_HEADER.promisedCounter < (watermark.serial?.counter ?? 0);
}

/**
 * Whether a key's accepted Paxos state is a deletion or an expired value covered by the purge watermark (the bound up
 * to which tombstones are erased).
 */
export function isStatePurgedBy(watermark: WireFloor, state: SerialState): boolean {
  if (watermark.serial === undefined || state.accepted.counter === 0) return false;
  return isPaxosHeaderPurgedBy(watermark, fillSerialHead(SCRATCH_PAXOS_HEADER, state), viewOf(state.operations), 0);
}

function isPaxosHeaderPurgedBy({ serial, cutoffMs }: WireFloor, head: SerialHead, view: DataView, at: number): boolean {
  if (serial === undefined || head.nextCounter > serial.counter) return false;
  if (head.content === SerialContent.value && (head.expiresAtMs === 0 || head.expiresAtMs > cutoffMs)) return false;
  return highestKnownOperationSequence(head, view, at) <= serial.forgotten;
}

/**
 * The highest sequence number of any operation id that a key's Paxos state lists for deduplication, or has marked as
 * dropped; 0 if there is none. The list is stored at `view[at]`. The non-Paxos write on which a key's first proposal
 * builds counts too, since it may still be retried through Paxos.
 */
export function highestKnownOperationSequence(head: SerialHead, view: DataView, at: number): number {
  const hasBase = head.baseContent !== NO_BASE && head.baseContent !== SerialContent.never;
  const count = Math.min(head.operations, Math.floor((view.byteLength - at) / APPLIED_OPERATION_BYTES));
  const remembered = highestRemembered(view, at, count);
  return Math.max(head.forgotten, head.forgottenRetries, hasBase ? head.baseCounter : 0, remembered);
}
