import { fencedMembersOf, formatOf, isTakenUp, type WireRequest, type WireTopology } from '@memdb/protocol';
import { isConnecting, nodeOf } from '../epochs/epoch-roles.js';
import { withEvennessNoted } from '../epochs/even-applications.js';
import { withFormatVersion } from '../epochs/formats.js';
import { withApplicationChange } from './application-changes.js';
import { connectingFirstIfNeeded } from './connecting.js';
import {
  abortReconfiguration,
  advanceReconfiguration,
  amendReconfiguration,
  beginReconfiguration,
  pauseReconfiguration,
  type ReconfigurationRequest,
  refusalOf,
  removeDepartedNodes,
  withSetting,
} from './epoch-transitions.js';
import { withRemovalsOfFormerSelves } from './former-selves.js';
import { replicaNodesAfterReconfiguration } from './progress-poll.js';
import { addRequestsForSiblingProcesses } from './whole-servers.js';

/** The inputs of `nextEpoch` beside the topology. */
export interface NextEpochInputs {
  /** Queued requests, in order of arrival. */
  readonly requests: readonly WireRequest[];
  /**
   * Whether every future replica has reported, in the current epoch, that it has copied all its partitions. In a
   * connecting epoch: whether every node has reported that it reaches the joining ones.
   */
  readonly isComplete: boolean;
  /** Nodes that have reported, in the current epoch, that they have handed over all their data. */
  readonly drained: ReadonlySet<number>;
  /**
   * Whether a node is reachable. A reconfiguration waits for all its replicas, so it does not begin while one of them
   * is unreachable: the operator has to restart, remove or replace that node.
   */
  readonly reachable: (node: number) => boolean;
  /** True with `durability = "none"`: a restarted node is a new node, and the old one never comes back. */
  readonly isDiskless: boolean;
  /** The highest cluster format version that every node in the topology supports now. */
  readonly format: number;
}

/**
 * Computes the next epoch, or undefined when there is nothing to do. Takes one step, by priority: upgrade the format;
 * abort, pause, resume or amend the pending reconfiguration; let it move data, or commit it; retire drained nodes; change a setting or an application; begin
 * the next reconfiguration. A pure function: the result is only a proposal until Paxos decides it.
 */
export function nextEpoch(topology: WireTopology, facts: NextEpochInputs): WireTopology | undefined {
  if (facts.format > formatOf(topology))
    return withEvennessNoted(withFormatVersion({ ...topology, epoch: topology.epoch + 1 }, facts.format));
  const isOpen = (request: WireRequest): boolean => !isTakenUp(topology, request);
  const open = facts.requests.filter(isOpen);
  const requests = facts.isDiskless ? withRemovalsOfFormerSelves(topology, open, facts.reachable).filter(isOpen) : open;
  const isRequested = (kind: WireRequest['kind']): boolean => requests.some((request) => request.kind === kind);
  const { pending } = topology;
  if (pending !== undefined) {
    if (isRequested('abort') && fencedMembersOf(topology).length === 0) return abortReconfiguration(topology);
    if (isRequested('pause')) return pauseReconfiguration(topology, true);
    if (isRequested('resume')) return pauseReconfiguration(topology, false);
    const kept = pending.changes.filter(
      (step) => step.kind !== 'remove' || !isReachableAgain(topology, step.node, facts),
    );
    const amend = (next: WireTopology): WireTopology =>
      isConnecting(topology) ? connectingFirstIfNeeded(next, facts.reachable) : next;
    if (kept.length < pending.changes.length) return amend(amendReconfiguration(topology, kept, []));
    const amended = addRemovalsToPendingReconfiguration(topology, requests, facts);
    if (amended !== undefined) return amend(amended);
    if (facts.isComplete && !pending.isPaused) return advanceReconfiguration(topology);
  }
  const gone = topology.nodes.filter(({ number, standing }) => standing === 'departing' && facts.drained.has(number));
  if (gone.length > 0) {
    return removeDepartedNodes(
      topology,
      gone.map(({ number }) => number),
    );
  }
  const setting = requests.find((request) => request.kind === 'set');
  if (setting?.kind === 'set') return withSetting(topology, setting.name, setting.value);
  const withApplication = withApplicationChange(topology, requests);
  if (withApplication !== undefined || pending !== undefined) return withApplication;
  const next = beginReconfigurationFromRequests(
    topology,
    withoutReplacementsLackingJoin(requests.filter(isReconfiguration)),
    facts,
  );
  if (next === undefined || unreachableNewReplicas(topology, next, facts).length > 0) return undefined;
  return connectingFirstIfNeeded(next, facts.reachable);
}

/**
 * The unreachable nodes that would block the reconfiguration in the topology `next`, because they are among its
 * replicas. Joining nodes count as reachable: they have just sent a request.
 */
function unreachableNewReplicas(topology: WireTopology, next: WireTopology, { reachable }: NextEpochInputs): number[] {
  return replicaNodesAfterReconfiguration(next).filter(
    (node) => nodeOf(topology, node) !== undefined && !reachable(node),
  );
}

/** Whether a node that is being removed as dead answers again. It then stays, with any data that only it holds. */
function isReachableAgain(topology: WireTopology, node: number, { reachable }: NextEpochInputs): boolean {
  return nodeOf(topology, node) !== undefined && reachable(node);
}

/** Amends the pending reconfiguration to exclude dead replicas that an operator removes, so that it can finish. */
function addRemovalsToPendingReconfiguration(
  topology: WireTopology,
  requests: readonly WireRequest[],
  { reachable }: NextEpochInputs,
): WireTopology | undefined {
  const replicas = [...(topology.pending?.owners ?? [])];
  const removals = requests
    .filter(isReconfiguration)
    .filter((request) => request.kind === 'remove' && replicas.includes(request.node));
  return tryBuildTopology(
    removals.filter((request) => refusalOf(topology, request) === undefined),
    (valid) =>
      amendReconfiguration(
        topology,
        topology.pending?.changes ?? [],
        addRequestsForSiblingProcesses(topology, valid, reachable),
      ),
  );
}

export function isReconfiguration(request: WireRequest): request is ReconfigurationRequest {
  return !['set', 'application', 'pause', 'resume', 'abort'].includes(request.kind);
}

/** Leaves out `replace` requests that have no matching `join` yet: both must be part of one reconfiguration. */
function withoutReplacementsLackingJoin(requests: readonly ReconfigurationRequest[]): ReconfigurationRequest[] {
  let joins = requests.filter(({ kind }) => kind === 'join').length;
  return requests.filter(({ kind }) => kind !== 'replace' || joins-- > 0);
}

/** Begins one reconfiguration for all requests, leaving out those that conflict with earlier ones. */
function beginReconfigurationFromRequests(
  topology: WireTopology,
  requests: readonly ReconfigurationRequest[],
  { reachable }: NextEpochInputs,
): WireTopology | undefined {
  const valid = requests.filter((request) => refusalOf(topology, request) === undefined);
  const begin = (chosen: readonly ReconfigurationRequest[]): WireTopology =>
    beginReconfiguration(topology, addRequestsForSiblingProcesses(topology, chosen, reachable));
  return (
    tryBuildTopology(valid, begin) ??
    // If both nodes of a two-node cluster ask to leave, only the first may.
    tryBuildTopology(withoutReplacementsLackingJoin(selectNonConflictingRequests(valid, begin)), begin)
  );
}

type TopologyFromRequests = (requests: readonly ReconfigurationRequest[]) => WireTopology;

function selectNonConflictingRequests(
  requests: readonly ReconfigurationRequest[],
  compose: TopologyFromRequests,
): ReconfigurationRequest[] {
  const chosen: ReconfigurationRequest[] = [];
  for (const request of requests)
    if (tryBuildTopology([...chosen, request], compose) !== undefined) chosen.push(request);
  return chosen;
}

function tryBuildTopology(
  requests: readonly ReconfigurationRequest[],
  compose: TopologyFromRequests,
): WireTopology | undefined {
  if (requests.length === 0) return undefined;
  try {
    return compose(requests);
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
