import {
  CollectionType,
  SERIAL_FIXED_BYTES,
  SerialContent,
  serialContent,
  serialExpiresAtMs,
  serialValueOffset,
} from '@memdb/protocol';
import { NO_BASE, SerialHead, serialHasRoot, serialIsPlainValue } from '@memdb/protocol/internal';
import { contentsOffset, readSummary } from './page.js';
import {
  isPaxosRecordKind,
  kindOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordEnd,
  recordExpiresAtMs,
  recordKeyLength,
  recordKindLength,
  recordNode,
} from './record.js';

/**
 * Offset of the Paxos state within the record at `offset`. Clamped to the record, since the key's length may be corrupted.
 */
export function serialStateOffset(view: DataView, offset: number): number {
  return Math.min(
    offset + RECORD_HEADER_BYTES + recordKeyLength(view, offset),
    recordEnd(view, offset) - SERIAL_FIXED_BYTES,
  );
}

/**
 * Decodes the Paxos state of the record at `offset` into `head`, and returns the offset of the record's list of
 * operation ids. Hot path.
 */
export function readSerialHead(head: SerialHead, view: DataView, offset: number): number {
  return head.read(
    view,
    serialStateOffset(view, offset),
    recordCounter(view, offset),
    recordNode(view, offset),
    recordEnd(view, offset),
  );
}

const SCRATCH_PAXOS_HEADER = new SerialHead();

/** Decodes the Paxos state of the record at `offset` into a shared object, which the next call overwrites. Hot path. */
export function readPaxosHeaderIntoScratch(view: DataView, offset: number): SerialHead {
  readSerialHead(SCRATCH_PAXOS_HEADER, view, offset);
  return SCRATCH_PAXOS_HEADER;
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

/** Whether a record of this kind has a value that only plain writes have made, even if its key is serial. Hot path. */
export function hasPlainValue(kind: number, view: DataView, offset: number): boolean {
  return kind === RecordKind.serial
    ? serialIsPlainValue(view, serialStateOffset(view, offset))
    : kind === RecordKind.value;
}

/** When the value of a plain or serial record expires, in Unix milliseconds; 0 for never. */
export function valueExpiresAtMs(view: DataView, offset: number): number {
  if (!isPaxosRecordKind(kindOf(recordKindLength(view, offset)))) return recordExpiresAtMs(view, offset);
  return serialExpiresAtMs(view, serialStateOffset(view, offset), recordEnd(view, offset));
}

/**
 * Sentinel result of `deletedOrExpiredAtMs` for a record that is neither a deletion nor expiring, and so is never
 * purged.
 */
export const NEVER_EXPIRES = -1;

/** The time from which a record's key has no value: 0 for a deletion, else its expiry, or `NEVER_EXPIRES`. Hot path. */
export function deletedOrExpiredAtMs(kind: number, view: DataView, offset: number): number {
  if (kind === RecordKind.value || kind === RecordKind.counterEntry)
    return recordExpiresAtMs(view, offset) || NEVER_EXPIRES;
  if (kind === RecordKind.tombstone || kind === RecordKind.counterRemoval) return 0;
  if (!isPaxosRecordKind(kind)) return NEVER_EXPIRES;
  const body = serialStateOffset(view, offset);
  return serialContent(view, body) === SerialContent.value
    ? serialExpiresAtMs(view, body, recordEnd(view, offset)) || NEVER_EXPIRES
    : 0;
}

/** Result of `expiryOfString` for a record without one. */
export const NO_STRING = -1;

/** The expiry of the string in a record of this kind, 0 for none, or `NO_STRING`. Hot path. */
export function expiryOfString(kind: number, view: DataView, offset: number): number {
  if (kind === RecordKind.value) return recordExpiresAtMs(view, offset);
  if (kind !== RecordKind.serial) return NO_STRING;
  const body = serialStateOffset(view, offset);
  const isString = serialContent(view, body) === SerialContent.value && !serialHasRoot(view, body);
  return isString ? serialExpiresAtMs(view, body, recordEnd(view, offset)) : NO_STRING;
}

/** Offset of the collection's tree root within the log record at `offset`; 0 if the record holds none. Hot path. */
export function collectionRootOffset(view: DataView, offset: number): number {
  if (kindOf(recordKindLength(view, offset)) !== RecordKind.serial) return 0;
  const body = serialStateOffset(view, offset);
  return serialHasRoot(view, body) ? body + serialValueOffset(view, body) : 0;
}

/** The bytes of the elements of the collection in the verified record at `offset`; 0 if it has none. */
export function collectionBytes(view: DataView, offset: number): number {
  const root = collectionRootOffset(view, offset);
  return root === 0 ? 0 : readSummary(view, contentsOffset(view, root)).bytes;
}

/** Whether the Paxos state in the record at `offset` has a space as its value. Hot path. */
export function holdsSpace(view: DataView, offset: number): boolean {
  const root = collectionRootOffset(view, offset);
  return root !== 0 && view.getUint8(contentsOffset(view, root)) === CollectionType.space;
}
