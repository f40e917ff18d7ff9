import { newestAtomicDatabases, type RoomReports, type WireTopology } from '@memdb/protocol';
import { partitionOfDatabase } from '../cluster/epochs/application-weights.js';
import { preferenceListsOf } from '../cluster/epochs/epoch-roles.js';
import { beginReconfiguration, type ReconfigurationRequest } from '../cluster/reconfiguration/epoch-transitions.js';
import { stepsUntilDone } from '../cluster/reconfiguration/preview.js';
import { lossOf } from '../cluster/reconfiguration/promotion.js';
import { addRequestsForSiblingProcesses } from '../cluster/reconfiguration/whole-servers.js';
import { FILLED_SHARE_MAX, LIMIT_NAMES } from '../model/limit-states.js';

const OTHER_WAYS: Readonly<Record<string, string>> = {
  leave: 'Add a node first. Or raise',
  remove: 'memdb replace with a new node needs no room. Or raise',
  rebalance: 'Add nodes first. Or raise',
};

/** The limit of which a reconfiguration fills the largest share, among the nodes that get data. */
export type Peak = { readonly node: number; readonly limit: string; readonly percent: number };

/** Estimates the peak of the reconfiguration that `next` begins. Undefined if no node with a limit gets data. `empty` partitions take no room. */
export function peakOf(next: WireTopology, reports: RoomReports, empty: readonly number[] = []): Peak | undefined {
  return peakOfSteps([next, ...resultOf(stepsUntilDone(next))], reports, empty);
}

/** `steps` has the topology of now, and after each step. */
function peakOfSteps(steps: readonly WireTopology[], reports: RoomReports, empty: readonly number[]): Peak | undefined {
  const tables = steps.map(preferenceListsOf);
  const heldBy = (node: number, step: number): number[] =>
    [...tables[0].keys()].filter(
      (at) => tables[step][at].includes(node) || tables[Math.max(0, step - 1)][at].includes(node),
    );
  const answered = [...reports].flatMap(([node, report]) => (report === undefined ? [] : { node, ...report }));
  const ofDatabases = new Float64Array(steps[0].partitions);
  for (const { database, bytes } of newestAtomicDatabases(
    answered.flatMap(({ atomicDatabases = [] }) => atomicDatabases),
  ))
    ofDatabases[partitionOfDatabase(steps[0], database)] += bytes;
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

export function peakText({ node, limit, percent }: Peak): string {
  return `node ${node} would need about ${percent} % of ${limit}`;
}

/** Adds the applications, which the topology of a client lacks. */
export function withApplications(topology: WireTopology, reports: RoomReports): WireTopology {
  const all = [...reports.values()].flatMap((report) => report?.applications ?? []);
  const [applications] = all.sort((one, other) => other.revision - one.revision);
  return applications === undefined ? topology : { ...topology, applications };
}

/** The peak of these requests. Undefined for a departure amid another reconfiguration, which it may amend, and if the nodes will refuse them, and say why. */
export function peakOfRequests(
  known: WireTopology,
  requests: readonly ReconfigurationRequest[],
  reports: RoomReports,
): Peak | undefined {
  if (![...reports.values()].some((report) => report !== undefined && report.limits.length > 0)) return undefined;
  const topology = withApplications(known, reports);
  const answers = (node: number): boolean => reports.get(node) !== undefined;
  const away = topology.nodes.map(({ number }) => number).filter((node) => !answers(node));
  const losesWrites = lossOf(topology, away).stranded.length > 0;
  if (requests.some((request) => request.kind === 'remove' && (losesWrites || answers(request.node)))) return undefined;
  try {
    const earlier = requests[0].kind === 'rebalance' ? [topology, ...resultOf(stepsUntilDone(topology))] : [topology];
    const next = beginReconfiguration(
      earlier[earlier.length - 1],
      addRequestsForSiblingProcesses(topology, requests, answers),
    );
    return peakOfSteps([...earlier, ...resultOf(stepsUntilDone(next))], reports, []);
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Says what to do if the peak is too high. `override` is the option with which the operator goes on anyway. */
export function roomRefusal(
  peak: Peak | undefined,
  override: string,
  kind?: ReconfigurationRequest['kind'],
): string | undefined {
  // The peak of a rebalance passes, and a nearly full node may need one most.
  const shareMax = kind === 'rebalance' ? 1 : FILLED_SHARE_MAX;
  if (peak === undefined || peak.percent <= 100 * shareMax) return undefined;
  return `nothing was changed, because ${peakText(peak)}, and a full node refuses the writes of all its keys. ${OTHER_WAYS[kind ?? ''] ?? 'Raise'} that limit on the nodes that stay and restart them one at a time, or delete keys. ${override} goes on anyway; then add new nodes as soon as it is done`;
}

export function roomRefusalOfRequest(
  topology: WireTopology,
  request: ReconfigurationRequest,
  reports: RoomReports,
  override: string,
): string | undefined {
  return roomRefusal(peakOfRequests(topology, [request], reports), override, request.kind);
}

/** The topology after the pending reconfiguration, and a rebalance. */
export function afterRebalance(topology: WireTopology): WireTopology {
  const whenDone = (begun: WireTopology): WireTopology => resultOf(stepsUntilDone(begun)).at(-1) ?? begun;
  return whenDone(beginReconfiguration(whenDone(topology), [{ kind: 'rebalance' }]));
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
