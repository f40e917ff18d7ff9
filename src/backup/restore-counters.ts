import type { Client } from '@memdb/client';
import type { CounterParts } from '@memdb/protocol';
import { sumOfParts } from '@memdb/protocol';
import { counterParts, setCounter } from '../migrate/target/set-counter.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import { showValue } from '../terminal/value-text.js';
import type { CounterValue } from './counter-totals.js';

/** How many counters are restored concurrently. */
const COUNTERS_IN_FLIGHT = 64;

/** `refuse`: the cluster must be empty. `merge`: existing keys are kept. `overwrite`: the backup wins. */
export type ExistingKeysPolicy = 'refuse' | 'merge' | 'overwrite';

/** How many counters of a backup were written, and how many were left unchanged. */
export interface CounterCounts {
  readonly countersWritten: number;
  readonly countersKept: number;
  /** How many of the kept ones have another value than in the backup. */
  readonly countersDiffering: number;
}

interface CounterOptions {
  readonly client: Client;
  readonly existing: ExistingKeysPolicy;
  readonly timeoutMs: number;
  readonly onWarning: (text: string) => void;
}

/**
 * Sets every counter to its sum for each expiry in the backup. `existing` decides whether a counter that has a value is refused, kept
 * or changed. Assumes that no other program changes the counters meanwhile.
 */
export async function restoreCounters(
  counters: Generator<CounterValue>,
  { client, existing, timeoutMs, onWarning }: CounterOptions,
): Promise<CounterCounts> {
  const counts = { countersWritten: 0, countersKept: 0, countersDiffering: 0 };
  await forEachCounter(counters, async (name, saved) => {
    const keepsExisting = existing !== 'overwrite';
    let held = await counterParts(client, name, timeoutMs);
    // A counter with only some parts of the backup is one that an interrupted restore has begun.
    const differs = (): boolean =>
      keepsExisting && [...held].some(([expiresAtMs, sum]) => sum !== saved.get(expiresAtMs));
    const outcomes = new Set(differs() ? ['kept'] : []);
    for (const expiresAtMs of differs() ? [] : new Set([...saved.keys(), ...held.keys()]))
      outcomes.add(await setCounter(client, name, saved.get(expiresAtMs) ?? 0n, keepsExisting, timeoutMs, expiresAtMs));
    if (outcomes.has('kept') && existing === 'refuse') throwCounterExists(name);
    counts[outcomes.has('written') ? 'countersWritten' : 'countersKept']++;
    if (outcomes.has('kept')) held = await counterParts(client, name, timeoutMs);
    if (!differs()) return;
    counts.countersDiffering++;
    onWarning(`the counter ${showValue(name)} stays at ${sumOfParts(held)}, and the backup has ${sumOfParts(saved)}`);
  });
  return counts;
}

/** Throws `CliError` when one of these counters has a value in the cluster. */
export function requireNoCounters(client: Client, counters: Generator<CounterValue>, timeoutMs: number): Promise<void> {
  return forEachCounter(counters, async (name) => {
    if ((await counterParts(client, name, timeoutMs)).size !== 0) throwCounterExists(name);
  });
}

/** Calls `act` for every counter, `COUNTERS_IN_FLIGHT` at a time. */
async function forEachCounter(
  counters: Generator<CounterValue>,
  act: (name: Uint8Array, parts: CounterParts) => Promise<void>,
): Promise<void> {
  const work = async (): Promise<void> => {
    for (const { name, parts } of counters) await act(name, parts);
  };
  await Promise.all(Array.from({ length: COUNTERS_IN_FLIGHT }, work));
}

function throwCounterExists(name: Uint8Array): never {
  const text = Buffer.from(name).toString();
  const message = `the cluster is not empty: counter ${text} has a value. Use --merge to keep such counters, --overwrite to let the backup win`;
  throw new CliError('cluster-not-empty', ExitCode.failed, message);
}
