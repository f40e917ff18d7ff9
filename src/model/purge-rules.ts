import {
  APPLIED_OPERATION_BYTES,
  compareStamps,
  SerialContent,
  type SerialState,
  viewOf,
  type WireFloor,
} from '@memdb/protocol';
import { fillSerialHead, highestRemembered, NO_BASE, SerialHead } from '@memdb/protocol/internal';
import { kindOf, RecordKind, recordCounter, recordKindLength, recordNode } from './record.js';
import { absentFromMs, NEVER_ABSENT, readHead } from './serial-record.js';

/**
 * A purge watermark (docs/design/replication.md#purging-deletions) covers a key that is deleted, or expired by the
 * watermark's cutoff, if the stamp is at or below it. For a serial key, the ballot and the operation ids count too.
 */

const HEAD = new SerialHead();

/** Whether the watermark covers the version or state at `view[offset]`. Any replica may treat it as absent then. */
export function isRecordPurgedBy(watermark: WireFloor, view: DataView, offset: number): boolean {
  const kind = kindOf(recordKindLength(view, offset));
  if (kind === RecordKind.serial) {
    return watermark.serial !== undefined && isHeadPurgedBy(watermark, HEAD, view, readHead(HEAD, view, offset));
  }
  if (compareStamps(recordCounter(view, offset), recordNode(view, offset), watermark.counter, watermark.node) > 0)
    return false;
  const goneMs = absentFromMs(kind, view, offset);
  return goneMs !== NEVER_ABSENT && goneMs <= watermark.cutoffMs;
}

/** As `isRecordPurgedBy`, and the watermark also covers the record's promise, so the record can be erased. */
export function isRecordErasableBy(watermark: WireFloor, view: DataView, offset: number): boolean {
  if (!isRecordPurgedBy(watermark, view, offset)) return false;
  const isSerial = kindOf(recordKindLength(view, offset)) === RecordKind.serial;
  return !isSerial || HEAD.promisedCounter < (watermark.serial?.counter ?? 0);
}

/** `isRecordPurgedBy` for the accepted state of a key. */
export function isStatePurgedBy(watermark: WireFloor, state: SerialState): boolean {
  if (watermark.serial === undefined || state.accepted.counter === 0) return false;
  return isHeadPurgedBy(watermark, fillSerialHead(HEAD, state), viewOf(state.operations), 0);
}

function isHeadPurgedBy({ serial, cutoffMs }: WireFloor, head: SerialHead, view: DataView, at: number): boolean {
  if (serial === undefined || head.nextCounter > serial.counter) return false;
  if (head.content === SerialContent.value && (head.expiresAtMs === 0 || head.expiresAtMs > cutoffMs)) return false;
  return highestKnownSequence(head, view, at) <= serial.forgotten;
}

/**
 * The highest sequence among the operations whose retry a state would recognize, or refuse as forgotten; 0 if there are
 * none. Its operations are stored at `view[at]`. The base of an opening counts, since that plain write may still be
 * retried as a serial one.
 */
export function highestKnownSequence(head: SerialHead, view: DataView, at: number): number {
  const hasBase = head.baseContent !== NO_BASE && head.baseContent !== SerialContent.never;
  const count = Math.min(head.operations, Math.floor((view.byteLength - at) / APPLIED_OPERATION_BYTES));
  const remembered = highestRemembered(view, at, count);
  return Math.max(head.forgotten, head.forgottenRetries, hasBase ? head.baseCounter : 0, remembered);
}
