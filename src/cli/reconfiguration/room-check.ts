import type { ClusterTopology } from '@memdb/client';
import { newestAtomicDatabases, type WireTopology } from '@memdb/protocol';
import type { Command } from 'commander';
import { preferenceListsOf } from '../../cluster/epochs/epoch-roles.js';
import { beginReconfiguration } from '../../cluster/reconfiguration/epoch-transitions.js';
import { partitionOfDatabase } from '../../cluster/reconfiguration/partition-contents.js';
import { stepsUntilDone } from '../../cluster/reconfiguration/preview.js';
import { FILLED_SHARE_MAX, LIMIT_NAMES } from '../../migrate/target/room.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { NodeReports } from '../cluster/nodes.js';

export interface RoomOptions {
  readonly skipSizeCheck?: boolean;
}

/** The limit of which a reconfiguration fills the largest share, among the nodes that get data. */
export type Peak = { readonly node: number; readonly limit: string; readonly percent: number };

export function addRoomOption(command: Command): Command {
  return command.option('--skip-size-check', 'go on even if the data does not seem to fit the nodes that stay');
}

/** Estimates the peak of the reconfiguration that `next` begins. Undefined if no node with a limit gets data. `empty` partitions take no room. */
export function peakOf(next: WireTopology, reports: NodeReports, empty: readonly number[] = []): Peak | undefined {
  const tables = [next, ...resultOf(stepsUntilDone(next))].map(preferenceListsOf);
  const heldBy = (node: number, step: number): number[] =>
    [...tables[0].keys()].filter(
      (at) => tables[step][at].includes(node) || tables[Math.max(0, step - 1)][at].includes(node),
    );
  const answered = [...reports].flatMap(([node, report]) => (report === undefined ? [] : { node, ...report }));
  const ofDatabases = new Float64Array(next.partitions);
  for (const { database, bytes } of newestAtomicDatabases(
    answered.flatMap(({ atomicDatabases = [] }) => atomicDatabases),
  ))
    ofDatabases[partitionOfDatabase(next, database)] += bytes;
  const databaseBytesIn = (partitions: readonly number[]): number => sumOf(partitions.map((at) => ofDatabases[at]));
  // Hashing spreads all other keys evenly.
  const held = answered.flatMap(({ node }) => heldBy(node, 0));
  const evenBytes = Math.max(0, sumOf(answered.map(({ accountedBytes }) => accountedBytes)) - databaseBytesIn(held));
  const perPartition = { bytes: evenBytes / held.length, keys: sumOf(answered.map(({ keys }) => keys)) / held.length };
  const peaks = answered.flatMap(({ node, limits }) => {
    const amountAt = (step: number, unit: string): number => {
      const partitions = heldBy(node, step).filter((at) => !empty.includes(at));
      return unit === 'keys'
        ? partitions.length * perPartition.keys
        : partitions.length * perPartition.bytes + databaseBytesIn(partitions);
    };
    return limits.flatMap(({ name, unit, used, max, evicts }): Peak[] => {
      const growth = Math.max(...tables.map((_, step) => amountAt(step, unit))) - amountAt(0, unit);
      const isBound = Object.hasOwn(LIMIT_NAMES, name) && !evicts && growth > 0;
      // Others fill a disk or a machine too, so there only the rest counts.
      const isShared = name === 'disk' || name === 'machine';
      const share = isShared ? growth / Math.max(1, max - used) : (used + growth) / max;
      return isBound
        ? [
            {
              node,
              limit: isShared ? `the rest of its ${name === 'disk' ? 'disk' : "machine's memory"}` : LIMIT_NAMES[name],
              percent: Math.ceil(100 * share),
            },
          ]
        : [];
    });
  });
  return peaks.sort((one, other) => other.percent - one.percent)[0];
}

function peakText({ node, limit, percent }: Peak): string {
  return `node ${node} would need about ${percent} % of ${limit}`;
}

export function peakPreview(peak: Peak): string {
  return `At the peak, ${peakText(peak)}${roomRefusal(peak) === undefined ? '' : ', so this needs --skip-size-check'}.`;
}

/** Says what to do if the peak is too high. `instead` is a further way on. */
function roomRefusal(peak: Peak | undefined, instead = ''): string | undefined {
  if (peak === undefined || peak.percent <= 100 * FILLED_SHARE_MAX) return undefined;
  return `${peakText(peak)}, and a full node refuses the writes of all its keys. ${instead}${instead === '' ? 'Raise' : 'Or raise'} that limit on the nodes that stay and restart them one at a time, or delete keys. --skip-size-check goes on anyway; then add new nodes as soon as it is done`;
}

/** Throws `CliError` unless the peak fits, or the operator has said to go on. */
export function requireRoom(peak: Peak | undefined, { skipSizeCheck }: RoomOptions, instead?: string): void {
  const refusal = skipSizeCheck === true ? undefined : roomRefusal(peak, instead);
  if (refusal !== undefined)
    throw new CliError('memory-full', ExitCode.failed, `nothing was changed, because ${refusal}`);
}

/** The peak when these nodes go in the ordinary way. Undefined amid another reconfiguration, and if the nodes will refuse it. */
export function peakWithout(
  topology: ClusterTopology,
  going: readonly number[],
  reports: NodeReports,
): Peak | undefined {
  if (![...reports.values()].some((report) => report !== undefined && report.limits.length > 0)) return undefined;
  try {
    return peakOf(
      beginReconfiguration(
        topology,
        going.map((node) => ({ kind: 'remove', node })),
      ),
      reports,
    );
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0);
}

function resultOf<Result>(steps: Generator<void, Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
