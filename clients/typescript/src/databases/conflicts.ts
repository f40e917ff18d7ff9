import { MemDbError } from '@memdb/protocol';
import type { Random } from '../ports.js';
import { backoffMs } from '../request/retry.js';

// What transactions and updates share: both run a function again after a conflict.

/**
 * The longest pause after each conflict of a call, in runs. It first grows, so that few of many rivals are awake. It then shrinks, so
 * that those are mostly the calls which have lost most often.
 */
const PAUSE_RUNS: readonly number[] = [1, 4, 16, 64, 16, 4, 1];
const PAUSE_MAX_MS = 500;
/** A transaction that runs again keeps its turn for at most this long. Its function may be waiting for a later one. */
export const TURN_MS_MAX = 250;

/** `runMs` is the time of the run that has met the conflict. */
export function pauseAfterConflicts(earlier: number, runMs: number, random: Random): number {
  return backoffMs(0, (PAUSE_RUNS[earlier] ?? 1) * Math.max(1, runMs), PAUSE_MAX_MS, random);
}

/** The error of a transaction or an update that has written nothing by its deadline, or when its signal has fired. */
export function unfinishedError(
  noun: string,
  { timeoutMs, signal, conflicts }: { timeoutMs: number; signal: AbortSignal | undefined; conflicts: number },
  reason: string | undefined,
): MemDbError {
  const outcome = 'not-applied';
  if (signal?.aborted === true)
    return new MemDbError('aborted', `The ${noun} was aborted. It had no effect.`, { outcome, cause: signal.reason });
  const changes = `other writes changed the keys that it had read ${conflicts === 1 ? 'once' : `${conflicts} times`}`;
  const why = reason ?? (conflicts === 0 ? 'its function, or a read, took too long' : changes);
  const message = `The ${noun} did not finish within ${timeoutMs} ms (timeoutMs): ${why}. It had no effect.`;
  return new MemDbError('timeout', message, { outcome });
}
