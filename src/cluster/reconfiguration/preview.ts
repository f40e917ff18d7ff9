import type { WireNode, WireRequest, WireTopology } from '@memdb/protocol';
import { holdsForMajority } from '../../model/majority.js';
import { isConnecting, nodeOf, preferenceListsOf } from '../epochs/epoch-roles.js';
import {
  advanceReconfiguration,
  beginReconfiguration,
  type ReconfigurationRequest,
  replicationFactorOf,
} from './epoch-transitions.js';
import { isReconfiguration } from './next-epoch.js';
import { addRequestsForSiblingProcesses } from './whole-servers.js';

/** Most partitions that a preview lists by number; the rest are only counted. */
const LISTED_PARTITIONS_MAX = 16;

export interface PreviewInputs {
  /** Estimated bytes of one replica of a partition. */
  readonly bytesOf: (partition: number) => number;
  readonly reachable: (node: number) => boolean;
  /** A placeholder UUID for the new node when previewing a `replace`, since that node does not exist yet. */
  readonly freshUuid: string;
}

export interface PreviewOfNode {
  readonly node: number;
  readonly address: string;
  readonly partitionsBefore: number;
  readonly partitionsAfter: number;
  /** The most partitions that the node holds at once. */
  readonly partitionsPeak: number;
  /** Number of partitions that the node receives, and their bytes. */
  readonly taken: number;
  readonly bytesTaken: number;
}

/** The effect that a reconfiguration would have. Sent as JSON to operators and tools. */
export interface ReconfigurationPreview {
  /** The epoch from which the preview was computed. */
  readonly epoch: number;
  /** True if the previewed reconfiguration would have to wait for a pending one to be committed. */
  readonly waits: boolean;
  /** Number of partition replicas that move, and their bytes. */
  readonly copies: number;
  readonly bytes: number;
  readonly nodes: readonly PreviewOfNode[];
  /** In how many steps the data moves. */
  readonly steps: number;
  /** Replicas per partition after the reconfiguration; fewer than `replicationFactor` if there are too few servers. */
  readonly replicas: number;
  readonly replicationFactor: number;
  /** Partitions whose current or next replicas lack a live majority. */
  readonly withoutQuorum: { readonly count: number; readonly partitions: readonly number[] };
}

/**
 * Computes what a reconfiguration request would move, without applying it. Throws RangeError with a message for the
 * operator when the request is refused. It yields between the steps, since each computes a whole placement.
 */
export function* previewReconfiguration(
  topology: WireTopology,
  request: WireRequest,
  facts: PreviewInputs,
): Generator<void, ReconfigurationPreview> {
  const waits = topology.pending !== undefined && isReconfiguration(request);
  const before = (waits ? (yield* stepsUntilDone(topology)).at(-1) : undefined) ?? topology;
  const after = isReconfiguration(request)
    ? topologyAfterRequest(before, request, facts)
    : unchangedTopologyIfRequestIsValid(before, request);
  const { pending } = after;
  const tables = [after, ...(yield* stepsUntilDone(after))].map(preferenceListsOf);
  const nodes = after.nodes.map((node) => previewOfNode(node, tables, facts));
  const isNew = new Set(after.nodes.filter(({ standing }) => standing === 'joining').map(({ number }) => number));
  const isAlive = (node: number): boolean => isNew.has(node) || facts.reachable(node);
  const lacks = (row: readonly number[]): boolean => !holdsForMajority(row, isAlive);
  const without = [...tables[0].keys()].filter((partition) => tables.some((rows) => lacks(rows[partition])));
  return {
    epoch: topology.epoch,
    waits,
    copies: nodes.reduce((sum, { taken }) => sum + taken, 0),
    bytes: nodes.reduce((sum, { bytesTaken }) => sum + bytesTaken, 0),
    nodes: nodes.filter(({ partitionsBefore, partitionsAfter }) => partitionsBefore + partitionsAfter > 0),
    steps: tables.length - 1,
    replicas: (pending ?? after).replicas,
    replicationFactor: replicationFactorOf(after, pending?.changes ?? []),
    withoutQuorum: { count: without.length, partitions: without.slice(0, LISTED_PARTITIONS_MAX) },
  };
}

/**
 * The topology that would result from the request: with the reconfiguration pending, or committed if no data has to
 * move.
 */
function topologyAfterRequest(
  topology: WireTopology,
  request: ReconfigurationRequest,
  { freshUuid, reachable }: PreviewInputs,
): WireTopology {
  const requests = addRequestsForSiblingProcesses(topology, [request], reachable);
  if (request.kind !== 'replace') return beginReconfiguration(topology, requests);
  const { address = '', http = '', zone = '', host = '', weight = 1 } = nodeOf(topology, request.node) ?? {};
  const record = { uuid: freshUuid, address, http, zone, host, weight };
  return beginReconfiguration(topology, [...requests, { kind: 'join', record }]);
}

/**
 * Returns the topology unchanged, since a set, pause, resume or abort request is previewed as moving no data. Throws
 * RangeError for a pause, resume or abort if no reconfiguration is pending.
 */
function unchangedTopologyIfRequestIsValid(topology: WireTopology, request: WireRequest): WireTopology {
  if (request.kind !== 'set' && topology.pending === undefined) throw new RangeError('no change is pending');
  return topology;
}

/** The topology after each further step of the pending reconfiguration. */
export function* stepsUntilDone(topology: WireTopology): Generator<void, WireTopology[]> {
  const steps: WireTopology[] = [];
  for (let next = topology; next.pending !== undefined;) {
    const movesData = !isConnecting(next);
    if (!movesData) yield;
    next = advanceReconfiguration(next);
    if (movesData || next.pending === undefined) steps.push(next);
  }
  return steps;
}

/** `tables` has the preference lists of now, and after each step. */
function previewOfNode(
  { number, address }: WireNode,
  tables: readonly number[][][],
  facts: PreviewInputs,
): PreviewOfNode {
  const held = tables.map((rows) => [...rows.keys()].filter((partition) => rows[partition].includes(number)));
  const takenByStep = tables.map((rows, step) => (held[step + 1] ?? []).filter((at) => !rows[at].includes(number)));
  const taken = takenByStep.flat();
  return {
    node: number,
    address,
    partitionsBefore: held[0].length,
    partitionsAfter: held[held.length - 1].length,
    partitionsPeak: Math.max(...held.map(({ length }, step) => length + takenByStep[step].length)),
    taken: taken.length,
    bytesTaken: taken.reduce((sum, partition) => sum + facts.bytesOf(partition), 0),
  };
}
