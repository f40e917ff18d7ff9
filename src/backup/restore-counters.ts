import type { Client } from '@memdb/client';
import { counterValue, setCounter } from '../migrate/target/set-counter.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import type { CounterTotals } from './counter-totals.js';

/** How many counters are restored concurrently. */
const COUNTERS_IN_FLIGHT = 64;

/** `refuse`: the cluster must be empty. `merge`: existing keys are kept. `overwrite`: the backup wins. */
export type ExistingKeysPolicy = 'refuse' | 'merge' | 'overwrite';

/** How many counters of a backup were found, written and left unchanged. */
export interface CounterCounts {
  counters: number;
  countersWritten: number;
  countersKept: number;
}

/**
 * Sets every counter to its value in the backup. `existing` decides whether a counter that has a value is refused, kept
 * or changed. Assumes that no other program changes the counters meanwhile.
 */
export async function restoreCounters(
  client: Client | undefined,
  totals: CounterTotals,
  existing: ExistingKeysPolicy,
  timeoutMs: number,
  into: CounterCounts,
): Promise<void> {
  await forEachCounter(totals, async (name, value) => {
    into.counters++;
    if (client === undefined) return;
    if (existing === 'refuse' && (await counterValue(client, name, timeoutMs)) !== 0n) throwCounterExists(name);
    const outcome = await setCounter(client, name, value, existing === 'merge', timeoutMs);
    if (outcome === 'written') into.countersWritten++;
    else into.countersKept++;
  });
}

/** Throws `CliError` when one of these counters has a value in the cluster. */
export function requireNoCounters(client: Client, totals: CounterTotals, timeoutMs: number): Promise<void> {
  return forEachCounter(totals, async (name) => {
    if ((await counterValue(client, name, timeoutMs)) !== 0n) throwCounterExists(name);
  });
}

/** Calls `act` for every counter, `COUNTERS_IN_FLIGHT` at a time. */
async function forEachCounter(
  totals: CounterTotals,
  act: (name: Uint8Array, value: bigint) => Promise<void>,
): Promise<void> {
  const values = totals.values();
  const work = async (): Promise<void> => {
    for (const { name, value } of values) await act(name, value);
  };
  await Promise.all(Array.from({ length: COUNTERS_IN_FLIGHT }, work));
}

function throwCounterExists(name: Uint8Array): never {
  const text = Buffer.from(name).toString();
  const message = `the cluster is not empty: counter ${text} has a value. Use --merge to keep such counters, --overwrite to let the backup win`;
  throw new CliError('cluster-not-empty', ExitCode.failed, message);
}
