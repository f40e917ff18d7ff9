import type { MemDbError } from '@memdb/protocol';
import type { Timers } from '../ports.js';
import { onAbort } from './on-abort.js';

/** Stops waiting for `work` after `leftMs`, or when the signal fires, and then rejects with the result of `errorOf`. */
export function inTime<Result>(
  timers: Timers,
  leftMs: number,
  signal: AbortSignal | undefined,
  work: () => Promise<Result>,
  errorOf: () => MemDbError,
): Promise<Result> {
  if (signal?.aborted === true || leftMs <= 0) return Promise.reject(errorOf());
  return new Promise((resolve, reject) => {
    const end = <Given>(settle: (given: Given) => void, given: Given): void => {
      timers.stop(timer);
      stopListening();
      settle(given);
    };
    const giveUp = (): void => end(reject, errorOf());
    const timer = timers.start(leftMs, giveUp);
    const stopListening = onAbort(signal, giveUp);
    work().then(
      (result) => end(resolve, result),
      (error) => end(reject, error),
    );
  });
}
