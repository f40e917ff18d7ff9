import { COUNTER_ENTRY_BYTES, type CounterEntryList } from './counter-entries.js';
import { MemDbError, ProtocolError } from './errors.js';
import { BALLOT_BYTES, type Ballot, NO_BALLOT, readBallot, writeBallot } from './stamp.js';

/**
 * Bodies of the frames about counters (PROTOCOL.md, "Counters"). Offsets are from the start of the body.
 *
 * counterAdd     0 u8 consistency · 1 u8 options · 2 u16 name bytes · 4 name · u64 amount (serial: `serial-add.ts`)
 *   reply        stamp
 * counterGet     as a get
 *   reply        0 i64 value
 * counterSurvey  as a get
 *   reply        0 u8 `Surveyed`
 * counterEntries 0 u16 0 · 2 u16 name bytes · 4 name
 *   reply        0 u16 entries · 2 u16 1 it has a register, 2 and a vote · 4 entries of 36 bytes · ballot of the vote
 * counterMerge   0 u16 entries · 2 u16 name bytes · 4 entries of 36 bytes · name
 *   reply        empty, or u8 1 if one of the entries has ended at this replica
 */
const COUNTER_AMOUNT_BYTES = 8;
export const COUNTER_VALUE_BYTES = 8;
export const COUNTER_LIST_HEADER_BYTES = 4;
/** Offset of the counter's name in the body of a counterAdd, counterGet or counterEntries request. */
const NAME_OFFSET = 4;

/** What the reachable replicas hold of a counter: nothing, only the register of its serial adds, or entries of plain adds. */
export const Surveyed = { nothing: 0, register: 1, entries: 2 } as const;

/** Option bit of a counterAdd: the amount is subtracted. */
const SUBTRACT_OPTION_BIT = 1;

/** The largest amount that an add may carry: 2^63, whose negation still fits an i64. */
const AMOUNT_MAX: bigint = 2n ** 63n;
/** An amount or a ballot is encoded here, since a DataView of a short body would make V8 move that body off its heap. */
const AMOUNT: Uint8Array = new Uint8Array(COUNTER_AMOUNT_BYTES);
const AMOUNT_VIEW: DataView = new DataView(AMOUNT.buffer);
const SCRATCH_BALLOT: Uint8Array = new Uint8Array(BALLOT_BYTES);
const SCRATCH_BALLOT_VIEW: DataView = new DataView(SCRATCH_BALLOT.buffer);

/**
 * The body of a counterAdd; a negative `amount` is subtracted. Throws MemDbError `counter-overflow` for an amount
 * beyond the 64-bit range.
 *
 * @example encodeCounterAdd(Consistency.one, new TextEncoder().encode('hits'), 1n);
 */
export function encodeCounterAdd(consistency: number, name: Uint8Array, amount: bigint): Uint8Array {
  const magnitude = amount < 0n ? -amount : amount;
  if (magnitude > AMOUNT_MAX) {
    throw new MemDbError('counter-overflow', `${amount} does not fit into the 64-bit range of a counter.`);
  }
  const body = new Uint8Array(NAME_OFFSET + name.length + COUNTER_AMOUNT_BYTES);
  body[0] = consistency;
  body[1] = amount < 0n ? SUBTRACT_OPTION_BIT : 0;
  body[2] = name.length;
  body[3] = name.length >>> 8;
  body.set(name, NAME_OFFSET);
  AMOUNT_VIEW.setBigUint64(0, magnitude, true);
  body.set(AMOUNT, NAME_OFFSET + name.length);
  return body;
}

/** Encodes the body of a counterGet request, which reads the value of the counter `name`. */
export function encodeCounterGet(consistency: number, name: Uint8Array): Uint8Array {
  const body = new Uint8Array(NAME_OFFSET + name.length);
  new DataView(body.buffer).setUint32(0, consistency | (name.length << 16), true);
  body.set(name, NAME_OFFSET);
  return body;
}

/** A decoded and validated counterAdd request. The counter's name stays in the frame, at `nameStart`. */
export interface CounterAdd {
  readonly consistency: number;
  readonly subtracts: boolean;
  readonly amountHigh: number;
  readonly amountLow: number;
  readonly nameStart: number;
  readonly nameLength: number;
}

/** Reads the body `[body, end)` of a counterAdd. Throws ProtocolError. */
export function decodeCounterAdd(view: DataView, body: number, end: number): CounterAdd {
  if (end - body < NAME_OFFSET) throw new ProtocolError('bad-request', body, 'counterAdd is cut');
  const options = view.getUint8(body + 1);
  const nameLength = view.getUint16(body + 2, true);
  const nameStart = body + NAME_OFFSET;
  const amountAt = nameStart + nameLength;
  if (amountAt + COUNTER_AMOUNT_BYTES !== end) {
    throw new ProtocolError('bad-request', body, `name of ${nameLength} bytes in a body of ${end - body}`);
  }
  const amountLow = view.getUint32(amountAt, true);
  const amountHigh = view.getUint32(amountAt + 4, true);
  if ((options & ~SUBTRACT_OPTION_BIT) !== 0) throw new ProtocolError('bad-request', body + 1, `options ${options}`);
  if (amountHigh > 0x80000000 || (amountHigh === 0x80000000 && amountLow !== 0)) {
    throw new ProtocolError('bad-request', amountAt, 'amount beyond 2^63');
  }
  return { consistency: view.getUint8(body), subtracts: options !== 0, amountHigh, amountLow, nameStart, nameLength };
}

/** The value in the reply `[body, end)` to a counterGet. Throws ProtocolError. */
export function decodeCounterValue(view: DataView, body: number, end: number): bigint {
  if (end - body !== COUNTER_VALUE_BYTES) throw new ProtocolError('bad-request', body, `value of ${end - body} bytes`);
  return view.getBigInt64(body, true);
}

/** Returns where the counter's name is in the counterEntries request `[body, end)`. Throws ProtocolError. */
export function decodeCounterName(view: DataView, body: number, end: number): { start: number; length: number } {
  if (end - body < COUNTER_LIST_HEADER_BYTES) throw new ProtocolError('bad-request', body, 'counterEntries is cut');
  const length = view.getUint16(body + 2, true);
  const start = body + COUNTER_LIST_HEADER_BYTES;
  if (view.getUint16(body, true) !== 0 || length === 0 || start + length !== end) {
    throw new ProtocolError('bad-request', body, `name of ${length} bytes in a body of ${end - body}`);
  }
  return { start, length };
}

/** What a counterEntries reply says of the counter's register. */
const Register = { none: 0, held: 1, voted: 2 } as const;

/**
 * Reads a counter's per-node entries from a counterEntries reply into `into`. Returns the ballot for which the replica has voted in the
 * counter's register: `NO_BALLOT` if it names none, and undefined if it has no register. Throws ProtocolError.
 */
export function readCounterEntries(
  view: DataView,
  body: number,
  end: number,
  into: CounterEntryList,
): Ballot | undefined {
  if (end - body < COUNTER_LIST_HEADER_BYTES) throw new ProtocolError('bad-request', body, 'list is cut');
  const count = view.getUint16(body, true);
  const start = body + COUNTER_LIST_HEADER_BYTES;
  const register = view.getUint16(body + 2, true);
  const entriesEnd = register === Register.voted ? end - BALLOT_BYTES : end;
  if (register > Register.voted || start + count * COUNTER_ENTRY_BYTES > entriesEnd) {
    throw new ProtocolError('bad-request', body, `${count} entries in a body of ${end - body}`);
  }
  into.read(view, start, count, entriesEnd);
  if (register === Register.voted) return readBallot(view, entriesEnd);
  return register === Register.held ? NO_BALLOT : undefined;
}

/** Encodes a counterEntries reply. `vote` is what `readCounterEntries` returns. */
export function encodeCounterEntries(list: CounterEntryList, vote: Ballot | undefined): Uint8Array {
  const register = vote === undefined ? Register.none : vote.counter === 0 ? Register.held : Register.voted;
  const entriesEnd = counterListBytes(list, 0);
  const bytes = new Uint8Array(entriesEnd + (register === Register.voted ? BALLOT_BYTES : 0));
  bytes[0] = list.count;
  bytes[1] = list.count >>> 8;
  bytes[2] = register;
  if (list.count !== 0) bytes.set(list.encoded, COUNTER_LIST_HEADER_BYTES);
  if (vote !== undefined && register === Register.voted) {
    writeBallot(SCRATCH_BALLOT_VIEW, 0, vote);
    bytes.set(SCRATCH_BALLOT, entriesEnd);
  }
  return bytes;
}

/** Reads the entries of a counterMerge into `into`; returns the location of the name. Throws ProtocolError. */
export function readCounterMerge(
  view: DataView,
  body: number,
  end: number,
  into: CounterEntryList,
): { start: number; length: number } {
  if (end - body < COUNTER_LIST_HEADER_BYTES) throw new ProtocolError('bad-request', body, 'counterMerge is cut');
  const count = view.getUint16(body, true);
  const length = view.getUint16(body + 2, true);
  const start = end - length;
  if (count === 0 || length === 0 || start < body + COUNTER_LIST_HEADER_BYTES + count * COUNTER_ENTRY_BYTES) {
    throw new ProtocolError('bad-request', body, `${count} entries and a name of ${length} bytes in ${end - body}`);
  }
  into.read(view, body + COUNTER_LIST_HEADER_BYTES, count, start);
  return { start, length };
}

/** Size of a message body that holds these counter entries and a counter name of `nameLength` bytes. */
export function counterListBytes(list: CounterEntryList, nameLength: number): number {
  return COUNTER_LIST_HEADER_BYTES + list.encodedBytes + nameLength;
}

/** Writes a counterMerge body: the counter's entries, then its name `name[nameStart, nameStart + nameLength)`. */
export function writeCounterList(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  list: CounterEntryList,
  name: Uint8Array,
  nameStart: number,
  nameLength: number,
): void {
  view.setUint32(at, list.count | (nameLength << 16), true);
  bytes.set(list.encoded, at + COUNTER_LIST_HEADER_BYTES);
  const nameAt = at + COUNTER_LIST_HEADER_BYTES + list.encodedBytes;
  bytes.set(name.subarray(nameStart, nameStart + nameLength), nameAt);
}
