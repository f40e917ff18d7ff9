import { readCounter, writeCounter } from './frame.js';

/**
 * Bodies of the frames between nodes (PROTOCOL.md, "Between nodes"). Offsets are from the start of the body.
 *
 * streamRun   0 u32 stream id · 4 u32 segment generation · 8 u32 segment offset · 12 u32 options
 *             16 u64 LSN of the last record · 24 log records, verbatim
 * streamAck   0 u32 stream id · 4 u32 number of refusals · 8 u64 acknowledged LSN · 16 refusals of 20 bytes:
 *             u64 LSN, then the stamp that supersedes it, whose last u16 is 1 where the key is serial
 * readVersion 0 u8 1 if the requester holds a tombstone · 1 u8 0 · 2 u16 key bytes · 4 the requester's stamp · 16 key
 *   reply     0 u8 kind (same, value, tombstone, never written) · 1 u8 options · 2 u16 0 · 4 stamp
 *             16 with option 1 u64 expiry, value
 * compareVersions the bodies of several readVersion, one after the other
 *   reply     for each of them u8 1 if the replica holds the same
 * repair      0 u8 record kind · 1 u8 options · 2 u16 key bytes · 4 stamp · 16 key, with option 1 u64 expiry, value
 *   reply     empty
 * memoryPressure 0 u16 node number · 2 u16 0 · 4 u32 keys over the sender's limits; no reply
 */
export const STREAM_RUN_HEADER_BYTES = 24;
export const STREAM_ACK_HEADER_BYTES = 16;
/** Size of one entry of a `streamAck` that names a replicated record which the replica rejected. */
export const STREAM_REFUSAL_BYTES = 20;
/** Size of the fixed fields of a `readVersion` request or reply, and of a `repair` request. */
export const VERSION_HEADER_BYTES = 16;

/** Flag of a rejected record in a `streamAck`: the key is managed by Paxos there, so ordinary writes are refused. */
export const REFUSED_SERIAL = 1;
/** Likewise: the receiver cannot tell whether it held this version before. */
export const REFUSED_UNSURE = 2;
/**
 * Frame flag of the reply to a `readVersion` or `repair`: the replica does not count among those that hold the version. It is
 * `Flag.absent`, which these replies do not have otherwise.
 */
export const VERSION_UNCONFIRMED = 4;

/**
 * Flag of a `streamRun` (a batch of replicated log records): it is a catch-up, so the receiver may have some already.
 */
export const RUN_CATCH_UP = 1;

/** Flag of a `readVersion` request: the requester's own version of the key is a tombstone. */
export const HELD_TOMBSTONE = 1;
/**
 * Flag of a `readVersion` request: the requester has accepted a Paxos proposal for the key, other
 * than a first one that skipped Prepare. The request's stamp field then holds the accepted ballot.
 */
export const HELD_SERIAL = 2;
/** Only in `compareVersions`: the requester has no version of the key. The stamp is its purge watermark. */
export const HELD_NOTHING = 3;

/** Option of a readVersion reply or a repair: an expiry (u64 Unix milliseconds) precedes the value. */
export const VERSION_EXPIRES = 1;

/** The kind of the replica's version in a readVersion reply. `same`: it equals the requester's. */
export const VersionKind = { same: 0, value: 1, tombstone: 2, never: 3 } as const;

/** The header of a `streamRun` message, which replicates a batch of consecutive log records. */
export interface StreamRunHeader {
  readonly streamId: number;
  /** Generation of the segment of the sender's log that holds these records, at `segmentOffset`. */
  readonly segmentGeneration: number;
  readonly segmentOffset: number;
  readonly options: number;
  readonly lastLsn: number;
}

export function writeStreamRunHeader(view: DataView, offset: number, header: StreamRunHeader): void {
  view.setUint32(offset, header.streamId, true);
  view.setUint32(offset + 4, header.segmentGeneration, true);
  view.setUint32(offset + 8, header.segmentOffset, true);
  view.setUint32(offset + 12, header.options, true);
  writeCounter(view, offset + 16, header.lastLsn);
}

/** Reads the replication stream's id from the body of a `streamRun` (a batch of log records). */
export function runStreamId(view: DataView, body: number): number {
  return view.getUint32(body, true);
}
/** Reads from a `streamRun` body the generation of the sender's log segment that holds the records. */
export function runSegmentGeneration(view: DataView, body: number): number {
  return view.getUint32(body + 4, true);
}
/** Reads from a `streamRun` body the offset of the records in the sender's log segment. */
export function runSegmentOffset(view: DataView, body: number): number {
  return view.getUint32(body + 8, true);
}
/** Reads the option bits, such as `RUN_CATCH_UP`, from the body of a `streamRun` (a batch of log records). */
export function runOptions(view: DataView, body: number): number {
  return view.getUint32(body + 12, true);
}
/** Reads the LSN of the last record from the body of a `streamRun` (a batch of log records). */
export function runLastLsn(view: DataView, body: number): number {
  return readCounter(view, body + 16);
}

export function writeStreamAckHeader(
  view: DataView,
  offset: number,
  streamId: number,
  refusals: number,
  acknowledgedLsn: number,
): void {
  view.setUint32(offset, streamId, true);
  view.setUint32(offset + 4, refusals, true);
  writeCounter(view, offset + 8, acknowledgedLsn);
}
/** Size of the body of a `memoryPressure` message, with which a node reports that it is over its limits. */
export const PRESSURE_BYTES = 8;

/** Writes a `memoryPressure` body: the sender's node number, and how many keys it holds beyond its limits. */
export function writePressure(view: DataView, offset: number, node: number, keys: number): void {
  view.setUint32(offset, node, true);
  view.setUint32(offset + 4, Math.min(keys, 0xffffffff), true);
}
/** Reads the sender's node number from the body of a `memoryPressure` message. */
export function pressureNode(view: DataView, body: number): number {
  return view.getUint16(body, true);
}
/** Reads from a `memoryPressure` body how many keys the sender holds beyond its limits. */
export function pressureKeys(view: DataView, body: number): number {
  return view.getUint32(body + 4, true);
}

export function ackStreamId(view: DataView, body: number): number {
  return view.getUint32(body, true);
}
/** Reads from a `streamAck` body how many replicated records the replica rejected. */
export function ackRefusals(view: DataView, body: number): number {
  return view.getUint32(body + 4, true);
}
export function ackLsn(view: DataView, body: number): number {
  return readCounter(view, body + 8);
}
