import type { ReplyError } from '../requests/replies.js';
import { ERROR_BY_STORE_ADMISSION_RESULT, MAX_ENTRIES_REACHED } from '../requests/write-errors.js';
import type { Store } from '../storage/store.js';

/** About what the tombstone of a serial key takes. Less than this share of the memory leaves no segment worth compacting. */
const [TOMBSTONE_BYTES, FREEABLE_SHARE_MIN] = [160, 1 / 1024];

/** Whether nothing that this node does by itself will make room for a write that it has refused with `error`. */
export function isLastingLimit(store: Store, evicts: boolean, wallMs: number, { message }: ReplyError): boolean {
  if (evicts) return false;
  if (message === MAX_ENTRIES_REACHED.message) return store.expired.bytes(false) === 0;
  if (message !== ERROR_BY_STORE_ADMISSION_RESULT['memory-full'].message) return false;
  // A write that compaction can make room for has waited for that, and is not refused. So only purges and expiry could help.
  if (
    store.pages.hasUnfreedPages ||
    store.tombstones * TOMBSTONE_BYTES > FREEABLE_SHARE_MIN * store.bounds.memoryBytesMax
  )
    return false;
  let expiring = -store.tombstones;
  let isAnyDue = false;
  for (let partition = store.placement.partitions - 1; partition >= 0; partition--) {
    expiring += store.partitionVersions.purgeableKeyCountOf(partition);
    isAnyDue ||= store.partitionVersions.mayHaveDeletedOrExpired(partition, wallMs);
  }
  return expiring <= 0 || !isAnyDue;
}
