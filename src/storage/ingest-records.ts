import { ProtocolError } from '@memdb/protocol';
import { lengthOf, paddedRecordBytes, RECORD_HEADER_BYTES, recordKindLength } from '../model/record.js';
import { StorageError } from './log/storage-error.js';
import type { Store } from './store.js';

/**
 * Stores the log records `bytes[start, end)` that this node fetched from a peer. A checksum depends on where its record lies, so the
 * peer computes each as if they began a segment (offset 0, generation 0). `isJoining` is true if they are part of a partition transfer
 * to this node. Returns false if the log has no space, and throws `ProtocolError` if a record does not verify. The first records may
 * be stored even then.
 */
export function ingestRecords(
  store: Store,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
  isJoining: boolean = false,
): boolean {
  try {
    const source = isJoining ? 'transfer' : 'relay';
    // The log has only two segments ready, so it might never have space for a long reply with large records at once.
    for (let from = start; ;) {
      const to = endOfPiece(view, from, end, store.recordBytesMax / 2);
      const run = {
        bytes,
        view,
        start: from,
        end: to,
        generation: 0,
        offset: from - start,
        source,
        wallMs: 0,
      } as const;
      if (!store.ingestRun(run, () => {})) return false;
      if (to === end) return true;
      from = to;
    }
  } catch (error) {
    if (error instanceof StorageError && error.code === 'bad-run') {
      throw new ProtocolError('bad-request', start, error.message);
    }
    throw error;
  }
}

/** The end of the first record, and of those after it that fit into `bytesMax` with it. Damage is left for the store to find. */
function endOfPiece(view: DataView, start: number, end: number, bytesMax: number): number {
  if (end - start <= bytesMax) return end;
  for (let at = start; end - at >= RECORD_HEADER_BYTES;) {
    const size = paddedRecordBytes(lengthOf(recordKindLength(view, at)));
    if (size < RECORD_HEADER_BYTES) break;
    if (at !== start && at + size - start > bytesMax) return at;
    at += size;
  }
  return end;
}
