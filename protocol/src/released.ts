/** Exports that MemDB itself does not use. They are kept because they were released, so others may import them. */
import type { WireFloor } from './audit-messages.js';
import { FRAME_HEADER_BYTES, readCounter, writeCounter } from './frame.js';
import { TOPOLOGY_BYTES_MAX } from './limits.js';
import type { OperationId } from './operation-ids.js';
import { STAMP_BYTES, stampCounter, stampNode, writeStamp } from './stamp.js';

/** Encoded size of a purge watermark ("floor") in anti-entropy messages, without its part for Paxos-managed keys. */
export const AUDIT_FLOOR_BYTES: number = STAMP_BYTES + 8;
/** Encoded size of one key version in an anti-entropy ("audit") message. */
export const AUDIT_VERSION_BYTES = 16;
export const EPOCH_FRAME_BYTES_MAX: number = FRAME_HEADER_BYTES + 2 * 16 + 4 + TOPOLOGY_BYTES_MAX;
export const KEY_BYTES_DEFAULT_MAX = 4096;
export const REPLICA_PAGE_FIXED_BYTES = 24;
export const VALUE_BYTES_DEFAULT_MAX: number = 8 * 1024 * 1024;

export function isSameOperation(a: OperationId, b: OperationId): boolean {
  return a.sequence === b.sequence && a.sessionLow === b.sessionLow && a.sessionHigh === b.sessionHigh;
}

/** Writes a purge watermark ("floor"), up to which tombstones are erased, without its part for Paxos-managed keys. */
export function writeFloor(view: DataView, at: number, watermark: WireFloor): void {
  writeStamp(view, at, watermark.counter, watermark.node);
  writeCounter(view, at + STAMP_BYTES, watermark.cutoffMs);
}

/** Reads a purge watermark ("floor"), up to which tombstones are erased, without its part for Paxos-managed keys. */
export function readFloor(view: DataView, at: number): WireFloor {
  return { counter: stampCounter(view, at), node: stampNode(view, at), cutoffMs: readCounter(view, at + STAMP_BYTES) };
}
