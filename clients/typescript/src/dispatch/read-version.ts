import { keyHash, Opcode, STAMP_BYTES, stampCounter, stampNode } from '@memdb/protocol';
import type { ReadVersion } from '../request/queued-call.js';

/** The offset of the stamp in the body of a reply to `quorumGet`. */
const QUORUM_STAMP_OFFSET = 4;

/** The version that the reply to a read shows, whose body is `bytes[start, end)`. */
export function readVersionOf(
  opcode: number,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): ReadVersion {
  const isStamped =
    opcode === Opcode.get ||
    opcode === Opcode.contains ||
    opcode === Opcode.query ||
    opcode === Opcode.spaceQuery ||
    opcode === Opcode.quorumGet;
  const at = opcode === Opcode.quorumGet ? start + QUORUM_STAMP_OFFSET : start;
  if (isStamped && at + STAMP_BYTES <= end) return { counter: stampCounter(view, at), node: stampNode(view, at) };
  return { counter: -1, node: keyHash(bytes, view, start, end - start, 0) };
}
