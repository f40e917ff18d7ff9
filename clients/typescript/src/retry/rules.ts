import type { MemDbError } from '@memdb/protocol';
import type { Session } from '../connection/session.js';
import type { Turn } from '../connection/turn.js';
import type { Call, Event, Retries, Step } from '../request/call.js';
import type { OperationIds } from './operation-ids.js';

// What the retries of all kinds of calls share, and those of the calls that need no more: reads, and requests that are never repeated.

/** A write is not sent in this last part of its time, or in the last eighth if that is less. */
const LAST_ANSWER_MS = 200;
const LAST_ANSWER_SHARE = 0.125;
/** A call that does not wait for a majority fails after this many passes over the replicas. */
const IMPATIENT_PASSES = 2;

export const SEND: Step = { to: 'send' };
export const WAIT: Step = { to: 'wait' };

/** What the rules read of their client. */
export interface RetryContext {
  readonly session: Session;
  readonly turn: Turn;
  readonly ids: OperationIds;
  /** How often the client's diskless cluster has restarted without its data. */
  readonly era: number;
  /** The number of replicas of a key. */
  readonly replicas: number;
}

/** No attempt begins from then on. A write that is unanswered at its deadline would turn a clear refusal into `unknown`. */
export function lastAttemptAt({ hasEffect, deadlineAt, context }: Call): number {
  return deadlineAt - (hasEffect ? Math.min(LAST_ANSWER_MS, context.timeoutMs * LAST_ANSWER_SHARE) : 0);
}

/** Whether another attempt is safe and may help. */
export function mayRetry(call: Call, error: MemDbError, { replicas }: RetryContext): boolean {
  if (error.isLasting || !error.retryable || (error.outcome === 'unknown' && !call.retries.isRepeatable)) return false;
  return (
    error.code !== 'unavailable' || call.context.waitsForMajority || call.failures + 1 < IMPATIENT_PASSES * replicas
  );
}

/** Whether the next attempt needs no back-off, since only this node has failed, and another replica has not been asked yet. */
export function isRetriedAtOnce(call: Call, event: Event, { replicas, session }: RetryContext, bound: number): boolean {
  if (event.is === 'answer' || event.is === 'left') return true;
  const { code, outcome } = event.error;
  if (call.request.hasId === true && outcome === 'unknown') return call.failures === 0;
  if (event.is === 'lost' || (code === 'operation-forgotten' && call.failures < replicas)) return true;
  if (code === 'clock-ahead') return bound !== 0 && session.counter >= bound;
  return (code === 'shutting-down' || code === 'not-replica') && call.failures + 1 < replicas;
}

/** A read is sent again after any failure that may pass, and a request with an effect only if that surely had none. */
export class SimpleRetries implements Retries {
  readonly isRepeatable: boolean;
  readonly #context: RetryContext;

  constructor(context: RetryContext, isRepeatable: boolean) {
    this.#context = context;
    this.isRepeatable = isRepeatable;
  }

  describe(): undefined {}

  onEvent(call: Call, _attempt: unknown, event: Event): void {
    if (event.is === 'answer') return;
    const goesOn = event.is === 'error' ? mayRetry(call, event.error, this.#context) : this.isRepeatable;
    if (!goesOn || call.isInternal) call.finalError = event.error;
  }

  next({ finalError }: Call): Step {
    return finalError === undefined ? SEND : { to: 'fail', error: finalError };
  }

  mayBePassed(): boolean {
    return false;
  }

  onEnded(_call: Call, error: MemDbError | undefined): MemDbError | undefined {
    return error;
  }
}
