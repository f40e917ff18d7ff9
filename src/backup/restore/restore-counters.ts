import type { Client } from '@memdb/client';
import { type CounterParts, sumOfParts } from '@memdb/protocol';
import type { WholeCounter } from '../../migrate/entry.js';
import { COUNTERS_IN_FLIGHT, CounterWriter } from '../../migrate/target/counter-writer.js';
import { readCounter } from '../../migrate/target/set-counter.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { showValue } from '../../terminal/value-text.js';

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

/** `existing` decides whether a counter that has a value is refused, kept or changed. */
export async function restoreCounters(
  counters: Iterable<WholeCounter>,
  options: CounterOptions,
): Promise<CounterCounts> {
  const { existing, onWarning } = options;
  const onDiffering = ({ name, sums }: WholeCounter, held: CounterParts): void => {
    if (existing === 'refuse') throwCounterExists(name);
    onWarning(`the counter ${showValue(name)} stays at ${sumOfParts(held)}, and the backup has ${sumOfParts(sums)}`);
  };
  const keepsExisting = existing !== 'overwrite';
  const writer = new CounterWriter({ ...options, keepsExisting, isWhole: true, onDiffering });
  for (const counter of counters) await writer.add(counter, `the counter ${showValue(counter.name)}`);
  await writer.flush();
  const { written, same, differing } = writer.counts;
  return { countersWritten: written, countersKept: same + differing, countersDiffering: differing };
}

/** Throws `CliError` when one of these counters has a value in the cluster. */
export async function requireNoCounters(
  client: Client,
  counters: Generator<WholeCounter>,
  timeoutMs: number,
): Promise<void> {
  const check = async (): Promise<void> => {
    for (const { name } of counters)
      if ((await readCounter({ client, timeoutMs }, name)).size !== 0) throwCounterExists(name);
  };
  await Promise.all(Array.from({ length: COUNTERS_IN_FLIGHT }, check));
}

function throwCounterExists(name: Uint8Array): never {
  const text = Buffer.from(name).toString();
  const message = `the cluster is not empty: counter ${text} has a value. Use --merge to keep such counters, --overwrite to let the backup win`;
  throw new CliError('cluster-not-empty', ExitCode.failed, message);
}
