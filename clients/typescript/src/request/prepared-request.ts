import {
  decodeScanReply,
  decodeSerialAnswer,
  encodeScanRequest,
  encodeSerialRead,
  MemDbError,
  Namespace,
  Opcode,
  PARTITIONS_MAX,
  ProtocolError,
  type ScanPlace,
  type ScanReply,
  type SerialName,
  type SerialState,
  STORED_KEY_BYTES_MAX,
} from '@memdb/protocol';

/** Which nodes can answer a request. */
export type Target =
  | { readonly kind: 'any' }
  /** One node, by its number in the topology. */
  | { readonly kind: 'node'; readonly node: number }
  /** The replicas of a partition. */
  | { readonly kind: 'partition'; readonly partition: number }
  /** The replicas of a key or counter. The first `skip` of them were already asked. */
  | { readonly kind: 'owners'; readonly name: SerialName; readonly skip: number };

/** Reads the body `bytes[start, end)` of a reply. Throws ProtocolError. */
export type ReadBody<Result> = (bytes: Uint8Array, view: DataView, start: number, end: number) => Result;

/** A request with an encoded body. All requests use this except plain operations on keys, which have a faster path. */
export interface PreparedRequest<Result = unknown> {
  readonly opcode: Opcode;
  readonly body: Uint8Array;
  readonly target: Target;
  /** True if it changes something. Once sent, such a request is sent again only if it was answered `not-applied`. */
  readonly hasEffect?: boolean;
  /** True if it has an operation id, so that `resolve` can report whether it was applied. */
  readonly hasId?: boolean;
  /** True for a long poll. Waiting for it does not count as silence, and it uses none of the send window. */
  readonly isLongPoll?: boolean;
  /** If set, the request fails without being sent after a cluster reset, which changes the dispatcher's `era`. */
  readonly era?: number | undefined;
  readonly read: ReadBody<Result>;
}

/** A request to one node, or to any node if `node` is undefined. */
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
  if (!isBelow(partition, PARTITIONS_MAX) || !isBelow(position, 2 ** 32) || after.length > STORED_KEY_BYTES_MAX) {
    throw new MemDbError('bad-request', 'The scan cannot go on from there: no page came with this cursor.');
  }
  const target = { kind: 'partition', partition } as const;
  return { opcode, body: encodeScanRequest(place, prefix), target, read: decodeScanReply };
}

function isBelow(number: number, end: number): boolean {
  return Number.isInteger(number) && number >= 0 && number < end;
}

/** Asks one node for its acceptor state of a key. Changes nothing. */
export function inspectRequest(node: number, key: Uint8Array): PreparedRequest<SerialState> {
  return nodeRequest(node, Opcode.serialRead, encodeSerialRead({ namespace: Namespace.key, key }), readState);
}

function readState(bytes: Uint8Array, view: DataView, start: number, end: number): SerialState {
  const answer = decodeSerialAnswer(bytes, view, start, end, true);
  if (answer.kind !== 'state') throw new ProtocolError('bad-request', start, 'the node refused a serialRead');
  return answer.state;
}

/** For replies that only confirm. */
export function readNothing(): void {}
