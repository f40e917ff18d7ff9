import { isTakenUp, newestAtomicDatabases, type RoomReports, type WireTopology } from '@memdb/protocol';
import { partitionOfDatabase } from '../cluster/epochs/application-weights.js';
import { preferenceListsOf } from '../cluster/epochs/epoch-roles.js';
import {
  beginReconfiguration,
  type ReconfigurationRequest,
  refusalOf,
} from '../cluster/reconfiguration/epoch-transitions.js';
import { isReconfiguration } from '../cluster/reconfiguration/next-epoch.js';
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
  return peakOfSteps([next, ...resultOf(stepsUntilDone(next))], reports, { empty });
}

/** The partitions that a node holds during a step. `tables` has the preference lists of now, and after each step. */
function heldDuring(tables: readonly number[][][], node: number, step: number): number[] {
  return [...tables[0].keys()].filter(
    (at) => tables[step][at].includes(node) || tables[Math.max(0, step - 1)][at].includes(node),
  );
}

/** `steps` has the topology of now, and after each step. Up to the one at `from`, they are those of an earlier reconfiguration. */
function peakOfSteps(
  steps: readonly WireTopology[],
  reports: RoomReports,
  { empty = [], from = 0, isMoving = false }: { empty?: readonly number[]; from?: number; isMoving?: boolean },
): Peak | undefined {
  const tables = steps.map(preferenceListsOf);
  const heldBy = (node: number, step: number): number[] => heldDuring(tables, node, step);
  const answered = [...reports].flatMap(([node, report]) => {
    // A node with a limit keeps dead records up to it, and those do not move.
    const liveBytes = report?.limits.find(({ name }) => name === 'max_memory')?.used;
    return report === undefined ? [] : { node, ...report, accountedBytes: liveBytes ?? report.accountedBytes };
  });
  const ofDatabases = new Float64Array(steps[0].partitions);
  for (const { database, bytes } of newestAtomicDatabases(
    answered.flatMap(({ atomicDatabases = [] }) => atomicDatabases),
  ))
    ofDatabases[partitionOfDatabase(steps[0], database)] += bytes;
  const databaseBytesIn = (partitions: readonly number[]): number => sumOf(partitions.map((at) => ofDatabases[at]));
  // Amid a move, a node that gets or hands over partitions holds an unknown share of those.
  const isSettled = (node: number): boolean =>
    heldBy(node, 0).length > 0 &&
    heldBy(node, Math.min(1, from)).length === heldBy(node, 0).length &&
    !steps[0].former.some((former) => former.node === node);
  const settled = isMoving ? answered.filter(({ node }) => isSettled(node)) : [];
  const measured = settled.length > 0 ? settled : answered;
  // Hashing spreads all other keys evenly.
  const held = measured.flatMap(({ node }) => heldBy(node, 0));
  const evenBytes = Math.max(0, sumOf(measured.map(({ accountedBytes }) => accountedBytes)) - databaseBytesIn(held));
  const perPartition = { bytes: evenBytes / held.length, keys: sumOf(measured.map(({ keys }) => keys)) / held.length };
  const peaks = answered.flatMap(({ node, limits, keys, accountedBytes }) => {
    const amountAt = (step: number, unit: string): number => {
      const partitions = heldBy(node, step).filter((at) => !empty.includes(at));
      return unit === 'keys'
        ? partitions.length * perPartition.keys
        : partitions.length * perPartition.bytes + databaseBytesIn(partitions);
    };
    return limits.flatMap(({ name, unit, used, max, evicts }): Peak[] => {
      const most = Math.max(...tables.map((_, step) => (step > from ? amountAt(step, unit) : 0)));
      const growth = most - (isMoving ? (unit === 'keys' ? keys : accountedBytes) : amountAt(0, unit));
      const isBound = Object.hasOwn(LIMIT_NAMES, name) && !evicts && gains(tables, node, from) && growth > 0;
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

/** Whether a node gets a partition after the step `from`. */
function gains(tables: readonly number[][][], node: number, from: number): boolean {
  return tables
    .slice(from + 1)
    .some((rows) => rows.some((row, at) => row.includes(node) && !tables[from][at].includes(node)));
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

/** What requests would do to the room of the nodes. */
export interface RoomForecast {
  /** Undefined if no node with a limit gets data. */
  readonly peak?: Peak | undefined;
  /** Why the peak may be higher. */
  readonly doubt?: string | undefined;
}

/**
 * Counts the requests after the pending reconfiguration, and together with the queued ones. `known` must be read after `reports`,
 * since a request leaves its queue when an epoch has it. Requests that the nodes will refuse, and say why, take no room.
 */
export function forecastRoom(
  known: WireTopology,
  given: readonly ReconfigurationRequest[],
  reports: RoomReports,
): RoomForecast {
  const answers = (node: number): boolean => reports.get(node) !== undefined;
  const answered = [...reports.values()].filter((report) => report !== undefined);
  if (answered.length === 0) return { doubt: 'no node tells its room' };
  if (answered.every(({ limits }) => limits.length === 0)) return {};
  const topology = withApplications(known, reports);
  const isOpenIn = (now: WireTopology) => (request: ReconfigurationRequest) =>
    !isTakenUp(now, request) && refusalOf(now, request) === undefined;
  const requests = given.filter(isOpenIn(topology));
  const away = topology.nodes.map(({ number }) => number).filter((node) => !answers(node));
  const removed = requests.flatMap((request) => (request.kind === 'remove' ? [request.node] : []));
  if (requests.length === 0 || removed.some(answers)) return {};
  if (removed.length > 0 && lossOf(topology, away).stranded.length > 0) return {};
  try {
    const earlier = [topology, ...resultOf(stepsUntilDone(topology))];
    const from = earlier.length - 1;
    // The room of a node that waits to join is not known, so the others must do without it.
    const queued = answered
      .flatMap(({ waiting = [] }) => waiting.filter(isReconfiguration))
      .filter(({ kind }) => kind !== 'join' && kind !== 'replace');
    const all = [
      ...queued.filter(isOpenIn(earlier[from])),
      ...requests.filter((one) => !isTakenUp(earlier[from], one)),
    ];
    if (all.length === 0) return {};
    const next = beginReconfiguration(earlier[from], addRequestsForSiblingProcesses(topology, all, answers));
    const steps = [...earlier, ...resultOf(stepsUntilDone(next))];
    const tables = steps.map(preferenceListsOf);
    // Dead nodes are removed one request at a time, so a removal cannot wait for the others.
    const unknown = removed.length > 0 ? undefined : away.find((node) => gains(tables, node, from));
    return {
      peak: peakOfSteps(steps, reports, { from, isMoving: from > 0 || topology.former.length > 0 }),
      doubt: unknown === undefined ? undefined : `node ${unknown} would get data, and does not answer`,
    };
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return { doubt: `with the changes that are under way, ${error.message}` };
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
  return `nothing was changed, because ${peakText(peak)}, and a full node refuses the writes of all its keys. ${OTHER_WAYS[kind ?? ''] ?? 'Raise'} that limit on the nodes that stay, or delete keys. ${override} goes on anyway; then add new nodes as soon as it is done`;
}

/** Why these requests must not be made, since they would fill a node, or may. */
export function roomRefusalOfRequests(
  topology: WireTopology,
  requests: readonly ReconfigurationRequest[],
  reports: RoomReports,
  override: string,
): { readonly code: 'memory-full' | 'room-unknown'; readonly message: string } | undefined {
  const { peak, doubt } = forecastRoom(topology, requests, reports);
  const isAmidOthers = topology.pending !== undefined || [...reports.values()].some((one) => one?.waiting?.length);
  const refusal = roomRefusal(peak, override, requests[0].kind);
  if (refusal !== undefined)
    return {
      code: 'memory-full',
      message: isAmidOthers ? `${refusal}. This counts the changes that are under way` : refusal,
    };
  if (doubt === undefined) return undefined;
  const message = `nothing was changed, because it is not known whether the data would fit: ${doubt}. See memdb status. ${override} goes on anyway`;
  return { code: 'room-unknown', message };
}

export function roomRefusalOfRequest(
  topology: WireTopology,
  request: ReconfigurationRequest,
  reports: RoomReports,
  override: string,
): ReturnType<typeof roomRefusalOfRequests> {
  return roomRefusalOfRequests(topology, [request], reports, override);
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
