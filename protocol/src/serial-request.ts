import { Buffer } from 'node:buffer';
import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { briefBytes } from './bytes.js';
import { writeCounter } from './frame.js';
import { KEY_REQUEST_FIXED_BYTES, TTL_BYTES } from './limits.js';
import { Consistency, RequestOption } from './opcodes.js';
import { OPERATION_ID_BYTES, type OperationId, readSoundOperationId, writeOperationId } from './operation-ids.js';
import { appendWireBytes, OutgoingBuffer, type WireBytes } from './outgoing-buffer.js';
import { expiryOption } from './request-expiry.js';
import { Namespace } from './serial-messages.js';
import { STAMP_BYTES, type WireStamp, writeStamp } from './stamp.js';

/**
 * A request for a serial (linearizable) operation on one key (PROTOCOL.md, "Serial operations"). It is encoded like
 * other single-key requests. After the key come, if present: u64 time to live or expiry · operation id · answered range
 * (two u64) · for cas, u32 length and the expected value · the value.
 */
export interface SerialRequest {
  /** Whether `key` names a key or a counter, as a `Namespace` value. Only a `resolve` request may name a counter. */
  readonly namespace: number;
  readonly key: Uint8Array;
  /** The value's time to live in milliseconds; 0 for none. */
  readonly ttlMs: number;
  /** Instead of `ttlMs`: when the value expires, in Unix milliseconds. */
  readonly expiresAtMs?: number;
  /** The operation id, by which retries are deduplicated. Undefined for reads, or to let the coordinator choose one. */
  readonly id: OperationId | undefined;
  /** The sender's earlier operations that were answered without a retry, so that the key may forget their ids. */
  readonly answered?: AnsweredRange | undefined;
  /** Whether this is a retry, so that an earlier attempt of the request may have arrived. */
  readonly isRepeated: boolean;
  /** The value that a compare-and-set expects the key to have; undefined if the key must not exist. */
  readonly expected: Uint8Array | undefined;
  /** The value that a set or compare-and-set writes; undefined to delete the key. */
  readonly value: Uint8Array | undefined;
  /** Whether the reply to a get should include the value's expiry time. */
  readonly tellsDeadline?: boolean;
}

/** A range of one client's operations that were answered without a retry: sequence numbers in (`above`, `upTo`]. */
export interface AnsweredRange {
  readonly above: number;
  readonly upTo: number;
}

/** Encoded size of an `AnsweredRange`: two u64 sequence numbers. */
export const ANSWERED_BYTES = 16;

export function writeAnsweredRange(view: DataView, at: number, { above, upTo }: AnsweredRange): void {
  writeCounter(view, at, above);
  writeCounter(view, at + 8, upTo);
}

export function readAnsweredRange(body: BodyReader): AnsweredRange {
  return { above: body.u64('answered'), upTo: body.u64('answered') };
}

const KNOWN_OPTION_BITS: number =
  RequestOption.ttl |
  RequestOption.operation |
  RequestOption.repeated |
  RequestOption.expected |
  RequestOption.deletes |
  RequestOption.counter |
  RequestOption.deadline |
  RequestOption.expiresAt;

/** A `SerialRequest` whose values may be strings, which are sent as UTF-8. */
export interface OutgoingSerialRequest extends Omit<SerialRequest, 'expected' | 'value'> {
  readonly expected: WireBytes | undefined;
  readonly value: WireBytes | undefined;
}

const SCRATCH = new OutgoingBuffer();

export function encodeSerialRequest(request: OutgoingSerialRequest, isCas: boolean): Uint8Array {
  const { value } = request;
  const tail = typeof value === 'string' ? Buffer.from(value) : (value ?? []);
  SCRATCH.clear();
  appendAllButValue(SCRATCH, request, isCas);
  const body = new Uint8Array(SCRATCH.end + tail.length);
  body.set(SCRATCH.bytes.subarray(0, SCRATCH.end));
  body.set(tail, SCRATCH.end);
  SCRATCH.clearAndShrink();
  return body;
}

/** Appends what `encodeSerialRequest` returns, without allocating. Hot path. */
export function appendSerialRequest(out: OutgoingBuffer, request: OutgoingSerialRequest, isCas: boolean): void {
  appendAllButValue(out, request, isCas);
  if (request.value !== undefined) appendWireBytes(out, request.value);
}

function appendAllButValue(out: OutgoingBuffer, request: OutgoingSerialRequest, isCas: boolean): void {
  const { namespace, key, ttlMs, expiresAtMs = 0, id, answered, isRepeated, expected, value } = request;
  const expiry = expiryOption(ttlMs, expiresAtMs);
  const options =
    expiry |
    (id === undefined ? 0 : RequestOption.operation) |
    (answered === undefined ? 0 : RequestOption.answered) |
    (isRepeated ? RequestOption.repeated : 0) |
    (isCas && expected !== undefined ? RequestOption.expected : 0) |
    (isCas && value === undefined ? RequestOption.deletes : 0) |
    (namespace === Namespace.counter ? RequestOption.counter : 0) |
    (request.tellsDeadline === true ? RequestOption.deadline : 0);
  const head = KEY_REQUEST_FIXED_BYTES + key.length;
  let at = out.reserve(
    head +
      (expiry === 0 ? 0 : TTL_BYTES) +
      (id === undefined ? 0 : OPERATION_ID_BYTES) +
      (answered === undefined ? 0 : ANSWERED_BYTES) +
      (isCas ? 4 : 0),
  );
  const { bytes, view } = out;
  view.setUint32(at, Consistency.serial | (options << 8) | (key.length << 16), true);
  bytes.set(key, at + KEY_REQUEST_FIXED_BYTES);
  at += head;
  if (expiry !== 0) {
    writeCounter(view, at, expiresAtMs || ttlMs);
    at += TTL_BYTES;
  }
  if (id !== undefined) {
    writeOperationId(view, at, id);
    at += OPERATION_ID_BYTES;
  }
  if (answered !== undefined) {
    writeAnsweredRange(view, at, answered);
    at += ANSWERED_BYTES;
  }
  if (!isCas) return;
  const expectedBytes = expected === undefined ? 0 : appendWireBytes(out, expected);
  out.view.setUint32(at, expectedBytes, true);
}

/** Reads what `encodeSerialRequest` wrote; `isCas` and `hasValue` follow from the opcode. Throws ProtocolError. */
export function decodeSerialRequest(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
  isCas: boolean,
  hasValue: boolean,
): SerialRequest {
  const body = new BodyReader('serial request', bytes, view, start, end);
  if (body.u8('consistency') !== Consistency.serial) body.fail('its consistency is not serial');
  const options = body.u8('options');
  if ((options & ~KNOWN_OPTION_BITS) !== 0) body.fail(`options ${options}`);
  const key = body.brief(body.u16('key bytes'), 'key');
  const hasTtl = (options & RequestOption.ttl) !== 0;
  const hasExpiresAt = (options & RequestOption.expiresAt) !== 0;
  if (hasExpiresAt && (hasTtl || !hasValue)) body.fail(`options ${options}`);
  const ttlMs = hasTtl ? body.u64('time to live') : 0;
  const expiresAtMs = hasExpiresAt ? body.u64('deadline') : 0;
  const hasId = (options & RequestOption.operation) !== 0;
  const id = hasId ? readSoundOperationId(body, view) : undefined;
  const hasRange = hasId && (options & RequestOption.answered) !== 0;
  const range = hasRange ? { answered: readAnsweredRange(body) } : {};
  const expectedBytes = isCas ? body.u32('expected bytes') : 0;
  const mustExist = (options & RequestOption.expected) !== 0;
  if (!mustExist && expectedBytes !== 0) body.fail('an expected value of a key that must not exist');
  const expected = mustExist ? body.brief(expectedBytes, 'expected') : undefined;
  const deletes = !hasValue || (options & RequestOption.deletes) !== 0;
  const value = deletes ? undefined : body.brief(end - body.at, 'value');
  body.finish();
  const namespace = (options & RequestOption.counter) === 0 ? Namespace.key : Namespace.counter;
  const isRepeated = (options & RequestOption.repeated) !== 0;
  const tellsDeadline = !hasRange && (options & RequestOption.deadline) !== 0;
  if (hasExpiresAt) return { namespace, key, ttlMs, expiresAtMs, id, ...range, isRepeated, expected, value };
  const request = { namespace, key, ttlMs, id, ...range, isRepeated, expected, value };
  return tellsDeadline ? { ...request, tellsDeadline } : request;
}

/**
 * The reply to a compare-and-set. Layout: stamp · u8 applied flag · u8 has-value flag · u16 zero · the actual value.
 */
export interface CasReply {
  readonly stamp: WireStamp;
  readonly applied: boolean;
  /** The value that failed the comparison; undefined if the key had none or the cas was applied. */
  readonly actual: Uint8Array | undefined;
}

export function encodeCasReply({ stamp, applied, actual }: CasReply): Uint8Array {
  const bytes = briefBytes(STAMP_BYTES + 4 + (actual?.length ?? 0));
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  writeStamp(view, 0, stamp.counter, stamp.node);
  view.setUint32(STAMP_BYTES, (applied ? 1 : 0) | (actual === undefined ? 0 : 256), true);
  if (actual !== undefined) bytes.set(actual, STAMP_BYTES + 4);
  return bytes;
}

export function decodeCasReply(bytes: Uint8Array, view: DataView, start: number, end: number): CasReply {
  const body = new BodyReader('reply to cas', bytes, view, start, end);
  const stamp = body.stamp();
  const applied = body.flag('applied');
  const hasActual = body.flag('actual');
  body.zeros(2);
  const actual = hasActual ? body.bytes(end - body.at, 'actual') : undefined;
  body.finish();
  return { stamp, applied, actual };
}

/** The result of a `resolve` request, which finds out whether an operation with an unknown outcome was applied. */
export const Resolution = { applied: 1, notApplied: 2, unknown: 3 } as const;

/**
 * The reply to `resolve`, which finds out whether an operation was applied. Layout: u8 resolution · 3 zeros · stamp.
 */
export interface ResolveReply {
  readonly resolution: number;
  /** Lamport timestamp of the version that the operation wrote; all zeros if it wrote none. */
  readonly stamp: WireStamp;
}

export function encodeResolveReply({ resolution, stamp }: ResolveReply): Uint8Array {
  return new BodyWriter().u8(resolution).zeros(3).stamp(stamp).finish();
}

export function decodeResolveReply(bytes: Uint8Array, view: DataView, start: number, end: number): ResolveReply {
  const body = new BodyReader('reply to resolve', bytes, view, start, end);
  const resolution = body.u8('resolution');
  if (resolution < Resolution.applied || resolution > Resolution.unknown) body.fail(`resolution ${resolution}`);
  body.zeros(3);
  const stamp = body.stamp();
  body.finish();
  return { resolution, stamp };
}
