/**
 * Frame writers for tests, with every header field as an argument, and decoders for frames that only clients write. The
 * product reuses one header instead.
 */
import {
  BATCH_ITEMS_MAX,
  type BatchItem,
  BodyReader,
  Consistency,
  encodeErrorBody,
  Flag,
  FRAME_HEADER_BYTES,
  type FrameHeader,
  Opcode,
  OutgoingBuffer,
  ProtocolError,
  REPLY_VALUE_OFFSET,
  RequestOption,
  readCounter,
  STAMP_BYTES,
  TTL_BYTES,
  type WireBytes,
  type WireStamp,
  writeFrameHeader,
  writeGetManyRequest as writeGetMany,
  writeKeyRequest as writeKey,
  writeSetRequest as writeSet,
  writeSetManyRequest as writeSetMany,
  writeStamp,
  writeFrame as writeWholeFrame,
} from '@memdb/protocol';

function encoded(key: WireBytes): { bytes: Uint8Array; view: DataView; length: number } {
  const out = new OutgoingBuffer();
  if (typeof key === 'string') out.appendText(key);
  else out.append(key);
  return { bytes: out.bytes, view: out.view, length: out.end };
}

export function writeFrame(
  out: OutgoingBuffer,
  opcode: number,
  flags: number,
  correlation: number,
  deadlineMs: number,
  counter: number,
  epoch: number,
  body?: Uint8Array,
): void {
  writeWholeFrame(out, { opcode, flags, correlation, deadlineMs, counter, epoch }, body);
}

export function writeKeyRequest(
  out: OutgoingBuffer,
  opcode: number,
  correlation: number,
  deadlineMs: number,
  counter: number,
  epoch: number,
  consistency: number,
  key: WireBytes,
  flags = 0,
): void {
  writeKey(out, { opcode, flags, correlation, deadlineMs, counter, epoch }, consistency, encoded(key));
}

export function writeSetRequest(
  out: OutgoingBuffer,
  correlation: number,
  deadlineMs: number,
  counter: number,
  epoch: number,
  consistency: number,
  key: WireBytes,
  value: WireBytes,
  flags = 0,
  ttlMs = 0,
  expiresAtMs = 0,
): void {
  const header: FrameHeader = { opcode: Opcode.set, flags, correlation, deadlineMs, counter, epoch };
  writeSet(out, header, consistency, encoded(key), value, ttlMs, expiresAtMs);
}

export function writeGetManyRequest(
  out: OutgoingBuffer,
  correlation: number,
  deadlineMs: number,
  counter: number,
  epoch: number,
  consistency: number,
  keys: readonly WireBytes[],
  flags = 0,
): void {
  writeGetMany(out, { opcode: Opcode.getMany, flags, correlation, deadlineMs, counter, epoch }, consistency, keys);
}

export function writeSetManyRequest(
  out: OutgoingBuffer,
  correlation: number,
  deadlineMs: number,
  counter: number,
  epoch: number,
  consistency: number,
  entries: readonly (readonly [key: WireBytes, value: WireBytes])[],
  flags = 0,
  ttlMs = 0,
): void {
  const header: FrameHeader = { opcode: Opcode.setMany, flags, correlation, deadlineMs, counter, epoch };
  writeSetMany(out, header, consistency, entries, ttlMs);
}

/** A key in the frame that was decoded. */
export interface BatchKey {
  readonly keyStart: number;
  readonly keyLength: number;
}
/** A key and its value in the frame that was decoded. */
export interface BatchEntry extends BatchKey {
  readonly valueStart: number;
  readonly valueLength: number;
}

/** Reads the getMany `[frame, end)`. Throws ProtocolError. Keys may be empty or over-long: the node refuses those. */
export function decodeGetManyRequest(
  bytes: Uint8Array,
  view: DataView,
  frame: number,
  end: number,
): { readonly consistency: number; readonly keys: readonly BatchKey[] } {
  const reader = readerOf('getMany', bytes, view, frame, end);
  const consistency = readConsistency(reader);
  reader.zeros(1);
  const count = readCount(reader, 2);
  const keys: BatchKey[] = [];
  for (let index = 0; index < count; index++) {
    const keyLength = reader.u16('key length');
    keys.push({ keyStart: reader.skip(keyLength, 'key'), keyLength });
  }
  reader.finish();
  return { consistency, keys };
}

/**
 * Reads the setMany `[frame, end)`; `ttlMs` is 0 where its values do not expire. Throws ProtocolError. Keys and values
 * may be over-long, and a time to live may be any number: the node refuses those.
 */
export function decodeSetManyRequest(
  bytes: Uint8Array,
  view: DataView,
  frame: number,
  end: number,
): { readonly consistency: number; readonly ttlMs: number; readonly entries: readonly BatchEntry[] } {
  const reader = readerOf('setMany', bytes, view, frame, end);
  const consistency = readConsistency(reader);
  const options = reader.u8('options');
  if (options !== 0 && options !== RequestOption.ttl) reader.fail(`options ${options}`);
  const count = readCount(reader, 8, options === 0 ? 0 : TTL_BYTES);
  const ttlMs = options === 0 ? 0 : readCounter(view, reader.skip(TTL_BYTES, 'time to live'));
  const entries: BatchEntry[] = [];
  for (let index = 0; index < count; index++) {
    const keyLength = reader.u16('key length');
    reader.zeros(2);
    const valueLength = reader.u32('value length');
    const keyStart = reader.skip(keyLength, 'key');
    entries.push({ keyStart, keyLength, valueStart: reader.skip(valueLength, 'value'), valueLength });
  }
  reader.finish();
  return { consistency, ttlMs, entries };
}

function readerOf(what: string, bytes: Uint8Array, view: DataView, frame: number, end: number): BodyReader {
  if (end - frame < FRAME_HEADER_BYTES) throw new ProtocolError('bad-request', frame, `${what} is cut`);
  return new BodyReader(what, bytes, view, frame + FRAME_HEADER_BYTES, end);
}

function readConsistency(reader: BodyReader): number {
  const consistency = reader.u8('consistency');
  if (consistency < Consistency.one || consistency > Consistency.serial) reader.fail(`consistency ${consistency}`);
  return consistency;
}

/**
 * Reads an item count, which must fit into the remaining bytes at `leastBytes` each, so that a false count allocates
 * nothing.
 */
function readCount(reader: BodyReader, leastBytes: number, fixedBytes: number = 0): number {
  const count = reader.u16('number of items');
  if (count > BATCH_ITEMS_MAX) reader.fail(`${count} items, at most ${BATCH_ITEMS_MAX} are accepted`);
  if (fixedBytes + count * leastBytes > reader.end - reader.at)
    reader.fail(`${count} items in ${reader.end - reader.at} bytes`);
  return count;
}

/** Writes the reply to set, delete or contains, or with `Flag.absent` in `flags` to a get that found nothing. Hot path. */
export function writeStampReply(
  out: OutgoingBuffer,
  opcode: number,
  flags: number,
  correlation: number,
  counter: number,
  epoch: number,
  stampCounterValue: number,
  stampNodeValue: number,
): void {
  const at = out.reserve(REPLY_VALUE_OFFSET);
  writeFrameHeader(out.view, at, STAMP_BYTES, opcode, flags | Flag.reply, correlation, 0, counter, epoch);
  writeStamp(out.view, at + FRAME_HEADER_BYTES, stampCounterValue, stampNodeValue);
}

/** Writes the reply to a get that found `source[start, start + length)`; `sourceView` covers the same memory. Hot path. */
export function writeValueReply(
  out: OutgoingBuffer,
  correlation: number,
  counter: number,
  epoch: number,
  stampCounterValue: number,
  stampNodeValue: number,
  source: Uint8Array,
  sourceView: DataView,
  start: number,
  length: number,
): void {
  const at = out.reserve(REPLY_VALUE_OFFSET);
  out.appendRange(source, sourceView, start, length);
  writeFrameHeader(out.view, at, STAMP_BYTES + length, Opcode.get, Flag.reply, correlation, 0, counter, epoch);
  writeStamp(out.view, at + FRAME_HEADER_BYTES, stampCounterValue, stampNodeValue);
}

/** Writes the reply to a getMany or setMany; items are in the order of the request. */
export function writeBatchReply(
  out: OutgoingBuffer,
  opcode: typeof Opcode.getMany | typeof Opcode.setMany,
  correlation: number,
  counter: number,
  epoch: number,
  items: readonly BatchItem[],
): void {
  const at = out.reserve(FRAME_HEADER_BYTES + 4);
  out.view.setUint32(at + FRAME_HEADER_BYTES, items.length, true);
  for (const item of items) writeItem(out, item);
  const bodyBytes = out.end - at - FRAME_HEADER_BYTES;
  writeFrameHeader(out.view, at, bodyBytes, opcode, Flag.reply, correlation, 0, counter, epoch);
}

function writeItem(out: OutgoingBuffer, item: BatchItem): void {
  const at = out.reserve(4);
  switch (item.kind) {
    case 'value':
      out.view.setUint32(at, DONE, true);
      appendStamp(out, item.stamp);
      appendLengthAndBytes(out, item.bytes);
      return;
    case 'stored':
    case 'absent':
      out.view.setUint32(at, item.kind === 'stored' ? DONE : ABSENT, true);
      appendStamp(out, item.stamp);
      return;
    case 'error':
      out.view.setUint32(at, ERROR, true);
      out.append(encodeErrorBody(item.error));
      return;
  }
}

function appendStamp(out: OutgoingBuffer, stamp: WireStamp): void {
  const at = out.reserve(STAMP_BYTES);
  writeStamp(out.view, at, stamp.counter, stamp.node);
}

function appendLengthAndBytes(out: OutgoingBuffer, bytes: Uint8Array): void {
  const at = out.reserve(4);
  out.view.setUint32(at, bytes.length, true);
  out.append(bytes);
}

const DONE = 0;
const ABSENT = 1;
const ERROR = 2;
