import { showBytes } from '../model/byte-text.js';
import { SHORT_OF_MEMORY_SHARE } from '../model/limits.js';
import type { Store } from '../storage/store.js';
import type { NodeOptions } from './options.js';

/** Names the meta record which says that the data has once fitted a derived `storage.max_memory`. */
const HAS_FITTED_META = 'fits-derived-limit';

/**
 * Decides at a start whether a derived `storage.max_memory` is in force. Data that grew without a limit may be too much for it, and
 * the node must go on taking writes. Once the data has fitted, the limit holds for good. Returns a warning if it does not hold.
 */
export function waiveDerivedLimit(store: Store, { config: { storage }, part }: NodeOptions): string | undefined {
  if (storage.isMemoryDerived !== true || store.meta(HAS_FITTED_META) !== undefined) return undefined;
  const limitBytes = storage.memoryBytesMax / (part?.processes ?? 1);
  if (store.liveBytes > SHORT_OF_MEMORY_SHARE * limitBytes)
    return `its ${showBytes(store.liveBytes)} of data are too much for the ${showBytes(limitBytes)} that fit its memory, so it runs without a limit, and the kernel may end it: give it more memory or delete data, and restart it, or set storage.max_memory`;
  store.putMeta(HAS_FITTED_META, Uint8Array.of(1));
  return undefined;
}
