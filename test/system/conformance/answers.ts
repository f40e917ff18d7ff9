import {
  appendScanKey,
  appendWatchedVersion,
  BodyWriter,
  Consistency,
  encodeCasReply,
  encodeChangeReply,
  encodeResolveReply,
  encodeScanReply,
  encodeSerialAddReply,
  Opcode,
  OutgoingBuffer,
  Resolution,
  watchReplyHeadBytes,
  writeWatchReplyHead,
} from '@memdb/protocol';
import type { FakeRequest } from '../../harness/support/fake-server.js';
import { commandsReply, pageOf } from './space-answers.js';

const STAMP = { counter: 2000, node: 1 };
const LISTED_SPACE = 6;
const OLD = Buffer.from('old');

/** Answers as a healthy node: the key held "old", a counter is 7, and the only existing key is "one". */
export function serve(request: FakeRequest): void {
  const body = bodyFor(request);
  if (body !== undefined) request.session.sendBody(request, body);
  else if (request.opcode === Opcode.counterAdd) request.session.sendStamp(request, true);
  else request.server.serve(request);
}

/** Undefined for requests that the fake server handles by itself. */
function bodyFor(request: FakeRequest): Uint8Array | undefined {
  const { opcode, body } = request;
  const out = new OutgoingBuffer();
  switch (opcode) {
    case Opcode.cas:
      return encodeCasReply({ stamp: STAMP, applied: true, actual: undefined });
    case Opcode.change:
      return encodeChangeReply({ stamp: STAMP, applied: true, expiresAtMs: 0, value: OLD });
    case Opcode.resolve:
      return encodeResolveReply({ resolution: Resolution.applied, stamp: STAMP });
    case Opcode.counterAdd:
      return body[0] === Consistency.serial ? encodeSerialAddReply({ stamp: STAMP, value: 7n }) : undefined;
    case Opcode.counterGet:
      return Uint8Array.of(7, 0, 0, 0, 0, 0, 0, 0);
    case Opcode.deleteMany:
      return Buffer.concat([new BodyWriter().u32(body[2]).finish(), new Uint8Array(16 * body[2])]);
    case Opcode.spaceQuery:
    case Opcode.spacePinned:
    case Opcode.spaceExecute:
      return commandsReply(request);
    case Opcode.range:
      return pageOf(LISTED_SPACE, 'one');
    case Opcode.scan:
      appendScanKey(out, Buffer.from('one'));
      return encodeScanReply(undefined, 1, out.bytes.slice(0, out.end));
    case Opcode.watch: {
      const head = { isGap: true, isListing: false, nowMs: 1, token: Uint8Array.of(1, 2, 3) };
      writeWatchReplyHead(out, out.reserve(watchReplyHeadBytes(head)), head);
      appendWatchedVersion(out, { key: Buffer.from('one'), value: OLD, stamp: STAMP, expiresAtMs: 0 });
      return out.bytes.slice(0, out.end);
    }
    default:
      return undefined;
  }
}
