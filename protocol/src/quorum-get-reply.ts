import { BodyReader } from './body-reader.js';
import { encodeErrorBody } from './error-body.js';
import { type MemDbError, ProtocolError } from './errors.js';
import { FRAME_HEADER_BYTES, frameFlags, writeCounter, writeFrameHeader } from './frame.js';
import { Flag, Opcode } from './opcodes.js';
import type { OutgoingBuffer } from './outgoing-buffer.js';
import { DEADLINE_BYTES } from './reply.js';
import { STAMP_BYTES, type WireStamp, writeStamp } from './stamp.js';

/** One replica's answer within a quorumGet reply. `same` means that it holds the newest version among the answers. */
export type QuorumGetResponse =
  | { readonly node: number; readonly kind: 'same' }
  | { readonly node: number; readonly kind: 'value'; readonly stamp: WireStamp; readonly bytes: Uint8Array }
  | { readonly node: number; readonly kind: 'absent'; readonly stamp: WireStamp }
  | { readonly node: number; readonly kind: 'error'; readonly error: MemDbError };

/** The reply to a quorumGet: each replica's answer, and the newest version among them in `stamp` and `value`. */
export interface QuorumGetReply {
  /** Every replica that answered holds the newest version. */
  readonly agreed: boolean;
  readonly stamp: WireStamp;
  readonly value: Uint8Array | undefined;
  /** Expiry of the newest version in Unix milliseconds; 0 if it never expires or the request did not ask for it. */
  readonly expiresAtMs: number;
  readonly responses: readonly QuorumGetResponse[];
}

const RESPONSE_KIND_SAME = 0;
const RESPONSE_KIND_VALUE = 1;
const RESPONSE_KIND_ABSENT = 2;
const RESPONSE_KIND_ERROR = 3;

/** Writes the reply to a quorumGet (PROTOCOL.md, "quorumGet"). */
export function writeQuorumGetReply(
  out: OutgoingBuffer,
  correlation: number,
  counter: number,
  epoch: number,
  reply: QuorumGetReply,
): void {
  const at = out.reserve(FRAME_HEADER_BYTES + 4 + STAMP_BYTES + 4);
  const body = at + FRAME_HEADER_BYTES;
  const valueBytes = reply.value?.length ?? 0;
  out.view.setUint8(body, reply.agreed ? 1 : 0);
  out.view.setUint8(body + 1, reply.value === undefined ? 1 : 0);
  out.view.setUint16(body + 2, reply.responses.length, true);
  writeStamp(out.view, body + 4, reply.stamp.counter, reply.stamp.node);
  out.view.setUint32(body + 4 + STAMP_BYTES, valueBytes, true);
  if (reply.value !== undefined) out.append(reply.value);
  for (const response of reply.responses) writeReplicaResponse(out, response);
  if (reply.expiresAtMs !== 0) {
    // `reserve` may replace `out.view`, so it comes first.
    const expiryAt = out.reserve(DEADLINE_BYTES);
    writeCounter(out.view, expiryAt, reply.expiresAtMs);
  }
  const bodyBytes = out.end - body;
  const flags = reply.expiresAtMs === 0 ? Flag.reply : Flag.reply | Flag.expires;
  writeFrameHeader(out.view, at, bodyBytes, Opcode.quorumGet, flags, correlation, 0, counter, epoch);
}

function writeReplicaResponse(out: OutgoingBuffer, response: QuorumGetResponse): void {
  const at = out.reserve(4);
  out.view.setUint16(at, response.node, true);
  switch (response.kind) {
    case 'same':
      out.view.setUint16(at + 2, RESPONSE_KIND_SAME, true);
      return;
    case 'value':
      out.view.setUint16(at + 2, RESPONSE_KIND_VALUE, true);
      appendStamp(out, response.stamp);
      appendLengthAndBytes(out, response.bytes);
      return;
    case 'absent':
      out.view.setUint16(at + 2, RESPONSE_KIND_ABSENT, true);
      appendStamp(out, response.stamp);
      return;
    case 'error':
      out.view.setUint16(at + 2, RESPONSE_KIND_ERROR, true);
      out.append(encodeErrorBody(response.error));
      return;
  }
}

/** Reads the quorumGet reply `[frame, end)`; values are copies. Throws ProtocolError. */
export function decodeQuorumGetReply(bytes: Uint8Array, view: DataView, frame: number, end: number): QuorumGetReply {
  if (end - frame < FRAME_HEADER_BYTES) throw new ProtocolError('bad-request', frame, 'quorumGet reply is cut');
  const reader = new BodyReader('quorumGet reply', bytes, view, frame + FRAME_HEADER_BYTES, end);
  const agreed = reader.u8('agreed');
  const absent = reader.u8('kind of the winner');
  if (agreed > 1 || absent > 1) reader.fail(`agreed ${agreed}, kind of the winner ${absent}`);
  const count = reader.u16('number of responses');
  const stamp = reader.stamp();
  const valueBytes = reader.u32('length of the winner');
  if (absent === 1 && valueBytes > 0) reader.fail('an absent winner with a value');
  const winner = reader.bytes(valueBytes, 'winner');
  const responses: QuorumGetResponse[] = [];
  for (let index = 0; index < count; index++) responses.push(readReplicaResponse(reader));
  const expiresAtMs = (frameFlags(view, frame) & Flag.expires) === 0 ? 0 : reader.u64('deadline');
  reader.finish();
  return { agreed: agreed === 1, stamp, value: absent === 1 ? undefined : winner, expiresAtMs, responses };
}

function readReplicaResponse(reader: BodyReader): QuorumGetResponse {
  const node = reader.u16('node number');
  const kind = reader.u8('kind of a response');
  reader.zeros(1);
  switch (kind) {
    case RESPONSE_KIND_SAME:
      return { node, kind: 'same' };
    case RESPONSE_KIND_VALUE: {
      const stamp = reader.stamp();
      return { node, kind: 'value', stamp, bytes: reader.bytes(reader.u32('length of a value'), 'value') };
    }
    case RESPONSE_KIND_ABSENT:
      return { node, kind: 'absent', stamp: reader.stamp() };
    case RESPONSE_KIND_ERROR:
      return { node, kind: 'error', error: reader.error() };
    default:
      return reader.fail(`response of kind ${kind}`);
  }
}

function appendStamp(out: OutgoingBuffer, stamp: WireStamp): void {
  // Not in one expression: `out.view` would be read before `reserve` may replace it.
  const at = out.reserve(STAMP_BYTES);
  writeStamp(out.view, at, stamp.counter, stamp.node);
}

/** Appends a value with a u32 length prefix. */
function appendLengthAndBytes(out: OutgoingBuffer, bytes: Uint8Array): void {
  const at = out.reserve(4);
  out.view.setUint32(at, bytes.length, true);
  out.append(bytes);
}
