import { FRAME_HEADER_BYTES, type FrameHeader, writeFrameHeader } from './frame.js';
import type { OutgoingBuffer } from './outgoing-buffer.js';

/** Appends a whole frame whose body is already encoded. */
export function writeFrame(out: OutgoingBuffer, header: FrameHeader, body?: Uint8Array): void {
  const at = out.reserve(FRAME_HEADER_BYTES);
  if (body !== undefined) out.append(body);
  finishFrame(out, at, header);
}

/** Writes the header of the frame that begins at `at` and ends at `out.end`. Hot. */
export function finishFrame(out: OutgoingBuffer, at: number, header: FrameHeader): void {
  const { opcode, flags, correlation, deadlineMs, counter, epoch } = header;
  const bodyBytes = out.end - at - FRAME_HEADER_BYTES;
  writeFrameHeader(out.view, at, bodyBytes, opcode, flags, correlation, deadlineMs, counter, epoch);
}
