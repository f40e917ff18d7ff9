import { BodyReader } from './body-reader.js';
import { MemDbError } from './errors.js';
import { Consistency } from './opcodes.js';
import { OPERATION_ID_BYTES, type OperationId, readSoundOperationId, writeOperationId } from './operation-ids.js';
import { encodeWith, type OutgoingBuffer } from './outgoing-buffer.js';
import { ANSWERED_BYTES, type AnsweredRange, readAnsweredRange, writeAnsweredRange } from './serial-request.js';
import { STAMP_BYTES, type WireStamp, writeStamp } from './stamp.js';

/**
 * counterAdd at consistency `serial` (PROTOCOL.md, "Counters"): an add to the counter's Paxos register.
 *
 * request  u8 4 · u8 options · u16 name bytes · name · u64 amount · operation id (option 2) · answered range (option 64)
 * reply    stamp · i64 value of the counter
 */
export interface SerialAdd {
  readonly name: Uint8Array;
  /** The amount to add to the counter, from −2^63 to 2^63; a negative amount subtracts. */
  readonly amount: bigint;
  /** The operation id, by which retries are deduplicated; undefined to let the coordinator choose one. */
  readonly id: OperationId | undefined;
  /** The sender's earlier operations whose ids the counter may forget. It needs an `id`. */
  readonly answered?: AnsweredRange | undefined;
  /** Whether this is a retry, so that an earlier attempt of the request may have arrived. */
  readonly isRepeated: boolean;
  /** Whether the reply waits until all replicas have the add. */
  readonly awaitsAll?: boolean | undefined;
}

export interface SerialAddReply {
  /** Lamport timestamp of the counter's Paxos register after the add. */
  readonly stamp: WireStamp;
  readonly value: bigint;
}

/** Option bits of a linearizable counterAdd: the amount is subtracted; an operation id follows; it is a retry; all replicas must have it; a range follows the id. */
const AddOption = { subtracts: 1, operation: 2, repeated: 4, all: 8, answered: 64 } as const;
const KNOWN_OPTION_BITS: number = AddOption.subtracts | AddOption.operation | AddOption.repeated | AddOption.all;
const REQUEST_HEADER_BYTES = 4;
const INT64_BYTES = 8;
const AMOUNT_MAX: bigint = 2n ** 63n;
const AMOUNT_MIN: bigint = -AMOUNT_MAX;

/** Throws MemDbError `counter-overflow` for an amount beyond 64 bits. */
export function checkSerialAmount(amount: bigint): void {
  if (amount > AMOUNT_MAX || amount < AMOUNT_MIN)
    throw new MemDbError('counter-overflow', `${amount} does not fit into the 64-bit range of a counter.`);
}

/** Encodes a linearizable counterAdd request. Throws like `checkSerialAmount`. */
export function encodeSerialAdd(add: SerialAdd): Uint8Array {
  checkSerialAmount(add.amount);
  return encodeWith(appendSerialAdd, add);
}

/** Appends what `encodeSerialAdd` returns, for an amount that has been checked. Hot path. */
export function appendSerialAdd(out: OutgoingBuffer, add: SerialAdd): void {
  const { name, amount, id, answered, isRepeated, awaitsAll } = add;
  const subtracts = amount < 0n;
  const options =
    (subtracts ? AddOption.subtracts : 0) |
    (id === undefined ? 0 : AddOption.operation) |
    (isRepeated ? AddOption.repeated : 0) |
    (awaitsAll === true ? AddOption.all : 0) |
    (answered === undefined ? 0 : AddOption.answered);
  const idBytes = (id === undefined ? 0 : OPERATION_ID_BYTES) + (answered === undefined ? 0 : ANSWERED_BYTES);
  const start = out.reserve(REQUEST_HEADER_BYTES + name.length + INT64_BYTES + idBytes);
  const { bytes, view } = out;
  const idAt = out.end - idBytes;
  view.setUint32(start, Consistency.serial | (options << 8) | (name.length << 16), true);
  bytes.set(name, start + REQUEST_HEADER_BYTES);
  view.setBigUint64(idAt - INT64_BYTES, subtracts ? -amount : amount, true);
  if (id !== undefined) writeOperationId(view, idAt, id);
  if (answered !== undefined) writeAnsweredRange(view, idAt + OPERATION_ID_BYTES, answered);
}

/** Decodes a linearizable counterAdd request. Throws ProtocolError if it is malformed. Hot path. */
export function decodeSerialAdd(bytes: Uint8Array, view: DataView, start: number, end: number): SerialAdd {
  const body = new BodyReader('counterAdd', bytes, view, start, end);
  if (body.u8('consistency') !== Consistency.serial) body.fail('its consistency is not serial');
  const options = body.u8('options');
  const hasId = (options & AddOption.operation) !== 0;
  if ((options & ~(KNOWN_OPTION_BITS | (hasId ? AddOption.answered : 0))) !== 0) body.fail(`options ${options}`);
  const name = body.brief(body.u16('name bytes'), 'name');
  const magnitude = view.getBigUint64(body.skip(INT64_BYTES, 'amount'), true);
  if (magnitude > AMOUNT_MAX) body.fail('amount beyond 2^63');
  const id = hasId ? readSoundOperationId(body, view) : undefined;
  const answered = (options & AddOption.answered) === 0 ? undefined : readAnsweredRange(body);
  body.finish();
  const amount = (options & AddOption.subtracts) === 0 ? magnitude : -magnitude;
  const isRepeated = (options & AddOption.repeated) !== 0;
  const add = answered === undefined ? { name, amount, id, isRepeated } : { name, amount, id, answered, isRepeated };
  return (options & AddOption.all) === 0 ? add : { ...add, awaitsAll: true };
}

export const SERIAL_ADD_REPLY_BYTES: number = STAMP_BYTES + INT64_BYTES;

export function encodeSerialAddReply(reply: SerialAddReply): Uint8Array {
  const bytes = new Uint8Array(SERIAL_ADD_REPLY_BYTES);
  writeSerialAddReply(new DataView(bytes.buffer), 0, reply);
  return bytes;
}

/** Hot path. */
export function writeSerialAddReply(view: DataView, at: number, { stamp, value }: SerialAddReply): void {
  writeStamp(view, at, stamp.counter, stamp.node);
  view.setBigInt64(at + STAMP_BYTES, value, true);
}

/** Decodes the reply to a linearizable counterAdd. Throws ProtocolError if it is malformed. */
export function decodeSerialAddReply(bytes: Uint8Array, view: DataView, start: number, end: number): SerialAddReply {
  const body = new BodyReader('reply to counterAdd', bytes, view, start, end);
  const stamp = body.stamp();
  const value = view.getBigInt64(body.skip(INT64_BYTES, 'value'), true);
  body.finish();
  return { stamp, value };
}
