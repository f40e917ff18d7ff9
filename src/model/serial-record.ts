import {
  compareBallots,
  compareStamps,
  SERIAL_FIXED_BYTES,
  SerialContent,
  serialContent,
  serialExpiresAtMs,
  serialIsVote,
  serialPromised,
  serialStamp,
} from '@memdb/protocol';
import {
  isConsensus,
  kindOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordExpiresAtMs,
  recordKeyLength,
  recordKindLength,
  recordNode,
} from './record.js';

/** Offset of the state in the serial record at `offset`. Clamped to `view`, since the key's length may be damaged. */
export function serialBodyAt(view: DataView, offset: number): number {
  return Math.min(offset + RECORD_HEADER_BYTES + recordKeyLength(view, offset), view.byteLength - SERIAL_FIXED_BYTES);
}

/** Whether the record at `offset` gives its key a value, expired or not, be the key plain or serial. */
export function recordHasValue(view: DataView, offset: number): boolean {
  const kind = kindOf(recordKindLength(view, offset));
  if (!isConsensus(kind)) return kind === RecordKind.value;
  return serialContent(view, serialBodyAt(view, offset)) === SerialContent.value;
}

/** When the value of a plain or serial record expires, in Unix milliseconds; 0 for never. */
export function valueExpiresAtMs(view: DataView, offset: number): number {
  if (!isConsensus(kindOf(recordKindLength(view, offset)))) return recordExpiresAtMs(view, offset);
  return serialExpiresAtMs(view, serialBodyAt(view, offset));
}

/**
 * Orders two states of one acceptor for one key: above 0 if the first is the later. Accepted ballot, promise and vote
 * are compared in this order, in which they only ever rise.
 */
export function compareSerialRecords(view: DataView, offset: number, other: DataView, otherOffset: number): number {
  const counter = recordCounter(view, offset);
  const node = recordNode(view, offset);
  const otherCounter = recordCounter(other, otherOffset);
  const otherNode = recordNode(other, otherOffset);
  const accepted = counter - otherCounter || node - otherNode;
  if (accepted !== 0) return accepted;
  const body = serialBodyAt(view, offset);
  const otherBody = serialBodyAt(other, otherOffset);
  const promised = compareBallots(
    serialPromised(view, body, counter, node),
    serialPromised(other, otherBody, otherCounter, otherNode),
  );
  const vote = promised || Number(serialIsVote(view, body)) - Number(serialIsVote(other, otherBody));
  if (vote !== 0 || counter !== 0) return vote;
  // Under a mere promise, a transfer to a joining owner may still replace the plain version.
  const stamp = serialStamp(view, body, 0, 0);
  const otherStamp = serialStamp(other, otherBody, 0, 0);
  const order = compareStamps(stamp.counter, stamp.node, otherStamp.counter, otherStamp.node);
  return order || serialContent(view, body) - serialContent(other, otherBody);
}
