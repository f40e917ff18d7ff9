import { MemDbError } from '@memdb/client';

/** How many times a request is tried. Within each attempt, the client itself retries until its timeout. */
export const ATTEMPTS_MAX = 5;

/** Retries `work` after retryable errors that had no effect. */
export async function withRetries<Result>(work: () => Promise<Result>): Promise<Result> {
  for (let left = ATTEMPTS_MAX; ; left--) {
    try {
      return await work();
    } catch (error) {
      const isWorthIt = error instanceof MemDbError && error.retryable && error.outcome === 'not-applied';
      if (left === 1 || !isWorthIt) throw error;
    }
  }
}
