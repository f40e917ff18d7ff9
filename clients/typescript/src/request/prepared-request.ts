import {
  decodeScanReply,
  decodeSerialAnswer,
  encodeScanRequest,
  encodeSerialRead,
  MemDbError,
  Namespace,
  Opcode,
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
import type { QueuedCall } from './queued-call.js';

/** Which nodes can answer a request. */
export type Target =
  | { readonly kind: 'any' }
  /** The request must go to one specific node, given by its number in the topology. */
  | { readonly kind: 'node'; readonly node: number }
  /** The request goes to a replica of the given partition. */
  | { readonly kind: 'partition'; readonly partition: number }
  /** The request goes to a replica of the given key or counter, skipping the first `skip`, which were already tried. */
  | { readonly kind: 'owners'; readonly name: SerialName; readonly skip: number };

/** Reads the body `bytes[start, end)` of a reply. Throws ProtocolError. */
export type ReadBody<Result> = (bytes: Uint8Array, view: DataView, start: number, end: number) => Result;

/** The bytes of a request, or a function that appends the same ones each time it is sent, and never throws. */
export type RequestBody = Uint8Array | ((out: OutgoingBuffer) => void);

/** A serial call, of which a request is one attempt. The call keeps its place from attempt to attempt, and ends it. */
export interface SerialCaller {
  place: QueuedCall | undefined;
  /** The sequence of its id. */
  readonly sequence: number;
  /** Whether it is a plain write, which has an id only because its key is serial. */
  readonly isPlain: boolean;
  /** Is told whenever the request is found unanswered, which is within a quarter of its time limit from each sending. */
  onUnanswered(): void;
  /** Is told that the client avoids the node of an attempt, which stays open. */
  onNodeLeft(): void;
}

/** A request whose body is encoded in advance. Ordinary reads and writes of keys take a faster path instead. */
export interface PreparedRequest<Result = unknown> {
  readonly opcode: Opcode;
  readonly body: RequestBody;
  readonly target: Target;
  /** True if the request changes something. Such a request is resent only after a `not-applied` answer. */
  readonly hasEffect?: boolean;
  /** True if the request has an operation id, so that `db.resolve` can report whether it was applied. */
  readonly hasId?: boolean;
  /** True for one attempt of a serial write whose id a gateway has chosen. */
  readonly isAttempt?: boolean;
  /** True for a long poll, whose late reply does not mark the node as unresponsive. It uses none of the send window. */
  readonly isLongPoll?: boolean;
  /** The number of cluster resets when the request was made. If set, the request fails unsent after a further reset. */
  readonly era?: number | undefined;
  readonly caller?: SerialCaller;
  /** True if it is never sent. Its result is a place among the calls on its key, which holds the later ones back until it is ended. */
  readonly isReservation?: boolean;
  readonly read: ReadBody<Result>;
}

/** Builds a request to one node, or to any node if `node` is undefined. */
export function nodeRequest<Result>(
  node: number | undefined,
  opcode: Opcode,
  body: Uint8Array,
  read: ReadBody<Result>,
): PreparedRequest<Result> {
  return { opcode, body, target: node === undefined ? { kind: 'any' } : { kind: 'node', node }, read };
}

/**
 * Requests one page of keys or counters. It goes to a replica of `place.partition`, so that one of the reads is local.
 * Throws MemDbError for a cursor that is out of range, since a node would close the connection on it.
 */
export function scanRequest(opcode: Opcode, place: ScanPlace, prefix: Uint8Array): PreparedRequest<ScanReply> {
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
export function acceptorStateRequest(node: number, key: Uint8Array): PreparedRequest<SerialState> {
  return nodeRequest(node, Opcode.serialRead, encodeSerialRead({ namespace: Namespace.key, key }), readAcceptorState);
}

function readAcceptorState(bytes: Uint8Array, view: DataView, start: number, end: number): SerialState {
  const answer = decodeSerialAnswer(bytes, view, start, end, true);
  if (answer.kind !== 'state') throw new ProtocolError('bad-request', start, 'the node refused a serialRead');
  return answer.state;
}

/** A no-op decoder, for replies that are only an acknowledgement. */
export function readNothing(): void {}

export const PING: PreparedRequest = {
  opcode: Opcode.ping,
  body: new Uint8Array(0),
  target: { kind: 'any' },
  read: readNothing,
};

/** A ping that a node refuses while it cannot serve. */
export const PROBE: PreparedRequest = { ...PING, body: Uint8Array.of(PROBE_BYTE) };
