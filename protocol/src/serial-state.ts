import { briefCopy } from './bytes.js';
import { COUNTER_PART_BYTES } from './counter-parts.js';
import { ProtocolError } from './errors.js';
import { APPLIED_OPERATION_BYTES, type AppliedOperations, countOperations, NO_OPERATIONS } from './operation-ids.js';
import {
  isSerialState,
  NO_BASE,
  SerialContent,
  SerialHead,
  serialContent,
  serialHasRoot,
  serialOperations,
  serialValueOffset,
} from './serial-head.js';
import { type Ballot, NO_BALLOT, type WireStamp } from './stamp.js';

/**
 * The ordinary (non-Paxos) version on which a key's first Paxos proposal, made without Prepare, builds. For an absent
 * key, `content` is `never` and `stamp` is the purge watermark, up to which tombstones are erased.
 */
export interface SerialBase {
  readonly content: number;
  readonly stamp: WireStamp;
}

/** One Paxos acceptor's state of one key, as a plain object. Hot paths use the reusable `SerialHead` instead. */
export interface SerialState {
  /**
   * The promised ballot: the acceptor refuses lower ones. It is at least `accepted`, unless the state was received from
   * another replica.
   */
  readonly promised: Ballot;
  /** The ballot in which the content was accepted; `NO_BALLOT` if the acceptor has only promised so far. */
  readonly accepted: Ballot;
  /**
   * Whether the accepted proposal counts as this acceptor's vote. False if a joining replica received it by transfer
   * after promising a higher ballot: the replica then reports the proposal, but has not voted for it.
   */
  readonly isVote: boolean;
  readonly content: number;
  readonly stamp: WireStamp;
  /** When the value expires, in Unix milliseconds; 0 if it never does. */
  readonly expiresAtMs: number;
  /**
   * The highest sequence number among the operations that were dropped from `operations` while their first attempt
   * might still arrive. It is 0 if nothing was ever dropped, and otherwise at least 1.
   */
  readonly forgotten: number;
  /**
   * The highest sequence number among the operations that were dropped from `operations` while a retry might still
   * arrive. Undefined in cluster format 1, which derives it from `operations`.
   */
  readonly forgottenRetries?: number | undefined;
  /**
   * The ordinary version that this proposal builds on. Set only for a key's first Paxos proposal, which skips Prepare
   * and is decided once all replicas have accepted it.
   */
  readonly base?: SerialBase | undefined;
  /** The most recent operations, remembered to deduplicate retries. */
  readonly operations: AppliedOperations;
  readonly value: Uint8Array;
  /**
   * Whether `value` is the root of a collection's tree. A deleted key may keep a root too, to store replies for
   * retries.
   */
  readonly hasRoot?: boolean | undefined;
  /** Whether only plain writes have made the value, so that the policy `lru` may evict it. */
  readonly isPlainValue?: boolean | undefined;
  /** If the value is a string: the encoded replies to `operations` that are kept for retries. */
  readonly replies?: Uint8Array | undefined;
}

const NO_BYTES = new Uint8Array(0);
const NO_STAMP: WireStamp = { counter: 0, node: 0 };
const SCRATCH_HEADER = new SerialHead();

/** The state of a key that was never written and has no promise. */
export const FRESH_SERIAL_STATE: SerialState = {
  promised: NO_BALLOT,
  accepted: NO_BALLOT,
  isVote: false,
  content: SerialContent.never,
  stamp: NO_STAMP,
  expiresAtMs: 0,
  forgotten: 0,
  operations: NO_OPERATIONS,
  value: NO_BYTES,
};

/** Copies the header fields of a key's Paxos state into the reusable `head`, and returns `head`. */
export function fillSerialHead(head: SerialHead, state: SerialState): SerialHead {
  const { accepted, promised, stamp, base, forgotten, forgottenRetries } = state;
  head.acceptedCounter = accepted.counter;
  head.acceptedNode = accepted.node;
  head.acceptedGeneration = accepted.generation;
  head.promisedCounter = promised.counter;
  head.promisedNode = promised.node;
  head.promisedGeneration = promised.generation;
  head.isVote = state.isVote;
  head.content = state.content;
  head.hasRoot = state.hasRoot === true;
  head.isPlainValue = state.isPlainValue === true;
  head.stampCounter = stamp.counter;
  head.stampNode = stamp.node;
  head.expiresAtMs = state.expiresAtMs;
  head.forgotten = forgotten;
  head.isCompact = forgottenRetries !== undefined;
  head.forgottenRetries = forgottenRetries ?? forgotten;
  head.baseContent = base?.content ?? NO_BASE;
  head.baseCounter = base?.stamp.counter ?? 0;
  head.baseNode = base?.stamp.node ?? 0;
  head.operations = countOperations(state.operations);
  head.replies = state.replies ?? NO_BYTES;
  return head;
}

/** Builds a key's Paxos state as a plain object, from a decoded header, its recent operations and its value. */
export function serialStateOf(head: SerialHead, operations: AppliedOperations, value: Uint8Array): SerialState {
  const { acceptedCounter: counter, isVote, content, expiresAtMs, forgotten, forgottenRetries } = head;
  const accepted =
    counter === 0 ? NO_BALLOT : { counter, node: head.acceptedNode, generation: head.acceptedGeneration };
  const promised = { counter: head.promisedCounter, node: head.promisedNode, generation: head.promisedGeneration };
  const stamp = { counter: head.stampCounter, node: head.stampNode };
  const state = { promised, accepted, isVote, content, stamp, expiresAtMs, forgotten, operations, value };
  if (!head.isCompact) return state;
  if (head.hasRoot) Object.assign(state, { hasRoot: true });
  if (head.isPlainValue && content === SerialContent.value) Object.assign(state, { isPlainValue: true });
  if (head.replies.length !== 0) Object.assign(state, { replies: pooledCopyOf(head.replies) });
  if (head.baseContent === NO_BASE) return Object.assign(state, { forgottenRetries });
  const base = { content: head.baseContent, stamp: { counter: head.baseCounter, node: head.baseNode } };
  return Object.assign(state, { forgottenRetries, base });
}

/** Length of the encoded state. */
export function serialStateBytes(state: SerialState): number {
  return fillSerialHead(SCRATCH_HEADER, state).bytes + state.operations.length + state.value.length;
}

/** Encodes a key's Paxos state. The caller stores the accepted ballot's counter and node separately. */
export function encodeSerialState(state: SerialState): Uint8Array {
  const bytes = new Uint8Array(serialStateBytes(state));
  writeSerialState(bytes, new DataView(bytes.buffer), 0, state);
  return bytes;
}

/** Like `encodeSerialState`, but into `bytes` at `start`, which must be large enough. `view` covers the same memory. */
export function writeSerialState(bytes: Uint8Array, view: DataView, start: number, state: SerialState): void {
  const at = fillSerialHead(SCRATCH_HEADER, state).write(view, start);
  bytes.set(state.operations, at);
  bytes.set(state.value, at + state.operations.length);
}

/**
 * Reads the state in `bytes[start, end)`; `counter` and `node` belong to its accepted ballot. The operations and the
 * value are copies. Throws ProtocolError.
 */
export function decodeSerialState(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
  counter: number,
  node: number,
): SerialState {
  return ownSerialState(viewSerialState(bytes, view, start, end, counter, node));
}

/** Copies a Paxos state's operations and value, so that it no longer refers to the buffer it was decoded from. */
export function ownSerialState(state: SerialState): SerialState {
  return { ...state, operations: pooledCopyOf(state.operations), value: pooledCopyOf(state.value) };
}

/**
 * Like `decodeSerialState`, but the operations and the value are views of `bytes`: use them at once, or call
 * `ownSerialState`.
 */
export function viewSerialState(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
  counter: number,
  node: number,
): SerialState {
  if (!isSerialState(view, start, end, counter)) {
    throw new ProtocolError('bad-request', start, 'a serial state is malformed');
  }
  const at = SCRATCH_HEADER.read(view, start, counter, node);
  const valueAt = at + SCRATCH_HEADER.operations * APPLIED_OPERATION_BYTES;
  return serialStateOf(SCRATCH_HEADER, bytes.subarray(at, valueAt), bytes.subarray(valueAt, end));
}

function pooledCopyOf(bytes: Uint8Array): Uint8Array {
  return bytes.length === 0 ? NO_BYTES : briefCopy(bytes, 0, bytes.length);
}

/**
 * Reads the Lamport timestamp of the content of the encoded Paxos state at `start`. `counter` and `node` are those of
 * its accepted ballot, which is stored separately.
 */
export function serialStamp(view: DataView, start: number, counter: number, node: number): WireStamp {
  SCRATCH_HEADER.read(view, start, counter, node);
  return { counter: SCRATCH_HEADER.stampCounter, node: SCRATCH_HEADER.stampNode };
}

/**
 * Reads the promised ballot of the encoded Paxos state at `start`. `counter` and `node` are those of its accepted
 * ballot, which is stored separately.
 */
export function serialPromised(view: DataView, start: number, counter: number, node: number): Ballot {
  SCRATCH_HEADER.read(view, start, counter, node);
  return {
    counter: SCRATCH_HEADER.promisedCounter,
    node: SCRATCH_HEADER.promisedNode,
    generation: SCRATCH_HEADER.promisedGeneration,
  };
}

/** Size of each i64 in a counter's Paxos register: its value, and the result of each recent add. */
export const REGISTER_NUMBER_BYTES = 8;

/**
 * Whether an encoded Paxos state is valid for a counter: it is empty, or holds an i64 value followed by the i64 result
 * of each remembered operation, and by the parts that expire (PROTOCOL.md, "Serial state").
 */
export function isRegisterShape(view: DataView, start: number, end: number): boolean {
  const content = serialContent(view, start);
  if (content === SerialContent.never) return true;
  const operations = serialOperations(view, start);
  const bytes = end - start - serialValueOffset(view, start);
  return content === SerialContent.value && !serialHasRoot(view, start) && isRegisterLength(bytes, operations);
}

function isRegisterLength(bytes: number, operations: number): boolean {
  const partsBytes = bytes - REGISTER_NUMBER_BYTES * (1 + operations);
  return partsBytes >= 0 && partsBytes % COUNTER_PART_BYTES === 0;
}

/** Like `isRegisterShape`, for a decoded state. */
export function isRegisterState({ content, operations, value, hasRoot }: SerialState): boolean {
  if (content === SerialContent.never) return true;
  return (
    content === SerialContent.value && hasRoot !== true && isRegisterLength(value.length, countOperations(operations))
  );
}
