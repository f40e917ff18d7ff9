import type { Random, Timers } from '../ports.js';
import { onAbort } from './on-abort.js';

export const RETRY_FIRST_MS = 4;
export const RETRY_MAX_MS = 200;

/**
 * Exponential back-off in milliseconds, from `firstMs` up to `maxMs`. Half of it is random, so that clients that were
 * refused together do not return together.
 */
export function backoffMs(failures: number, firstMs: number, maxMs: number, random: Random): number {
  const full = Math.min(maxMs, firstMs * 2 ** Math.min(failures, 16));
  return full / 2 + (full / 2) * (random.uint32() / 4294967296);
}

/** Resolves after `delayMs`, or as soon as `signal` fires. */
export function pause(timers: Timers, delayMs: number, signal: AbortSignal | undefined): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      timers.stop(timer);
      stopListening();
      resolve();
    };
    const timer = timers.start(delayMs, end);
    const stopListening = onAbort(signal, end);
  });
}
