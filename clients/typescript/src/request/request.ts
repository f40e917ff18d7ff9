import {
  type AnsweredRange,
  decodeScanReply,
  decodeSerialAnswer,
  encodeScanRequest,
  encodeSerialRead,
  MemDbError,
  Namespace,
  Opcode,
  type OperationId,
  type OutgoingBuffer,
  PARTITIONS_MAX,
  PROBE_BYTE,
  ProtocolError,
  type ScanPlace,
  type ScanReply,
  type SerialName,
  type SerialState,
  STORED_KEY_BYTES_MAX,
} from '@memdb/protocol';
import type { Key } from '../options.js';
import type { Kind } from '../order/place.js';

/** The replicas of a key or counter. The first `skip` of them were already tried. */
export interface Owners extends SerialName {
  readonly kind: 'owners';
  readonly skip?: number;
}

/** Which nodes can answer a request. */
export type Target =
  | { readonly kind: 'any' }
  /** The request must go to one specific node, given by its number in the topology. */
  | { readonly kind: 'node'; readonly node: number }
  /** The request goes to a replica of the given partition. */
  | { readonly kind: 'partition'; readonly partition: number }
  /** The request goes to a replica of its call's `key`. */
  | { readonly kind: 'key' }
  | Owners;

/** Nobody may change the bytes of `key`. */
export function ownersOf(key: Uint8Array, namespace: number = Namespace.key): Owners {
  return { kind: 'owners', namespace, key };
}

/** Reads the body `bytes[start, end)` of a reply. Throws ProtocolError. A result that is an error fails the call. */
export type ReadBody<Result> = (bytes: Uint8Array, view: DataView, start: number, end: number) => Result | MemDbError;

/** The fields of a serial write that differ between its attempts. */
export interface AttemptId {
  readonly id: OperationId;
  /** Whether another attempt may have been applied, or may yet be. */
  readonly isRepeated: boolean;
  readonly answered: AnsweredRange | undefined;
}

/** What a call asks of a node. Nobody may change the bytes that it refers to, since each attempt encodes it anew. */
export interface Request<Result = unknown> {
  readonly opcode: Opcode;
  /** Its bytes, or a method that appends them. Undefined for those of `key-requests.ts`. */
  readonly body: Uint8Array | ((out: OutgoingBuffer, id: AttemptId | undefined) => void) | undefined;
  readonly target: Target;
  readonly read: ReadBody<Result>;
  /** True if it changes something. Without an id, it is sent again only after the outcome `not-applied`. */
  readonly hasEffect?: boolean;
  /** True if it gets an operation id, so that it takes effect once however often it is sent. */
  readonly hasId?: boolean;
  /**
   * Commands of a space or an atomic database whose first reply says whether they took effect (`hasTakenEffect`). The database may
   * count them as applied although their condition failed, since testing it removes expired keys.
   */
  readonly isConditional?: boolean;
  /** How it stands among the calls on its key. Default: as a serial write if it has an id, and otherwise as a read. */
  readonly kind?: Kind | undefined;
  /** The keys inside the space or the atomic database at its target, for each of which it keeps its order. */
  readonly innerKeys?: readonly Key[] | undefined;
  /** True for a long poll, whose late reply does not mark the node as unresponsive. It uses none of the send window. */
  readonly isLongPoll?: boolean;
  /** The number of cluster resets when the request was made. If set, the request fails unsent after a further reset. */
  readonly era?: number | undefined;
}

/** Builds a request to one node, or to any node if `node` is undefined. */
export function nodeRequest<Result>(
  node: number | undefined,
  opcode: Opcode,
  body: Uint8Array,
  read: ReadBody<Result>,
): Request<Result> {
  return { opcode, body, target: node === undefined ? { kind: 'any' } : { kind: 'node', node }, read };
}

/**
 * Requests one page of keys or counters. It goes to a replica of `place.partition`, so that one of the reads is local.
 * Throws MemDbError for a cursor that is out of range, since a node would close the connection on it.
 */
export function scanRequest(opcode: Opcode, place: ScanPlace, prefix: Uint8Array): Request<ScanReply> {
  const { partition, position, after } = place;
  if (
    !isIndexBelow(partition, PARTITIONS_MAX) ||
    !isIndexBelow(position, 2 ** 32) ||
    after.length > STORED_KEY_BYTES_MAX
  ) {
    throw new MemDbError('bad-request', 'The scan cannot go on from there: no page came with this cursor.');
  }
  const target = { kind: 'partition', partition } as const;
  return { opcode, body: encodeScanRequest(place, prefix), target, read: decodeScanReply };
}

function isIndexBelow(number: number, end: number): boolean {
  return Number.isInteger(number) && number >= 0 && number < end;
}

/** Builds a read-only request for one node's Paxos acceptor state of a key. */
export function acceptorStateRequest(node: number, key: Uint8Array): Request<SerialState> {
  return nodeRequest(node, Opcode.serialRead, encodeSerialRead({ namespace: Namespace.key, key }), readAcceptorState);
}

function readAcceptorState(bytes: Uint8Array, view: DataView, start: number, end: number): SerialState {
  const answer = decodeSerialAnswer(bytes, view, start, end, true);
  if (answer.kind !== 'state') throw new ProtocolError('bad-request', start, 'the node refused a serialRead');
  return answer.state;
}

/** A no-op decoder, for replies that are only an acknowledgement. */
export function readNothing(): void {}

export const PING: Request = {
  opcode: Opcode.ping,
  body: new Uint8Array(0),
  target: { kind: 'any' },
  read: readNothing,
};

/** A ping that a node refuses while it cannot serve. */
export const PROBE: Request = { ...PING, body: Uint8Array.of(PROBE_BYTE) };
