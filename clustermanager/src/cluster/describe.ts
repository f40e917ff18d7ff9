import type { ClusterTopology } from '@memdb/client';
import {
  copysetsOf,
  formatOf,
  formatUuid,
  hasUnevenApplications,
  isBalanced,
  pendingChangesOf,
  placementOf,
  tightestLimit,
  type WireTopology,
} from '@memdb/protocol';
import type { z } from 'zod';
import type { clusterSchema, nodeSchema, ringSchema } from '../requests/schemas.js';
import { healthOf, isServing, limitsOf } from './health.js';
import { countKeys, keysOfNode } from './key-counts.js';
import type { NodeStatus } from './node-report.js';
import type { NodeView } from './node-view.js';
import { Owners } from './owners.js';
import { reconfigurationText } from './reconfiguration-text.js';
import { describeUnderWay, whyBlocked } from './under-way.js';
import type { Watcher } from './watcher.js';

type Cluster = z.infer<typeof clusterSchema>;
type NodeDocument = z.infer<typeof nodeSchema>;
type Ring = z.infer<typeof ringSchema>;

export interface ClusterFacts {
  readonly name: string;
  /** The reason to show if the manager has not reached any node yet. */
  readonly lastError: string;
  readonly nowMs: number;
}

/** Builds the response of `GET /cluster`: the cluster's health, size and load. */
export function describeCluster(watcher: Watcher, { name, lastError, nowMs }: ClusterFacts): Cluster {
  const { topology, nodes, rates } = watcher;
  const { health, reasons, warnings, underReplicated, unavailable, zones } = healthOf(
    topology,
    nodes,
    lastError,
    rates.failures,
  );
  const live = nodes.filter(isServing);
  const sum = (read: (node: NodeView) => number | undefined): number =>
    live.reduce((total, node) => total + (read(node) ?? 0), 0);
  const operations = Object.values(rates.latest?.operations ?? {});
  const shares = replicaSharesByNode(topology);
  const counted = live.map(({ number, status }) => ({ status, share: shares.get(number) ?? 0 }));
  const counts = countKeys(counted, topology?.replicas ?? 1);
  return {
    name,
    id: topology && formatUuid(topology.clusterId),
    epoch: topology?.epoch ?? 0,
    format: topology && formatOf(topology),
    health,
    reasons: [...reasons],
    warnings: [...warnings],
    partitions: topology?.partitions ?? 0,
    replicas: topology?.replicas ?? 0,
    replicationFactor: topology?.replicationFactor ?? 0,
    zones: [...zones],
    underReplicated,
    unavailable,
    nodes: { total: nodes.length, up: live.length },
    ...counts,
    databases: new Owners(nodes).withStores(counts.databases),
    liveBytes: sum((node) => node.status?.storage?.liveBytes),
    residentBytes: sum((node) => node.status?.residentBytes),
    diskBytes: sum((node) => node.status?.storage?.logBytesOnDisk),
    operationsPerSecond: operations.reduce((total, rate) => total + rate, 0),
    failuresPerSecond: rates.failures,
    tightestLimit: tightestLimit(
      nodes.flatMap((node) => limitsOf(node).map((limit) => ({ ...limit, node: node.number }))),
    ),
    lastBackupAtMs: Math.max(0, ...nodes.map(({ status }) => status?.lastBackupAtMs ?? 0)) || undefined,
    conflicts: sum((node) => counterTotal(node, 'conflicts_total')),
    repairs: {
      byReads: sum(
        (node) => counterTotal(node, 'reads_written_back_total') + counterTotal(node, 'counters_written_back_total'),
      ),
      byAudit: sum((node) => counterTotal(node, 'audit_repaired_total')),
      ofDamage: sum((node) => counterTotal(node, 'scrub_repaired_total')),
    },
    pending: describePending(watcher),
    underWay: describeUnderWay(watcher),
    atMs: nowMs,
  };
}

/** The sum of a node's counter over all its labels. */
function counterTotal({ metrics }: NodeView, name: string): number {
  const named = Object.entries(metrics?.counters ?? {}).filter(([key]) => key === name || key.startsWith(`${name}{`));
  return named.reduce((total, [, value]) => total + value, 0);
}

function describePending({ topology, nodes }: Watcher): Cluster['pending'] {
  if (topology?.pending === undefined) return null;
  const { begun, isPaused } = topology.pending;
  const sum = (field: 'partitions' | 'filled' | 'bytesTaken'): number =>
    nodes.reduce((total, { status }) => total + (status?.transfer?.[field] ?? 0), 0);
  return {
    begunInEpoch: begun,
    isPaused,
    reason: whyBlocked(nodes),
    changes: pendingChangesOf(topology).map(reconfigurationText),
    partitionsMoving: partitionsMoving(topology),
    copies: sum('partitions'),
    copiesDone: sum('filled'),
    bytesTaken: sum('bytesTaken'),
  };
}

/** Builds the response of `GET /nodes`: the state, load and storage of each node. */
export function describeNodes(watcher: Watcher, nowMs: number): NodeDocument[] {
  const shares = replicaSharesByNode(watcher.topology);
  const rates = watcher.rates.latest?.nodes ?? {};
  const { nodes } = watcher;
  const numbers = new Set(nodes.map(({ number }) => number));
  return nodes.map((node) => {
    const document = describeNode(node, shares.get(node.number) ?? 0, rates[node.number]?.operations ?? 0, nowMs);
    // Nodes still list a peer for a while after it has left.
    return { ...document, lag: document.lag.filter(({ number }) => numbers.has(number)) };
  });
}

function describeNode(node: NodeView, share: number, operationsPerSecond: number, nowMs: number): NodeDocument {
  const { status, metrics: _metrics, unheardBy, ...facts } = node;
  return {
    ...facts,
    unheardBy: [...unheardBy],
    share,
    limits: [...limitsOf(node)],
    tightestLimit: tightestLimit(limitsOf(node)),
    ...(status === undefined ? { lag: [] } : describeStatus(status, isServing(node), operationsPerSecond, nowMs)),
  };
}

function describeStatus(
  status: NodeStatus,
  isLive: boolean,
  operationsPerSecond: number,
  nowMs: number,
): Pick<NodeDocument, 'version' | 'generation' | 'pid' | 'uptimeMs' | 'epoch' | 'load' | 'storage' | 'lag'> {
  const { storage, startedAtMs, connections, pending, residentBytes, cpuSeconds, eventLoopDelaySeconds } = status;
  const load = { operationsPerSecond, connections, pending, residentBytes, cpuSeconds, eventLoopDelaySeconds };
  const peers = isLive ? status.members.filter(({ number }) => number !== status.number) : [];
  return {
    generation: status.generation,
    epoch: status.epoch,
    version: status.release,
    pid: status.pid,
    uptimeMs: isLive && startedAtMs !== undefined ? Math.max(0, nowMs - startedAtMs) : undefined,
    load: isLive ? load : undefined,
    storage: storage && {
      keys: keysOfNode(status),
      tombstones: storage.tombstones,
      liveBytes: storage.liveBytes,
      deadBytes: storage.deadBytes,
      accountedBytes: storage.accountedBytes,
      diskBytes: storage.logBytesOnDisk,
      segments: storage.segments,
      unsyncedRecords: Math.max(0, status.lastLsn - status.durableLsn),
    },
    lag: peers.map(({ number, reachable, state, stream, lagRecords }) => {
      return { number, reachable, state, stream, lagRecords };
    }),
  };
}

/** Builds the response of `GET /ring`, the replicas of each partition; undefined while no topology is known. */
export function describeRing({ topology, nodes }: Watcher): Ring | undefined {
  if (topology === undefined) return undefined;
  const { epoch, partitions, replicas, owners, pending } = topology;
  const shares = replicaSharesByNode(topology);
  return {
    epoch,
    partitions,
    replicas,
    owners: preferenceLists(owners, replicas),
    nextOwners: pending === undefined ? null : preferenceLists(pending.owners, pending.replicas),
    placement: placementOf(topology),
    rebalance: reasonToRebalance(topology),
    copysets: copysetsOf(topology),
    nodes: nodes.map(({ number, zone, host, state }) => ({
      number,
      zone,
      host,
      state,
      share: shares.get(number) ?? 0,
    })),
  };
}

function reasonToRebalance(topology: WireTopology): Ring['rebalance'] {
  if (topology.pending !== undefined || isBalanced(topology)) return null;
  if (placementOf(topology) !== 'copysets') return 'copysets';
  return hasUnevenApplications(topology) ? 'applications' : 'order';
}

/** Splits the topology's flat replica array into one preference list of node numbers for each partition. */
function preferenceLists(owners: Uint16Array, replicas: number): number[][] {
  const lists: number[][] = [];
  for (let at = 0; at < owners.length; at += replicas) lists.push([...owners.subarray(at, at + replicas)]);
  return lists;
}

/** Maps each node number to the fraction (0 to 1) of all partition replicas that the node holds. */
function replicaSharesByNode(topology: ClusterTopology | undefined): ReadonlyMap<number, number> {
  const owners = topology?.owners ?? [];
  const counts = new Map<number, number>();
  for (const owner of owners) counts.set(owner, (counts.get(owner) ?? 0) + 1);
  return new Map([...counts].map(([owner, count]) => [owner, count / owners.length]));
}

/** The number of partitions that gain a replica through the pending reconfiguration. */
function partitionsMoving({ owners, replicas, pending }: ClusterTopology): number {
  if (pending === undefined) return 0;
  const now = preferenceLists(owners, replicas);
  const next = preferenceLists(pending.owners, pending.replicas);
  return next.filter((list, partition) => list.some((owner) => !now[partition]?.includes(owner))).length;
}
