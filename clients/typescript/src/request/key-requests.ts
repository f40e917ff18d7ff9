import {
  appendSerialRequest,
  checkStampReply,
  Flag,
  FRAME_BYTES_FLOOR,
  FRAME_HEADER_BYTES,
  frameFlags,
  Namespace,
  Opcode,
  type OutgoingBuffer,
  type OutgoingSerialRequest,
  ownCopy,
  replyValueStart,
} from '@memdb/protocol';
import type { Value } from '../options.js';
import { type QuorumGetResult, readQuorumResult, readVersion, type Version } from './quorum-result.js';
import { type AttemptId, type Owners, ownersOf, type ReadBody, type Request } from './request.js';
import { byteLength, bytesOf, readText } from './text.js';

// The plain reads and writes of one key. All calls share these objects, and have their own key and value. Hot path.

const TARGET = { kind: 'key' } as const;

/** Reads the whole reply `bytes[frame, end)`. Throws ProtocolError. */
type ReadFrame<Result> = (bytes: Uint8Array, view: DataView, frame: number, end: number, flags: number) => Result;

function keyRequest<Result>(opcode: Opcode, readFrame: ReadFrame<Result>): Request<Result> {
  const read: ReadBody<Result> = (bytes, view, start, end) =>
    readFrame(bytes, view, start - FRAME_HEADER_BYTES, end, frameFlags(view, start - FRAME_HEADER_BYTES));
  return {
    opcode,
    body: undefined,
    target: TARGET,
    read,
    hasEffect: opcode === Opcode.set || opcode === Opcode.delete,
  };
}

function valueRequest<Result>(readValue: (bytes: Uint8Array, start: number, end: number) => Result) {
  return keyRequest(Opcode.get, (bytes, view, frame, end, flags) => {
    const isAbsent = (flags & Flag.absent) !== 0;
    checkStampReply(view, frame, end, isAbsent);
    return isAbsent ? undefined : readValue(bytes, replyValueStart(frame), end);
  });
}

const readStamp: ReadFrame<undefined> = (_, view, frame, end) => void checkStampReply(view, frame, end, true);

export const GET_TEXT: Request<string | undefined> = valueRequest(readText);
export const GET_BYTES: Request<Uint8Array | undefined> = valueRequest(ownCopy);
export const GET_VERSION: Request<Version> = keyRequest(Opcode.get, readVersion);
export const QUORUM_GET: Request<QuorumGetResult> = keyRequest(Opcode.quorumGet, readQuorumResult);
export const SET: Request<undefined> = keyRequest(Opcode.set, readStamp);
export const DELETE: Request<undefined> = keyRequest(Opcode.delete, readStamp);
export const CONTAINS: Request<boolean> = keyRequest(Opcode.contains, (_, view, frame, end, flags) => {
  checkStampReply(view, frame, end, true);
  return (flags & Flag.absent) === 0;
});

/** Whether the result of a read follows from the key's value alone, and not from its stamp. */
export function isReadOfValue(request: Request): boolean {
  return request === GET_TEXT || request === GET_BYTES || request === CONTAINS;
}

/** The result of such a read of a key that has this value. */
export function resultForValue(read: Request, value: Value | undefined): unknown {
  if (read === CONTAINS) return value !== undefined;
  const bytes = value === undefined ? undefined : bytesOf(value);
  return bytes && (read === GET_TEXT ? readText : ownCopy)(bytes, 0, bytes.length);
}

/** A longer write goes without the range of answered ids, which could make it exceed a node's limit on frames. */
export const WITH_ANSWERED_BYTES_MAX: number = FRAME_BYTES_FLOOR - 128;

/** When a written value expires. At least one of the two is 0. */
export interface Lifetime {
  readonly ttlMs: number;
  readonly expiresAtMs: number;
}

export const FOR_EVER: Lifetime = { ttlMs: 0, expiresAtMs: 0 };

/** A `set`, `delete`, `cas` or `change` with an id. Only `cas` has an `expected` value. Nobody may change the bytes that it gets. */
export class SerialKeyRequest<Result> implements Request<Result>, OutgoingSerialRequest {
  readonly opcode: Opcode;
  readonly target: Owners;
  readonly read: ReadBody<Result>;
  readonly hasEffect = true;
  readonly hasId = true;
  readonly namespace: number = Namespace.key;
  readonly key: Uint8Array;
  readonly expected: Value | undefined;
  readonly value: Value | undefined;
  readonly ttlMs: number;
  readonly expiresAtMs: number;
  id: OutgoingSerialRequest['id'] = undefined;
  answered: OutgoingSerialRequest['answered'] = undefined;
  isRepeated = false;

  constructor(
    opcode: Opcode,
    key: Uint8Array,
    value: Value | undefined,
    { ttlMs, expiresAtMs }: Lifetime,
    read: ReadBody<Result>,
    expected?: Value,
  ) {
    this.opcode = opcode;
    this.target = ownersOf(key);
    this.read = read;
    this.key = key;
    this.expected = expected;
    this.value = value;
    this.ttlMs = ttlMs;
    this.expiresAtMs = expiresAtMs;
  }

  body(out: OutgoingBuffer, attempt: AttemptId | undefined): void {
    const isShort = fitsInto(WITH_ANSWERED_BYTES_MAX - this.key.length, this.expected, this.value);
    this.id = attempt?.id;
    this.isRepeated = attempt?.isRepeated === true;
    this.answered = isShort ? attempt?.answered : undefined;
    appendSerialRequest(out, this, this.opcode === Opcode.cas);
  }
}

/** A character takes at most three bytes, so short text need not be measured. */
function fitsInto(bytes: number, one: Value = '', other: Value = ''): boolean {
  return 3 * (one.length + other.length) <= bytes || byteLength(one) + byteLength(other) <= bytes;
}
