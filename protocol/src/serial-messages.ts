import { readWireWatermark, type WireFloor, writeWireWatermark } from './audit-messages.js';
import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { briefBytes } from './bytes.js';
import { CounterEntryList } from './counter-entries.js';
import {
  decodeSerialState,
  type SerialState,
  serialStateBytes,
  viewSerialState,
  writeSerialState,
} from './serial-state.js';
import { BALLOT_BYTES, type Ballot, STAMP_BYTES, writeBallot, writeStamp } from './stamp.js';

/** Keys and counters are separate namespaces: a key and a counter of the same name have different registers. */
export const Namespace = { key: 0, counter: 1 } as const;

/** Identifies the CASPaxos register of a key or a counter. */
export interface SerialName {
  readonly namespace: number;
  readonly key: Uint8Array;
}

/**
 * Bodies of the Paxos messages for one key (PROTOCOL.md, "Rounds on a key").
 *
 * serialRead     u16 key bytes · u8 namespace · 1 zero · key
 * serialPrepare  u16 key bytes · u8 namespace · 1 zero · ballot · key
 * serialAccept   u16 key bytes · u8 namespace · 1 zero · key · accepted ballot as a stamp · serial state
 * answers        u8 1 refused · u8 1 floor · u16 entries · if refused the promised ballot, else for read and prepare the
 *                floor (purge watermark), u32 bytes and the entries if there are any, stamp and state
 */
export interface SerialPrepare extends SerialName {
  readonly ballot: Ballot;
}

export interface SerialAccept extends SerialName {
  readonly proposal: SerialState;
}

/**
 * A Paxos acceptor's reply: a refusal with the ballot that it promised, its state (to a read or Prepare), or a
 * confirmation (to an Accept).
 */
export type SerialAnswer =
  | { readonly kind: 'refused'; readonly promised: Ballot }
  | {
      readonly kind: 'state';
      readonly state: SerialState;
      /** The acceptor's purge watermark, if purges also erase Paxos states. */
      readonly floor?: WireFloor | undefined;
      /** The entries of a counter, with a promise for its register. */
      readonly entries?: CounterEntryList | undefined;
    }
  | { readonly kind: 'accepted' };

const ANSWER_HEADER_BYTES = 4;
/** The encoded reply to every successful Paxos Accept: a header of zeros. */
const ACCEPTED_REPLY: Uint8Array = new Uint8Array(ANSWER_HEADER_BYTES);

/** Encodes a request for an acceptor's Paxos state of one key, which makes no promise. */
export function encodeSerialRead({ namespace, key }: SerialName): Uint8Array {
  const bytes = new Uint8Array(4 + key.length);
  new DataView(bytes.buffer).setUint32(0, key.length | (namespace << 16), true);
  bytes.set(key, 4);
  return bytes;
}

export function decodeSerialRead(bytes: Uint8Array, view: DataView, start: number, end: number): SerialName {
  const body = new BodyReader('serialRead', bytes, view, start, end);
  const { keyBytes, namespace } = readKeyLengthAndNamespace(body);
  const key = body.brief(keyBytes, 'key');
  body.finish();
  return { namespace, key };
}

export function encodeSerialPrepare({ namespace, ballot, key }: SerialPrepare): Uint8Array {
  const bytes = briefBytes(4 + BALLOT_BYTES + key.length);
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  view.setUint32(0, key.length | (namespace << 16), true);
  writeBallot(view, 4, ballot);
  bytes.set(key, 4 + BALLOT_BYTES);
  return bytes;
}

export function decodeSerialPrepare(bytes: Uint8Array, view: DataView, start: number, end: number): SerialPrepare {
  const body = new BodyReader('serialPrepare', bytes, view, start, end);
  const { keyBytes, namespace } = readKeyLengthAndNamespace(body);
  const ballot = body.ballot();
  if (ballot.counter === 0) body.fail('prepare of no ballot');
  const key = body.brief(keyBytes, 'key');
  body.finish();
  return { namespace, ballot, key };
}

export function encodeSerialAccept({ namespace, key, proposal }: SerialAccept): Uint8Array {
  const stateAt = 4 + key.length + STAMP_BYTES;
  const bytes = briefBytes(stateAt + serialStateBytes(proposal));
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  view.setUint32(0, key.length | (namespace << 16), true);
  bytes.set(key, 4);
  writeStamp(view, 4 + key.length, proposal.accepted.counter, proposal.accepted.node);
  writeSerialState(bytes, view, stateAt, proposal);
  return bytes;
}

/**
 * Decodes a Paxos Accept request. The key and the proposal share memory with `bytes`, so do not keep them. Hot path.
 */
export function decodeSerialAccept(bytes: Uint8Array, view: DataView, start: number, end: number): SerialAccept {
  const body = new BodyReader('serialAccept', bytes, view, start, end);
  const { keyBytes, namespace } = readKeyLengthAndNamespace(body);
  const keyAt = body.skip(keyBytes, 'key');
  const key = bytes.subarray(keyAt, keyAt + keyBytes);
  const { counter, node } = body.stamp();
  const proposal = viewSerialState(bytes, view, body.at, end, counter, node);
  if (proposal.accepted.counter === 0) body.fail('accept of no ballot');
  return { namespace, key, proposal };
}

/** Encodes a Paxos acceptor's reply. The result may be shared memory: copy it at once and do not modify it. */
export function encodeSerialAnswer(answer: SerialAnswer): Uint8Array {
  switch (answer.kind) {
    case 'accepted':
      return ACCEPTED_REPLY;
    case 'refused': {
      const bytes = new Uint8Array(ANSWER_HEADER_BYTES + BALLOT_BYTES);
      bytes[0] = 1;
      writeBallot(new DataView(bytes.buffer), ANSWER_HEADER_BYTES, answer.promised);
      return bytes;
    }
    case 'state': {
      const { state, floor, entries } = answer;
      const head = new BodyWriter()
        .flag(false)
        .flag(floor !== undefined)
        .u16(entries?.count ?? 0);
      if (floor !== undefined) writeWireWatermark(head, floor);
      if (entries !== undefined && entries.count !== 0) head.u32(entries.encodedBytes).bytes(entries.encoded);
      const front = head.stamp(state.accepted).finish();
      const bytes = briefBytes(front.length + serialStateBytes(state));
      bytes.set(front);
      writeSerialState(bytes, new DataView(bytes.buffer, bytes.byteOffset), front.length, state);
      return bytes;
    }
  }
}

/** Reads an acceptor's answer. `hasState` is true for the answer to a serialRead or a serialPrepare. */
export function decodeSerialAnswer(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
  hasState: boolean,
): SerialAnswer {
  const body = new BodyReader('answer of an acceptor', bytes, view, start, end);
  const isRefused = body.flag('refused');
  if (hasState && !isRefused) {
    const hasWatermark = body.flag('floor');
    const count = body.u16('entries');
    if (!hasWatermark && count === 0) return { kind: 'state', state: readState(body, bytes, view, end) };
    return {
      kind: 'state',
      ...(hasWatermark && { floor: readWireWatermark(body, view) }),
      ...(count !== 0 && { entries: readEntries(body, view, count) }),
      state: readState(body, bytes, view, end),
    };
  }
  body.zeros(3);
  const answer = isRefused ? ({ kind: 'refused', promised: body.ballot() } as const) : ({ kind: 'accepted' } as const);
  body.finish();
  return answer;
}

function readEntries(body: BodyReader, view: DataView, count: number): CounterEntryList {
  const length = body.u32('bytes of the entries');
  const start = body.skip(length, 'entries');
  const entries = new CounterEntryList();
  entries.read(view, start, count, start + length);
  return entries;
}

function readKeyLengthAndNamespace(body: BodyReader): { readonly keyBytes: number; readonly namespace: number } {
  const keyBytes = body.u16('key bytes');
  const namespace = body.u8('namespace');
  if (namespace > Namespace.counter) body.fail(`namespace ${namespace}`);
  body.zeros(1);
  return { keyBytes, namespace };
}

function readState(body: BodyReader, bytes: Uint8Array, view: DataView, end: number): SerialState {
  const { counter, node } = body.stamp();
  return decodeSerialState(bytes, view, body.at, end, counter, node);
}
