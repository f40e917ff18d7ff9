import {
  checkStampReply,
  DEADLINE_BYTES,
  decodeQuorumGetReply,
  Flag,
  type MemDbError,
  ownCopy,
  ProtocolError,
  type QuorumGetResponse,
  readCounter,
  replyStampCounter,
  replyStampNode,
  replyValueStart,
  type WireStamp,
} from '@memdb/protocol';
import { textOf } from './text.js';

/** A Lamport timestamp. It orders the versions of a key by `counter`, then `node`. Counter 0 means never written. */
export type Stamp = WireStamp;

/** One version of a key. `value` and `bytes` are undefined if the key is absent. */
export interface Version {
  /** The value decoded as UTF-8; undefined if the key is absent. */
  readonly value: string | undefined;
  readonly bytes: Uint8Array | undefined;
  readonly stamp: Stamp;
  /** When the value expires. Undefined if it never does, or if the node's release is too old to report it. */
  readonly expiresAt?: Date;
}

/** One replica's answer to a `db.quorumGet`. */
export interface ReplicaResponse {
  /** The replica's node number. */
  readonly node: number;
  readonly value: string | undefined;
  readonly bytes: Uint8Array | undefined;
  /** The Lamport timestamp of the replica's version; undefined only if the replica failed to answer. */
  readonly stamp: Stamp | undefined;
  /** Set if the replica failed to answer. */
  readonly error: MemDbError | undefined;
}

/** The result of `db.quorumGet`. */
export interface QuorumGetResult extends Version {
  /** The newest version among the answers. The result repeats its `value`, `bytes`, `stamp` and `expiresAt`. */
  readonly mostUpToDate: Version;
  /** One entry for each replica that answered or failed. */
  readonly responses: readonly ReplicaResponse[];
  /** Whether every replica that answered held the newest version. Stale replicas are repaired. */
  readonly agreed: boolean;
}

/** Reads the reply `bytes[frame, end)` to a get that requested the expiry. Throws ProtocolError. */
export function readVersion(bytes: Uint8Array, view: DataView, frame: number, end: number, flags: number): Version {
  const isAbsent = (flags & Flag.absent) !== 0;
  checkStampReply(view, frame, end, isAbsent);
  const stamp = { counter: replyStampCounter(view, frame), node: replyStampNode(view, frame) };
  if (isAbsent) return versionOf(undefined, stamp, 0);
  const start = replyValueStart(frame);
  const valueEnd = (flags & Flag.expires) === 0 ? end : end - DEADLINE_BYTES;
  if (valueEnd < start) throw new ProtocolError('bad-request', frame, 'a reply is too short for its expiry');
  return versionOf(ownCopy(bytes, start, valueEnd), stamp, valueEnd === end ? 0 : readCounter(view, valueEnd));
}

/** Reads the quorumGet reply `bytes[frame, end)`. Throws ProtocolError. */
export function readQuorumResult(bytes: Uint8Array, view: DataView, frame: number, end: number): QuorumGetResult {
  const reply = decodeQuorumGetReply(bytes, view, frame, end);
  const { value: content, stamp, agreed, expiresAtMs } = reply;
  // V8 builds objects with a getter or a spread in its runtime, at many times the cost.
  const value = content === undefined ? undefined : textOf(content);
  const mostUpToDate = { value, bytes: content, stamp };
  const responses = reply.responses.map((response) => responseOf(response, mostUpToDate));
  const result = { value, bytes: content, stamp, mostUpToDate, responses, agreed };
  if (expiresAtMs === 0) return result;
  const expiry = { expiresAt: new Date(expiresAtMs) };
  Object.assign(mostUpToDate, expiry);
  return Object.assign(result, expiry);
}

function responseOf(response: QuorumGetResponse, newest: Version): ReplicaResponse {
  const { node } = response;
  switch (response.kind) {
    case 'same':
      return { node, value: newest.value, bytes: newest.bytes, stamp: newest.stamp, error: undefined };
    case 'value':
      return { node, ...contentOf(response.bytes), stamp: response.stamp, error: undefined };
    case 'absent':
      return { node, ...contentOf(undefined), stamp: response.stamp, error: undefined };
    case 'error':
      return { node, value: undefined, bytes: undefined, stamp: undefined, error: response.error };
  }
}

/** Decoding so many bytes costs less than making an object with a getter. */
const DECODED_AT_ONCE_BYTES_MAX = 512;

function versionOf(bytes: Uint8Array | undefined, stamp: Stamp, expiresAtMs: number): Version {
  const isShort = bytes === undefined || bytes.length <= DECODED_AT_ONCE_BYTES_MAX;
  const version = isShort
    ? { value: bytes && textOf(bytes), bytes, stamp }
    : {
        // Decoded on demand, because a long value may be binary and gateways only pass on the bytes.
        get value(): string | undefined {
          return contentOf(bytes).value;
        },
        bytes,
        stamp,
      };
  return expiresAtMs === 0 ? version : Object.assign(version, { expiresAt: new Date(expiresAtMs) });
}

function contentOf(bytes: Uint8Array | undefined): Pick<Version, 'value' | 'bytes'> {
  return { value: bytes === undefined ? undefined : textOf(bytes), bytes };
}
