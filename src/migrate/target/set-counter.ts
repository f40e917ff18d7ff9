import { type Client, type Counter, MemDbError } from '@memdb/client';
import { type CounterParts, compareStamps, countOperations, SerialContent, viewOf } from '@memdb/protocol';
import { readRegister } from '../../model/counter-register.js';
import type { CounterSum } from '../entry.js';
import { ATTEMPTS_MAX, withRetries } from './attempt.js';
import type { ReadOptions } from './read-key.js';

export interface CounterOptions extends Pick<ReadOptions, 'client' | 'timeoutMs'> {
  /** Of the reads. Default: `quorum`. */
  readonly consistency?: 'quorum' | 'all';
}

/** A sum that was read from a cluster. */
interface HeldSum extends CounterSum {
  readonly serial: bigint;
}

export const ZERO_SUM: HeldSum = { value: 0n, serial: 0n };

/** A plain add has got no answer, so it may count or not. */
export class PlainAddInDoubt extends Error {}

const COUNTER_ERRORS: readonly string[] = ['bad-request', 'key-too-large', 'counter-overflow', 'not-supported'];

/** Whether an error concerns one counter, and not the cluster. */
export function isCounterError(error: unknown): error is MemDbError {
  return error instanceof MemDbError && COUNTER_ERRORS.includes(error.code);
}

export function isZero({ value, serial = 0n }: CounterSum): boolean {
  return value === 0n && serial === 0n;
}

/** Whether a cluster has a sum of a source, as far as that tells its serial adds. */
export function isSameSum(held: CounterSum, { value, serial = held.serial }: CounterSum): boolean {
  return held.value === value && held.serial === serial;
}

/** What the adds of a counter sum to, by their expiry. */
export async function readValues(
  { client, timeoutMs, consistency = 'quorum' }: CounterOptions,
  name: Uint8Array,
): Promise<CounterParts> {
  const parts = await withRetries(() => client.counter(name).parts({ consistency, timeoutMs }));
  return new Map(parts.map(({ value, expiresAt }) => [expiresAt?.getTime() ?? 0, value]));
}

/** Reads a counter with the serial part of each sum, and leaves out the sums that are 0. */
export async function readCounter(options: CounterOptions, name: Uint8Array): Promise<Map<number, HeldSum>> {
  // This read also leaves the register at a majority.
  const before = await readValues(options, name);
  const register: CounterParts = before.size === 0 ? before : await readNewestRegister(options, name);
  const after = register.size === 0 ? before : await readValues(options, name);
  const sums = [...after].map(([expiresAtMs, value]) => {
    const [earlier, serial] = [before.get(expiresAtMs) ?? 0n, register.get(expiresAtMs) ?? 0n];
    // Serial adds between the reads must not look like plain ones.
    const isPassed = (earlier <= serial && serial <= value) || (value <= serial && serial <= earlier);
    return [expiresAtMs, { value: isPassed ? serial : value, serial }] as const;
  });
  return new Map(sums.filter(([, sum]) => !isZero(sum)));
}

async function readNewestRegister({ client, timeoutMs }: CounterOptions, name: Uint8Array): Promise<CounterParts> {
  const counter = client.counter(name);
  const states = await Promise.all(
    Array.from({ length: client.topology?.replicas ?? 1 }, (_, replica) =>
      withRetries(() => counter.replicaState(replica, { timeoutMs })),
    ),
  );
  const [newest] = states
    .filter((state) => state !== undefined)
    .sort(({ accepted: one }, { accepted: other }) => compareStamps(other.counter, other.node, one.counter, one.node));
  if (newest?.content !== SerialContent.value) return new Map();
  const { value, operations, expiresAtMs } = newest;
  return readRegister(viewOf(value), 0, value.length, countOperations(operations), expiresAtMs);
}

/**
 * Takes a counter's sum with one expiry from `held` to `wanted`, with an add of each kind. A register takes more room than an
 * entry, and `tryAdd` and serial adds answer by its sum. Assumes that no other program changes the counter meanwhile.
 */
export async function setSum(
  options: CounterOptions,
  name: Uint8Array,
  expiresAtMs: number,
  held: HeldSum,
  wanted: CounterSum,
): Promise<void> {
  const { client, timeoutMs } = options;
  const counter = client.counter(name, expiresAtMs === 0 ? {} : { expiresAt: new Date(expiresAtMs) });
  // A source that does not tell the kind of its adds gets a serial one.
  const amount = wanted.serial === undefined ? wanted.value - held.value : wanted.serial - held.serial;
  if (amount !== 0n) {
    await addExactlyOnce(client, counter, amount, timeoutMs);
    // That may have decided an add of an interrupted run too. A sum that has expired meanwhile is absent.
    const expected = held.value + amount;
    const excess = ((await readValues(options, name)).get(expiresAtMs) ?? expected) - expected;
    if (excess !== 0n) await addExactlyOnce(client, counter, -excess, timeoutMs);
  }
  const rest = wanted.value - held.value - amount;
  if (rest !== 0n && !(await addPlainly(counter, rest, timeoutMs)))
    await addExactlyOnce(client, counter, rest, timeoutMs);
}

/** False if the counter has no room for another entry, though its register may have. */
async function addPlainly(counter: Counter, amount: bigint, timeoutMs: number): Promise<boolean> {
  try {
    await withRetries(() => counter.add(amount, { consistency: 'quorum', timeoutMs }));
    return true;
  } catch (error) {
    if (!(error instanceof MemDbError)) throw error;
    if (error.outcome === 'unknown') throw new PlainAddInDoubt(error.message, { cause: error });
    if (error.code === 'not-supported') return false;
    throw error;
  }
}

/**
 * Adds `amount` exactly once. After an unknown outcome, it has the cluster resolve the operation, and repeats the add
 * only if it was not applied.
 */
async function addExactlyOnce(client: Client, counter: Counter, amount: bigint, timeoutMs: number): Promise<void> {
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
