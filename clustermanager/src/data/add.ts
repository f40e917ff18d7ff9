import { MemDbError, type OperationOptions } from '@memdb/client';
import { type Answer, failureAnswer } from '../requests/idempotency.js';
import { dataProblemOf } from '../requests/problem.js';
import type { DataContext } from './data-context.js';
import { getDataKeys, type KeysCaller } from './data-keys.js';

/**
 * Atomically adds to a key's integer value. The body of the answer is the sum, or a problem document.
 */
export async function addToValue(
  context: DataContext,
  caller: KeysCaller,
  key: Uint8Array,
  amount: bigint,
  options: OperationOptions,
): Promise<Answer> {
  try {
    const { sum } = await (await getDataKeys(context, caller)).change(key, { then: { add: amount } }, options);
    if (sum === undefined) throw new MemDbError('counter-overflow', 'The sum would leave the range of 64 bits.');
    return { status: 200, contentType: 'application/octet-stream', body: `${sum}`, mayRetry: false };
  } catch (error) {
    return failureAnswer(dataProblemOf(error));
  }
}
