import type { WireStamp } from '@memdb/protocol';
import {
  type BodyWriter,
  byteText,
  compareStamps,
  STAMP_BYTES,
  stampCounter,
  stampNode,
  viewOf,
} from '@memdb/protocol';
import { ENTRY_ID_BYTES } from './record.js';

/**
 * What a replica says of a counter in a scan: for each entry and removal, and for the register, its id (u16 node, u64 generation;
 * zeros for the register), its stamp, and whether it counts.
 */
export function appendScannedRecord(
  body: BodyWriter,
  node: number,
  generation: number,
  stamp: WireStamp,
  counts: boolean,
): void {
  body.u16(node).u64(generation).stamp(stamp).flag(counts);
}

const RECORD_BYTES = ENTRY_ID_BYTES + STAMP_BYTES + 1;

/** Whether a counter exists by the records of several replicas. The newest of each id decides, and a removal beats its own entry. */
export function isCounterAlive(replicas: readonly Uint8Array[]): boolean {
  const newest = new Map<string, WireStamp & { readonly counts: boolean }>();
  for (const records of replicas) {
    const view = viewOf(records);
    for (let at = 0; at + RECORD_BYTES <= records.length; at += RECORD_BYTES) {
      const id = byteText(records.subarray(at, at + ENTRY_ID_BYTES));
      const [counter, node] = [stampCounter(view, at + ENTRY_ID_BYTES), stampNode(view, at + ENTRY_ID_BYTES)];
      const counts = records[at + RECORD_BYTES - 1] === 1;
      const known = newest.get(id);
      const order = known === undefined ? 1 : compareStamps(counter, node, known.counter, known.node);
      if (order > 0 || (order === 0 && !counts)) newest.set(id, { counter, node, counts });
    }
  }
  return [...newest.values()].some(({ counts }) => counts);
}
