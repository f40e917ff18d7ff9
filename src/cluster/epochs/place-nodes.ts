import { placementOf, serverOf, serversOf, type WireNode, type WireTopology } from '@memdb/protocol';
import { type NamedPlacement, orderOwners, place, placeInCopysets, type RingNode } from 'hash-ring-ts';
import { preferenceListOf, preferenceListsOf, type ReplicaTable } from './epoch-roles.js';
import { evenApplications } from './even-applications.js';
import { orderReplicas } from './order-replicas.js';
import { pairProcesses } from './pair-processes.js';

/** The cluster's settings that placement depends on. */
export interface PlacementSettings {
  readonly partitions: number;
  readonly replicationFactor: number;
  /** Whether copysets list their replicas in one order. A new cluster does by default, if its format allows it. */
  readonly hasOneOrder?: boolean | undefined;
}

/** The current placement, which the new one changes as little as possible. */
export interface PreviousPlacement {
  readonly topology: WireTopology;
  /** Maps the number of each node that is being replaced to the UUID of its replacement. */
  readonly replaced: ReadonlyMap<number, string | undefined>;
  /** Whether the applications are to be evened out although no server changes. */
  readonly isRebalance?: boolean;
  /** Whether to spend more time on a table that copies less. */
  readonly isThorough?: boolean;
}

/**
 * Scatters partitions over the nodes (docs/design/placement.md). The ring places servers, and each server divides its
 * replicas among its nodes.
 *
 * Invariants: no server holds two replicas of a partition; which servers hold it does not depend on how many nodes they
 * run.
 */
export function placeNodes(
  nodes: readonly WireNode[],
  { partitions, replicationFactor }: PlacementSettings,
  before?: PreviousPlacement,
): ReplicaTable {
  const servers = serversOf(nodes);
  const placement = place({
    nodes: servers.map(ringNodeOf),
    partitions,
    replicas: replicationFactor,
    ...(before === undefined ? {} : { previous: previousPlacementByServer(before, servers) }),
  });
  const { replicas } = placement;
  const slots = servers.map((): ReplicaSlot[] => []);
  for (const [at, server] of placement.owners.entries()) {
    const partition = Math.floor(at / replicas);
    const holders =
      before === undefined
        ? NO_REPLICAS
        : preferenceListOf(before.topology.owners, before.topology.replicas, partition);
    slots[server].push({ at, rank: at % replicas, holders });
  }
  const owners = new Uint16Array(placement.owners.length);
  for (const [index, server] of servers.entries()) {
    for (const { node, held } of divideReplicasAmongProcesses(slots[index], server))
      for (const { at } of held) owners[at] = node;
  }
  return { replicas, owners };
}

/** Like `placeNodes`, but so that a node shares partitions with few others (docs/design/placement.md#copysets). */
export function placeNodesInCopysets(
  nodes: readonly WireNode[],
  { partitions, replicationFactor, hasOneOrder }: PlacementSettings,
  before?: PreviousPlacement,
): ReplicaTable {
  const servers = serversOf(nodes);
  const holders =
    before === undefined ? Array.from({ length: partitions }, (): number[] => []) : preferenceListsOf(before.topology);
  const unchanged = before && unchangedServerTable(before, servers, replicationFactor);
  const table =
    unchanged ??
    placeInCopysets({
      nodes: servers.map(ringNodeOf),
      partitions,
      replicas: replicationFactor,
      labels: holders.map((row) => row.toSorted((a, b) => a - b).join()),
      isThorough: before?.isThorough === true,
      ...(before && { previous: previousPlacementByServer(before, servers) }),
    });
  const processes = servers.map((server) => server.map(({ number }) => number));
  const rows = preferenceListsOf(table).map((row) => row.map((server) => processes[server]));
  const paired = pairProcesses(rows, holders);
  const evens = before !== undefined && (unchanged === undefined || before.isRebalance === true);
  const placed = evens ? evenApplications(paired, nodes, before.topology) : paired;
  if (hasOneOrder === true) return orderReplicas(placed, nodes, holders);
  const { replicas, owners } = orderOwners(placed, holders);
  return { replicas, owners };
}

/**
 * The current copysets as indexes into `servers`, if no server has changed in a way that matters to them. So new processes
 * and a replacement move nothing between other servers.
 */
function unchangedServerTable(
  before: PreviousPlacement,
  servers: readonly WireNode[][],
  replicationFactor: number,
): ReplicaTable | undefined {
  const { topology } = before;
  if (placementOf(topology) !== 'copysets' || topology.replicationFactor !== replicationFactor) return undefined;
  const { ids, placement } = previousPlacementByServer(before, servers);
  const indexes = ids.map((id) => servers.findIndex(([{ uuid }]) => uuid === id));
  const members = serversOf(topology.nodes).flatMap((server, at) =>
    server.some(({ standing }) => standing === 'member') ? [{ server, index: indexes[at] }] : [],
  );
  if (members.length !== servers.length || members.some(({ index }) => index < 0)) return undefined;
  const shapeOf = (list: readonly WireNode[][]): string => {
    const hosts = list.map(([{ host, uuid }]) => host || uuid);
    return JSON.stringify(list.map(([{ weight, zone }], at) => [weight, zone, hosts.indexOf(hosts[at])]));
  };
  if (shapeOf(members.map(({ server }) => server)) !== shapeOf(members.map(({ index }) => servers[index])))
    return undefined;
  return { replicas: placement.replicas, owners: placement.owners.map((at) => indexes[at]) };
}

function ringNodeOf([{ uuid, weight, zone, host }]: readonly WireNode[]): RingNode {
  return { id: uuid, weight, zone, host };
}

const NO_REPLICAS: Uint16Array = new Uint16Array(0);

/** One replica of one partition: an entry of the placement table that is to be assigned to a node. */
interface ReplicaSlot {
  readonly at: number;
  /** Position in the preference list. The first replica has more work than the others. */
  readonly rank: number;
  /** The current replicas of the partition. */
  readonly holders: Uint16Array;
}

interface ReplicaSlotsOfNode {
  readonly node: number;
  readonly held: ReplicaSlot[];
  /** How many of its server's partition replicas the node should hold. */
  readonly quota: number;
}

/** Divides a server's partition replicas evenly among its nodes (processes), moving as few as possible. */
function divideReplicasAmongProcesses(
  slots: readonly ReplicaSlot[],
  server: readonly WireNode[],
): ReplicaSlotsOfNode[] {
  const kept = server.map(({ number }) => ({ node: number, held: [] as ReplicaSlot[] }));
  const free: ReplicaSlot[] = [];
  for (const slot of slots) (kept.find(({ node }) => slot.holders.includes(node))?.held ?? free).push(slot);
  const shares = kept
    .sort((a, b) => b.held.length - a.held.length)
    .map(
      (share, index): ReplicaSlotsOfNode => ({ ...share, quota: Math.ceil((slots.length - index) / server.length) }),
    );
  for (const { held, quota } of shares) {
    while (held.length > quota) free.push(...held.splice(lastSlotAtCommonestListPosition(held), 1));
  }
  for (const slot of free.sort((a, b) => a.rank - b.rank)) {
    const open = shares.filter(({ held, quota }) => held.length < quota);
    const counts = open.length === 1 ? [0] : open.map(({ held }) => countSlotsByListPosition(held)[slot.rank] ?? 0);
    open[counts.indexOf(Math.min(...counts))].held.push(slot);
  }
  return shares;
}

function lastSlotAtCommonestListPosition(slots: readonly ReplicaSlot[]): number {
  const counts = Array.from(countSlotsByListPosition(slots), (count = 0) => count);
  const commonest = counts.indexOf(Math.max(...counts));
  return slots.findLastIndex(({ rank }) => rank === commonest);
}

function countSlotsByListPosition(slots: readonly ReplicaSlot[]): (number | undefined)[] {
  const counts: (number | undefined)[] = [];
  for (const { rank } of slots) counts[rank] = (counts[rank] ?? 0) + 1;
  return counts;
}

/** Converts the current placement from nodes to their servers. A server being replaced gets its replacement's id. */
function previousPlacementByServer(
  { topology, replaced }: PreviousPlacement,
  next: readonly WireNode[][],
): NamedPlacement {
  const { nodes, partitions, replicas } = topology;
  const servers = serversOf(nodes);
  const unclaimed = new Map(next.map(([{ uuid }]) => [serverOf(uuid), uuid]));
  const claim = (uuid: string | undefined): string | undefined => {
    const id = unclaimed.get(serverOf(uuid ?? ''));
    unclaimed.delete(serverOf(uuid ?? ''));
    return id;
  };
  const successorOf = (server: readonly WireNode[]): string | undefined =>
    server.map(({ number }) => replaced.get(number)).find((uuid) => uuid !== undefined);
  const staying = servers.map(([{ uuid }]) => claim(uuid));
  const ids = servers.map((server, index) => staying[index] ?? claim(successorOf(server)) ?? server[0].uuid);
  const indexes = new Map(servers.flatMap((server, index) => server.map(({ number }) => [number, index] as const)));
  const owners = topology.owners.map((number) => indexes.get(number) ?? 0);
  return { ids, placement: { partitions, replicas, owners } };
}
