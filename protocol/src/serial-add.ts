import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { MemDbError } from './errors.js';
import { Consistency } from './opcodes.js';
import { OPERATION_ID_BYTES, type OperationId, readSoundOperationId, writeOperationId } from './operation-ids.js';
import type { WireStamp } from './stamp.js';

/**
 * counterAdd at consistency `serial` (PROTOCOL.md, "Counters"): an add to the counter's Paxos register.
 *
 * request  u8 4 · u8 options · u16 name bytes · name · u64 amount · operation id (option 2)
 * reply    stamp · i64 value of the register
 */
export interface SerialAdd {
  readonly name: Uint8Array;
  /** The amount to add to the counter, from −2^63 to 2^63; a negative amount subtracts. */
  readonly amount: bigint;
  /** The operation id, by which retries are deduplicated; undefined to let the coordinator choose one. */
  readonly id: OperationId | undefined;
  /** Whether this is a retry, so that an earlier attempt of the request may have arrived. */
  readonly isRepeated: boolean;
}

export interface SerialAddReply {
  /** Lamport timestamp of the counter's Paxos register after the add. */
  readonly stamp: WireStamp;
  readonly value: bigint;
}

/** Option bits of a linearizable counterAdd: the amount is subtracted; an operation id follows; it is a retry. */
const AddOption = { subtracts: 1, operation: 2, repeated: 4 } as const;
const KNOWN_OPTION_BITS = 7;
const REQUEST_HEADER_BYTES = 4;
const INT64_BYTES = 8;
const AMOUNT_MAX: bigint = 2n ** 63n;

/** Encodes a linearizable counterAdd request. Throws MemDbError `counter-overflow` for an amount beyond 64 bits. */
export function encodeSerialAdd({ name, amount, id, isRepeated }: SerialAdd): Uint8Array {
  const magnitude = amount < 0n ? -amount : amount;
  if (magnitude > AMOUNT_MAX) {
    throw new MemDbError('counter-overflow', `${amount} does not fit into the 64-bit range of a counter.`);
  }
  const options =
    (amount < 0n ? AddOption.subtracts : 0) |
    (id === undefined ? 0 : AddOption.operation) |
    (isRepeated ? AddOption.repeated : 0);
  const amountAt = REQUEST_HEADER_BYTES + name.length;
  const bytes = new Uint8Array(amountAt + INT64_BYTES + (id === undefined ? 0 : OPERATION_ID_BYTES));
  const view = new DataView(bytes.buffer);
  view.setUint32(0, Consistency.serial | (options << 8) | (name.length << 16), true);
  bytes.set(name, REQUEST_HEADER_BYTES);
  view.setBigUint64(amountAt, magnitude, true);
  if (id !== undefined) writeOperationId(view, amountAt + INT64_BYTES, id);
  return bytes;
}

/** Decodes a linearizable (consistency `serial`) counterAdd request. Throws ProtocolError if it is malformed. */
export function decodeSerialAdd(bytes: Uint8Array, view: DataView, start: number, end: number): SerialAdd {
  const body = new BodyReader('counterAdd', bytes, view, start, end);
  if (body.u8('consistency') !== Consistency.serial) body.fail('its consistency is not serial');
  const options = body.u8('options');
  if ((options & ~KNOWN_OPTION_BITS) !== 0) body.fail(`options ${options}`);
  const name = body.bytes(body.u16('name bytes'), 'name');
  const magnitude = view.getBigUint64(body.skip(INT64_BYTES, 'amount'), true);
  if (magnitude > AMOUNT_MAX) body.fail('amount beyond 2^63');
  const id = (options & AddOption.operation) === 0 ? undefined : readSoundOperationId(body, view);
  body.finish();
  const amount = (options & AddOption.subtracts) === 0 ? magnitude : -magnitude;
  return { name, amount, id, isRepeated: (options & AddOption.repeated) !== 0 };
}

export function encodeSerialAddReply({ stamp, value }: SerialAddReply): Uint8Array {
  return new BodyWriter().stamp(stamp).bigint(value).finish();
}

/** Decodes the reply to a linearizable counterAdd. Throws ProtocolError if it is malformed. */
export function decodeSerialAddReply(bytes: Uint8Array, view: DataView, start: number, end: number): SerialAddReply {
  const body = new BodyReader('reply to counterAdd', bytes, view, start, end);
  const stamp = body.stamp();
  const value = view.getBigInt64(body.skip(INT64_BYTES, 'value'), true);
  body.finish();
  return { stamp, value };
}
