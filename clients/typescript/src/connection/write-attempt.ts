import {
  FRAME_HEADER_BYTES,
  type FrameHeader,
  finishFrame,
  Opcode,
  type OutgoingBuffer,
  RequestOption,
  Terms,
  writeGetManyRequest,
  writeKeyRequest,
  writeSetManyRequest,
  writeSetRequest,
} from '@memdb/protocol';
import type { Attempt, Call } from '../request/call.js';
import { GET_VERSION, QUORUM_GET } from '../request/key-requests.js';
import type { KeyScratch } from '../request/key-scratch.js';

const TERMS = new Terms();

/** Appends the frame of an attempt. Text is encoded straight into `out`. Hot path. */
export function writeAttempt(out: OutgoingBuffer, header: FrameHeader, attempt: Attempt, scratch: KeyScratch): void {
  const { call, frame } = attempt;
  const { request, context } = call;
  const start = out.end;
  TERMS.clear();
  const id = call.retries.describe(call, attempt, TERMS);
  header.opcode = request.opcode;
  if (frame !== undefined) writeBatch(out, header, call, frame);
  else if (request.body !== undefined) {
    out.reserve(FRAME_HEADER_BYTES);
    if (typeof request.body === 'function') request.body(out, id);
    else out.append(request.body);
    finishFrame(out, start, header);
  } else {
    scratch.load(call.key);
    const options = request === GET_VERSION || request === QUORUM_GET ? RequestOption.deadline : 0;
    if (request.opcode !== Opcode.set) writeKeyRequest(out, header, context.level, scratch, options);
    else writeSetRequest(out, header, context.level, scratch, call.value, context.ttlMs, context.expiresAtMs);
  }
  attempt.opcode = header.opcode;
  TERMS.appendTo(out, start);
}

function writeBatch(
  out: OutgoingBuffer,
  header: FrameHeader,
  { request, context }: Call,
  frame: readonly Call[],
): void {
  if (request.opcode === Opcode.set) {
    header.opcode = Opcode.setMany;
    const entries = frame.map(({ key, value }) => [key, value] as const);
    writeSetManyRequest(out, header, context.level, entries, context.ttlMs, context.expiresAtMs);
    return;
  }
  header.opcode = request.opcode === Opcode.get ? Opcode.getMany : Opcode.deleteMany;
  const keys = frame.map(({ key }) => key);
  writeGetManyRequest(out, header, context.level, keys);
}
