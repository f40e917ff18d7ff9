import type { ReplyError } from '../requests/replies.js';
import { ERROR_BY_STORE_ADMISSION_RESULT, MAX_ENTRIES_REACHED } from '../requests/write-errors.js';
import type { Store } from '../storage/store.js';

/** Whether nothing that this node does by itself will make room for a write that it has refused with `error`. */
export function isLastingLimit(store: Store, evicts: boolean, wallMs: number, { message }: ReplyError): boolean {
  if (evicts) return false;
  if (message === MAX_ENTRIES_REACHED.message) return store.expired.bytes(false) === 0;
  if (message !== ERROR_BY_STORE_ADMISSION_RESULT['memory-full'].message) return false;
  for (let partition = store.placement.partitions - 1; partition >= 0; partition--)
    if (store.partitionVersions.mayHaveDeletedOrExpired(partition, wallMs)) return false;
  // A write that compaction can make room for has waited for that, and is not refused.
  return true;
}
