import { ProtocolError } from '@memdb/protocol';
import { StorageError } from './log/storage-error.js';
import type { Store } from './store.js';

/**
 * Stores the log records `bytes[start, end)` that this node fetched from a peer. A checksum depends on where its
 * record lies, so the peer computes each as if the record began a segment (offset 0, generation 0). Stores nothing if the log has no space (returns false) or a record does not verify (throws
 * `ProtocolError`). `isJoining` is true if they are part of a partition transfer to this node.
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
    return store.ingestRun({ bytes, view, start, end, generation: 0, offset: 0, source, wallMs: 0 }, () => {});
  } catch (error) {
    if (error instanceof StorageError && error.code === 'bad-run') {
      throw new ProtocolError('bad-request', start, error.message);
    }
    throw error;
  }
}
