import { SERIAL_FIXED_BYTES, SerialContent, serialContent, serialExpiresAtMs } from '@memdb/protocol';
import { NO_BASE, SerialHead } from '@memdb/protocol/internal';
import {
  isPaxosRecordKind,
  kindOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordExpiresAtMs,
  recordKeyLength,
  recordKindLength,
  recordNode,
} from './record.js';

/**
 * Offset of the Paxos state within the record at `offset`. Clamped to `view`, since the key's length may be corrupted.
 */
export function serialStateOffset(view: DataView, offset: number): number {
  return Math.min(offset + RECORD_HEADER_BYTES + recordKeyLength(view, offset), view.byteLength - SERIAL_FIXED_BYTES);
}

/**
 * Decodes the Paxos state of the record at `offset` into `head`, and returns the offset of the record's list of
 * operation ids. Hot path.
 */
export function readSerialHead(head: SerialHead, view: DataView, offset: number): number {
  return head.read(view, serialStateOffset(view, offset), recordCounter(view, offset), recordNode(view, offset));
}

const SCRATCH_HEAD = new SerialHead();

/** Decodes the Paxos state of the record at `offset` into a shared object, which the next call overwrites. Hot path. */
export function readSharedSerialHead(view: DataView, offset: number): SerialHead {
  readSerialHead(SCRATCH_HEAD, view, offset);
  return SCRATCH_HEAD;
}

/**
 * Whether a Paxos state is "firm": it holds an accepted proposal other than a key's first one made without Prepare. Hot
 * path.
 */
export function isFirm(head: SerialHead): boolean {
  return head.acceptedCounter !== 0 && head.baseContent === NO_BASE;
}

/** Whether the record at `offset` (plain or serial) holds a value, expired or not. */
export function recordHasValue(view: DataView, offset: number): boolean {
  const kind = kindOf(recordKindLength(view, offset));
  if (!isPaxosRecordKind(kind)) return kind === RecordKind.value;
  return serialContent(view, serialStateOffset(view, offset)) === SerialContent.value;
}

/** When the value of a plain or serial record expires, in Unix milliseconds; 0 for never. */
export function valueExpiresAtMs(view: DataView, offset: number): number {
  if (!isPaxosRecordKind(kindOf(recordKindLength(view, offset)))) return recordExpiresAtMs(view, offset);
  return serialExpiresAtMs(view, serialStateOffset(view, offset));
}

/** Sentinel result of `absentFromMs` for a record that is neither a deletion nor expiring, and so is never purged. */
export const NEVER_ABSENT = -1;

/** The time from which a record's key has no value: 0 for a deletion, else its expiry, or `NEVER_ABSENT`. Hot path. */
export function absentFromMs(kind: number, view: DataView, offset: number): number {
  if (kind === RecordKind.value) return recordExpiresAtMs(view, offset) || NEVER_ABSENT;
  if (kind === RecordKind.tombstone) return 0;
  if (kind !== RecordKind.serial) return NEVER_ABSENT;
  const body = serialStateOffset(view, offset);
  return serialContent(view, body) === SerialContent.value ? serialExpiresAtMs(view, body) || NEVER_ABSENT : 0;
}
