import type { Counter } from '@memdb/client';
import { type Client, MemDbError } from '@memdb/client';
import type { CounterParts } from '@memdb/protocol';
import { ATTEMPTS_MAX, withRetries } from './attempt.js';

const COUNTER_ERRORS: readonly string[] = ['bad-request', 'key-too-large', 'counter-overflow', 'not-supported'];

/** Whether an error concerns one counter, and not the cluster. */
export function isCounterError(error: unknown): error is MemDbError {
  return error instanceof MemDbError && COUNTER_ERRORS.includes(error.code);
}

/** Reads a counter, and leaves out the parts that are 0. */
export async function counterParts(
  client: Client,
  name: Uint8Array,
  timeoutMs: number,
  consistency: 'quorum' | 'all' = 'quorum',
): Promise<CounterParts> {
  const parts = await withRetries(() => client.counter(name).parts({ consistency, timeoutMs }));
  return new Map(
    parts.filter(({ value }) => value !== 0n).map(({ value, expiresAt }) => [expiresAt?.getTime() ?? 0, value]),
  );
}

/**
 * Sets a counter's part with this expiry to `value` by adding the difference. Returns `kept` if `keepsExisting` and the part is not 0, and
 * `same` if it has the value already. Assumes that no other program changes the counter meanwhile.
 */
export async function setCounter(
  client: Client,
  name: Uint8Array,
  value: bigint,
  keepsExisting: boolean,
  timeoutMs: number,
  expiresAtMs = 0,
): Promise<'written' | 'same' | 'kept'> {
  const counter = client.counter(name, expiresAtMs === 0 ? {} : { expiresAt: new Date(expiresAtMs) });
  for (const isSettled of [false, true]) {
    const held = (await counterParts(client, name, timeoutMs)).get(expiresAtMs) ?? 0n;
    if (held !== 0n && keepsExisting) return 'kept';
    if (held === value) return 'same';
    // An add of an interrupted run may still be undecided. The first pass adds 0, which decides it.
    await addExactlyOnce(client, counter, isSettled ? value - held : 0n, timeoutMs);
  }
  return 'written';
}

/**
 * Adds `amount` exactly once. After an unknown outcome, it has the cluster resolve the operation, and repeats the add
 * only if it was not applied.
 */
export async function addExactlyOnce(
  client: Client,
  counter: Counter,
  amount: bigint,
  timeoutMs: number,
): Promise<void> {
  for (let left = ATTEMPTS_MAX; ; left--) {
    try {
      await withRetries(() => counter.add(amount, { consistency: 'serial', timeoutMs }));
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
