import { type Client, type Counter, MemDbError } from '@memdb/client';
import { sumOfParts } from '@memdb/protocol';
import { withRetries } from '../../migrate/target/attempt.js';
import { addExactlyOnce, counterParts, isCounterError, setCounter } from '../../migrate/target/set-counter.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { showValue } from '../../terminal/value-text.js';
import type { SavedCounter } from '../contents/counter-totals.js';

/** How many counters are restored concurrently. */
const COUNTERS_IN_FLIGHT = 64;
/** With more adds without an answer, the cluster does not work, and the restore ends. */
const IN_DOUBT_MAX = 1024;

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
  readonly onRefused: (place: string, reason: string) => void;
}

type Outcome = 'written' | 'same' | 'differs';

/**
 * Sets every counter to its sum for each expiry in the backup. `existing` decides whether a counter that has a value is refused, kept
 * or changed. Assumes that no other program changes the counters meanwhile.
 */
export async function restoreCounters(
  counters: Generator<SavedCounter>,
  options: CounterOptions,
): Promise<CounterCounts> {
  const counts = { countersWritten: 0, countersKept: 0, countersDiffering: 0 };
  const restore = async (counter: SavedCounter, consistency: 'quorum' | 'all'): Promise<void> => {
    const outcome = await restoreCounter(counter, consistency, options);
    counts[
      outcome === 'written' || (outcome === 'same' && consistency === 'all') ? 'countersWritten' : 'countersKept'
    ]++;
    if (outcome === 'differs') counts.countersDiffering++;
  };
  const refuse = ({ name }: SavedCounter, reason: string): void =>
    options.onRefused(`the counter ${showValue(name)}`, reason);
  const inDoubt: SavedCounter[] = [];
  await forEachCounter(counters, (counter) =>
    restore(counter, 'quorum').catch((error: unknown) => {
      if (isCounterError(error)) refuse(counter, error.message);
      else if (error instanceof PlainAddInDoubt && inDoubt.length < IN_DOUBT_MAX) inDoubt.push(counter);
      else throw error instanceof PlainAddInDoubt ? error.cause : error;
    }),
  );
  // Only a read of all replicas shows whether a plain add without an answer has counted.
  await forEachCounter(inDoubt.values(), (counter) =>
    restore(counter, 'all').catch((error: unknown) => {
      if (!(error instanceof MemDbError || error instanceof PlainAddInDoubt)) throw error;
      refuse(counter, 'a node may have its sum and does not answer. Once all nodes run, go on with --merge');
    }),
  );
  return counts;
}

/** Writes each sum as it was added. A register takes more room than an entry, and serial adds go on from its sum alone. */
async function restoreCounter(
  { name, parts, serialParts }: SavedCounter,
  consistency: 'quorum' | 'all',
  { client, existing, timeoutMs, onWarning }: CounterOptions,
): Promise<Outcome> {
  const held = await counterParts(client, name, timeoutMs, consistency);
  // An interrupted restore may have written some parts, and of one only the serial sum.
  const isOwn = ([expiresAtMs, sum]: [number, bigint]): boolean =>
    sum === parts.get(expiresAtMs) || sum === serialParts.get(expiresAtMs);
  if (existing !== 'overwrite' && ![...held].every(isOwn)) {
    if (existing === 'refuse') throwCounterExists(name);
    onWarning(`the counter ${showValue(name)} stays at ${sumOfParts(held)}, and the backup has ${sumOfParts(parts)}`);
    return 'differs';
  }
  let outcome: Outcome = 'same';
  for (const expiresAtMs of new Set([...parts.keys(), ...held.keys()])) {
    const [wanted, serial = 0n] = [parts.get(expiresAtMs) ?? 0n, serialParts.get(expiresAtMs)];
    let sum = held.get(expiresAtMs) ?? 0n;
    if (sum === wanted) continue;
    outcome = 'written';
    const counter = client.counter(name, expiresAtMs === 0 ? {} : { expiresAt: new Date(expiresAtMs) });
    if (serial !== 0n && sum === 0n) {
      await addExactlyOnce(client, counter, serial, timeoutMs);
      // That may have decided the same add of an interrupted run. `setCounter` decides it first, which lengthens the register.
      const isDoubled = (await counterParts(client, name, timeoutMs)).get(expiresAtMs) === 2n * serial;
      if (isDoubled) await addExactlyOnce(client, counter, -serial, timeoutMs);
      sum = serial;
    }
    const isPlain = serial === 0n || sum === serial;
    if (sum !== wanted && !(isPlain && (await addPlainly(counter, wanted - sum, timeoutMs))))
      await setCounter(client, name, wanted, false, timeoutMs, expiresAtMs);
  }
  return outcome;
}

class PlainAddInDoubt extends Error {}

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

/** Throws `CliError` when one of these counters has a value in the cluster. */
export function requireNoCounters(client: Client, counters: Generator<SavedCounter>, timeoutMs: number): Promise<void> {
  return forEachCounter(counters, async ({ name }) => {
    if ((await counterParts(client, name, timeoutMs)).size !== 0) throwCounterExists(name);
  });
}

/** Calls `act` for every counter, `COUNTERS_IN_FLIGHT` at a time. */
async function forEachCounter(
  counters: IterableIterator<SavedCounter>,
  act: (counter: SavedCounter) => Promise<void>,
): Promise<void> {
  const work = async (): Promise<void> => {
    for (const counter of counters) await act(counter);
  };
  await Promise.all(Array.from({ length: COUNTERS_IN_FLIGHT }, work));
}

function throwCounterExists(name: Uint8Array): never {
  const text = Buffer.from(name).toString();
  const message = `the cluster is not empty: counter ${text} has a value. Use --merge to keep such counters, --overwrite to let the backup win`;
  throw new CliError('cluster-not-empty', ExitCode.failed, message);
}
