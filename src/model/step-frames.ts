import type { OutgoingBuffer } from '@memdb/protocol';
import type { Span } from './span.js';

/**
 * A frame is the body of a `query` or `execute` that carries many steps for an atomic database
 * (docs/design/atomic-databases.md#frames; PROTOCOL.md, "Commands").
 */

/** Stands in the place of the RESP version. Each step follows as its u32 length, and commands. */
export const FRAME_MARK = 0xff;

/** The first byte of the reply to a step. The reply to its commands follows the first two. */
export const StepStatus = {
  unchanged: 0,
  written: 1,
  'memory-full': 2,
  'too-many-keys': 3,
  /** It has not run, and must come as an operation of its own, with the sources of its scripts. */
  alone: 4,
  'database-full': 5,
} as const;

export function isFrame({ bytes, start, length }: Span): boolean {
  return length !== 0 && bytes[start] === FRAME_MARK;
}

/** Begins the reply to a step, and returns what `endStepReply` needs. Hot path. */
export function beginStepReply(out: OutgoingBuffer, status: number): number {
  const at = out.reserve(5);
  out.bytes[at + 4] = status;
  return at;
}

/** The buffer begins with the number of replies. Hot path. */
export function endStepReply({ view, end }: OutgoingBuffer, at: number): void {
  view.setUint32(at, end - at - 4, true);
  view.setUint32(0, view.getUint32(0, true) + 1, true);
}
