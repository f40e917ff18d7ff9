import { type Client, MemDbError } from '@memdb/client';
import { ATTEMPTS_MAX, withRetries } from './attempt.js';

/** Reads a counter at quorum. */
export function counterValue(client: Client, name: Uint8Array, timeoutMs: number): Promise<bigint> {
  return withRetries(() => client.counter(name).get({ consistency: 'quorum', timeoutMs }));
}

/**
 * Sets a counter to `value` by adding the difference. Returns `kept` if `keepsExisting` and the counter is not 0, and
 * `same` if it has the value already. Assumes that no other program changes the counter meanwhile.
 */
export async function setCounter(
  client: Client,
  name: Uint8Array,
  value: bigint,
  keepsExisting: boolean,
  timeoutMs: number,
): Promise<'written' | 'same' | 'kept'> {
  for (const isSettled of [false, true]) {
    const held = await counterValue(client, name, timeoutMs);
    if (held !== 0n && keepsExisting) return 'kept';
    if (held === value) return 'same';
    // An add of an interrupted run may still be undecided. The first pass adds 0, which decides it.
    await addExactlyOnce(client, name, isSettled ? value - held : 0n, timeoutMs);
  }
  return 'written';
}

/**
 * Adds `amount` exactly once. After an unknown outcome, it has the cluster resolve the operation, and repeats the add
 * only if it was not applied.
 */
async function addExactlyOnce(client: Client, name: Uint8Array, amount: bigint, timeoutMs: number): Promise<void> {
  for (let left = ATTEMPTS_MAX; ; left--) {
    try {
      await withRetries(() => client.counter(name).add(amount, { consistency: 'serial', timeoutMs }));
      return;
    } catch (error) {
      const operationId = error instanceof MemDbError ? error.operationId : undefined;
      if (operationId === undefined || left === 1) throw error;
      const settlement = await withRetries(() => client.resolve(operationId, { timeoutMs }));
      if (settlement === 'applied') return;
      if (settlement === 'unknown') throw error;
    }
  }
}
