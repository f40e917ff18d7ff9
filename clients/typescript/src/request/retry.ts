import type { MemDbError } from '@memdb/protocol';
import type { Random, Timers } from '../ports.js';
import { onAbort } from './on-abort.js';
import { Form, type Operation } from './operation.js';

export const RETRY_FIRST_MS = 4;
export const RETRY_MAX_MS = 200;
/**
 * An operation that keeps getting `unavailable` fails after this many passes over the replicas, without waiting for the
 * deadline.
 */
const UNAVAILABLE_ROUNDS = 2;
/** A refused write is not sent again in this last part of its time, or in the last eighth if that is less. */
const LAST_ANSWER_MS = 200;
const LAST_ANSWER_SHARE = 0.125;

/** Whether it is too late for a retry at `atMs`. A write that is unanswered at its deadline would turn a clear refusal into `unknown`. */
export function isTooLateToRetry(operation: Operation, atMs: number): boolean {
  return atMs >= lastRetryAt(operation);
}

export function lastRetryAt({ hasEffect, deadlineAt, timeoutMs }: Operation): number {
  return deadlineAt - (hasEffect ? Math.min(LAST_ANSWER_MS, timeoutMs * LAST_ANSWER_SHARE) : 0);
}

/** Whether another attempt is safe and may help. It is not safe for a write without a bound that may have been applied. */
export function mayRetry(operation: Operation, error: MemDbError): boolean {
  return (
    operation.form !== Form.own &&
    operation.role !== 'left' &&
    !error.isLasting &&
    error.retryable &&
    (error.outcome === 'not-applied' || operation.isRepeatable)
  );
}

/**
 * The delay before retrying after `error`, or undefined for no retry. `replicas` is the number of replicas of a key.
 */
export function retryDelayMs(
  operation: Operation,
  error: MemDbError,
  replicas: number,
  random: Random,
): number | undefined {
  if (!mayRetry(operation, error)) return undefined;
  const attempts = operation.attempts + 1;
  if (error.code === 'unavailable' && attempts >= replicas * UNAVAILABLE_ROUNDS) return undefined;
  // Only this node refuses, and another replica has not been asked yet.
  const isElsewhere = error.code === 'shutting-down' || error.code === 'not-replica';
  if (isElsewhere && attempts < replicas) return 0;
  return backoffMs(operation.attempts, RETRY_FIRST_MS, RETRY_MAX_MS, random);
}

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
