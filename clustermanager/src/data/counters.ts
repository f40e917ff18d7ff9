import type { ConsistencyLevel, OperationOptions } from '@memdb/client';
import type { Principal } from '../auth/tokens.js';
import type { RequestedExpiry } from '../requests/expiry.js';
import type { Answer } from '../requests/idempotency.js';
import { failureAnswer } from '../requests/idempotency.js';
import { dataProblemOf } from '../requests/problem.js';
import type { DataContext } from './data-context.js';
import { getDataClient } from './data-context.js';

export interface CounterAddRequest extends RequestedExpiry {
  readonly name: Uint8Array;
  readonly amount: bigint;
  readonly consistency: ConsistencyLevel;
}

/** Adds to a counter. The body of the answer is the counter's value, empty at consistency `one`, or a problem document. */
export async function addToCounter(
  context: DataContext,
  principal: Principal,
  { name, amount, consistency, ttlMs, expiresAt }: CounterAddRequest,
  options: OperationOptions,
): Promise<Answer> {
  try {
    const counter = (await getDataClient(context, principal)).counter(name, { ttlMs, expiresAt });
    const sum = await counter.add(amount, { ...options, consistency });
    return { status: 200, contentType: 'text/plain', body: `${sum ?? ''}`, mayRetry: false };
  } catch (error) {
    return failureAnswer(dataProblemOf(error));
  }
}

export interface TryAddRequest extends RequestedExpiry {
  readonly name: Uint8Array;
  readonly amount: bigint;
  readonly max: bigint;
}

/** The body of the answer to a bounded add. As in requests, a number beyond 2^53 is text. */
export interface TryAddBody {
  readonly added: boolean;
  readonly remaining: number | string;
  readonly retryAfterMs?: number | undefined;
}

/** Adds to a counter if the amount fits. A refusal is an answer too, so the same idempotency key never counts later. */
export async function tryAddToCounter(
  context: DataContext,
  principal: Principal,
  { name, amount, max, ttlMs, expiresAt }: TryAddRequest,
  options: OperationOptions,
): Promise<Answer> {
  try {
    const counter = (await getDataClient(context, principal)).counter(name, { ttlMs, expiresAt });
    const { added, remaining, retryAfterMs } = await counter.tryAdd(amount, { ...options, max });
    const shown = remaining <= Number.MAX_SAFE_INTEGER ? Number(remaining) : `${remaining}`;
    const body: TryAddBody = { added, remaining: shown, retryAfterMs };
    return {
      status: 200,
      contentType: 'application/json',
      body: JSON.stringify(body),
      mayRetry: false,
      isRefusal: !added,
    };
  } catch (error) {
    return failureAnswer(dataProblemOf(error));
  }
}
