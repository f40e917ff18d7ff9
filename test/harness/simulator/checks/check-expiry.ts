import type { BrokenPromises } from './broken-promise.js';
import { byKey, type History, valueText } from './history.js';

/** Tolerance for the rounding of expiry times to milliseconds. */
export const ROUNDING_MS = 2;

/** How much too early, and too late, wrong clocks may make a value expire. */
export interface ClockErrors {
  readonly soonMs: number;
  readonly lateMs: number;
}

/**
 * No read returns an expired value. The coordinator fixes the expiry time while the write runs, so a read that began
 * after the latest possible expiry must not return it (docs/design/quorum.md#expiry-and-eviction). `checkRegular`
 * detects values that expire too early.
 */
export function checkExpiry(history: History, { lateMs }: ClockErrors, broken: BrokenPromises): void {
  const expiring = byKey(history.writes.filter(({ ttlMs }) => ttlMs > 0));
  for (const { key, content, begunMs } of history.reads) {
    if (content.kind !== 'value' || content.value === '') continue;
    const write = expiring.get(key)?.find(({ value }) => value === content.value);
    // An unacknowledged write may have reached its coordinator at any later time.
    if (write?.outcome !== 'acknowledged') continue;
    const latestMs = write.answeredMs + write.ttlMs + ROUNDING_MS + lateMs;
    if (begunMs > latestMs) {
      broken.add(`${valueText(content.value)} was read at ${begunMs} although it expired by ${latestMs}`, key);
    }
  }
}
