import {
  decodeSerialRequest,
  FRAME_BYTES_FLOOR,
  FRAME_HEADER_BYTES,
  frameOpcode,
  maxFrameBytes,
  TERMS_BYTES_MAX,
  termsBytes,
  VALUE_BYTES_HARD_MAX,
} from '@memdb/protocol';
import { beginsWithLongCommands } from '../model/long-commands.js';
import { hasCommands } from '../model/operation-table.js';
import { SEGMENT_OVERHEAD_BYTES } from '../storage/log/segment-sizes.js';
import type { RequestLimits } from './refusals.js';

/** Room in a segment for the record of a page, and for the commands around an element. */
const ELEMENT_OVERHEAD_BYTES: number = 8 * 1024;

/** The longest element that fits a segment. */
export function elementBytesMax(segmentBytes: number): number {
  return Math.min(VALUE_BYTES_HARD_MAX, segmentBytes - SEGMENT_OVERHEAD_BYTES) - ELEMENT_OVERHEAD_BYTES;
}

/** The longest frame that a node reads from a client. */
export function longFrameBytesMax({ keyBytesMax, valueBytesMax }: RequestLimits, segmentBytes: number): number {
  return Math.max(
    maxFrameBytes(keyBytesMax, valueBytesMax) + TERMS_BYTES_MAX,
    elementBytesMax(segmentBytes) + ELEMENT_OVERHEAD_BYTES / 2,
  );
}

/** Whether a client's frame is longer than `limits.max_value` allows, and does not lift that limit. Hot path. */
export function isFrameTooLarge(
  limits: () => RequestLimits,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): boolean {
  if (end - start <= FRAME_BYTES_FLOOR) return false;
  const { keyBytesMax, valueBytesMax } = limits();
  const bodyEnd = end - termsBytes(view, start);
  if (bodyEnd - start <= maxFrameBytes(keyBytesMax, valueBytesMax)) return false;
  if (!hasCommands(frameOpcode(view, start))) return true;
  const { value } = decodeSerialRequest(bytes, view, start + FRAME_HEADER_BYTES, bodyEnd, false, true);
  return value === undefined || !beginsWithLongCommands(value);
}
