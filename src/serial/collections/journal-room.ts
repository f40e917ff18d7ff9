import type { Store } from '../../storage/store.js';

/** Between these shares of live data, buckets keep less and less of their dead records. */
const [PRESSED_SHARE, SHORT_SHARE] = [0.72, 0.9];
/** All journals together get their checkpoints at this share of the memory, which then hold up to a sixteenth. */
const JOURNAL_SHARE: number = 1 / 128;
const JOURNAL_BYTES_MIN: number = 1024 * 1024;

/**
 * How hard checkpoints should work to free memory, from 0 to 1. The dead records of the log are no reason, since a checkpoint
 * makes more of them. Hot path.
 */
export function memoryPressureOf(store: Store): number {
  const max = store.bounds.memoryBytesMax;
  if (store.evicts) return Number(store.isShortOfMemory);
  if (max === 0 || store.accountedBytes < PRESSED_SHARE * max) return 0;
  return Math.max(0, Math.min(1, (store.liveBytes / max - PRESSED_SHARE) / (SHORT_SHARE - PRESSED_SHARE)));
}

/** The size at which each of so many journals gets its checkpoint at the latest. */
export function journalBytesMaxOf({ bounds }: Store, journals: number): number {
  const bytes = JOURNAL_SHARE * (bounds.memoryBytesMax || Number.POSITIVE_INFINITY);
  return Math.max(Math.min(bytes, JOURNAL_BYTES_MIN), bytes / Math.max(1, journals));
}
