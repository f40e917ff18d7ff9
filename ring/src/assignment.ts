import type { FailureDomains } from './failure-domains.js';
import { membersOf } from './groups.js';
import type { NamedPlacement } from './topology.js';

/**
 * A placement table under construction. Every slot always has an owner; an unassigned slot belongs to a placeholder:
 *
 * - `nodes` itself stands for "nobody", and is on no host;
 * - `nodes + 1 + host` stands for "some node of this host", and holds the slots that the host must have at least.
 *
 * Placeholders have no quota. So filling a slot and moving it from one node to another are the same step,
 * {@link reassignSlot}, and every table on the way keeps the bounds of hosts and zones.
 */
export interface Assignment {
  readonly partitions: number;
  readonly replicas: number;
  readonly nodes: number;
  readonly hosts: number;
  /** Host and zone index of each node and placeholder. The "no owner" placeholder has indexes past the last. */
  readonly hostOf: Uint32Array;
  readonly zoneOf: Uint32Array;
  readonly domains: FailureDomains;
  /** For each node, the number of replica slots that it should hold; 0 for placeholders (owners of unfilled slots). */
  readonly quotas: Int32Array;
  /** For each node or placeholder (owner of unfilled slots), the number of replica slots that it holds now. */
  readonly load: Int32Array;
  /** The node or placeholder that holds each of the `partitions × replicas` replica slots. */
  readonly owners: Int32Array;
  /** The previous owners of each partition, `formerReplicas` entries each; -1 for nodes that are gone. */
  readonly former: Int32Array;
  readonly formerReplicas: number;
}

/** Creates a placement table with no node assigned yet: placeholders hold all replica slots. */
export function emptyAssignment(
  partitions: number,
  replicas: number,
  domains: FailureDomains,
  nodeQuotas: Int32Array,
  former: Int32Array,
): Assignment {
  const nodes = nodeQuotas.length;
  const { hosts, zones, hostReplicasMin, hostZone } = domains;
  const row: number[] = [];
  for (const [host, minimum] of hostReplicasMin.entries()) {
    for (let replica = 0; replica < minimum; replica++) row.push(nodes + 1 + host);
  }
  while (row.length < replicas) row.push(nodes);
  const owners = new Int32Array(partitions * replicas);
  const load = new Int32Array(nodes + 1 + hosts);
  for (let slot = 0; slot < owners.length; slot++) {
    owners[slot] = row[slot % replicas];
    load[owners[slot]]++;
  }
  const quotas = new Int32Array(load.length);
  quotas.set(nodeQuotas);
  return {
    partitions,
    replicas,
    nodes,
    hosts,
    hostOf: Uint32Array.from([...domains.hostOf, hosts, ...hostZone.keys()]),
    zoneOf: Uint32Array.from([...domains.zoneOf, zones, ...hostZone]),
    domains,
    quotas,
    load,
    owners,
    former,
    formerReplicas: former.length / partitions,
  };
}

/** The previous table's owners as indexes into `ids`; -1 for a node that is not in `ids`. */
export function formerOwners(previous: NamedPlacement, ids: readonly string[]): Int32Array {
  const indexOf = new Map(ids.map((id, index) => [id, index]));
  const translated = Int32Array.from(previous.ids, (id) => indexOf.get(id) ?? -1);
  return Int32Array.from(previous.placement.owners, (owner) => translated[owner]);
}

/** Counts, for each node, the replica slots that it held in the previous placement table. */
export function formerLoads(former: Int32Array, nodes: number): Int32Array {
  const loads = new Int32Array(nodes);
  for (const node of former) if (node >= 0) loads[node]++;
  return loads;
}

/** Whether the node already stored the partition, so that no data has to be copied to it. */
export function ownedBefore(assignment: Assignment, partition: number, owner: number): boolean {
  const { former, formerReplicas } = assignment;
  const start = partition * formerReplicas;
  for (let index = start; index < start + formerReplicas; index++) if (former[index] === owner) return true;
  return false;
}

/** Whether a replica slot may move to another host and still leave its host the minimum replicas of the partition. */
export function mayLeaveHost(assignment: Assignment, slot: number): boolean {
  const { owners, replicas, hostOf, hosts, domains } = assignment;
  const host = hostOf[owners[slot]];
  if (host === hosts) return true;
  let inHost = 0;
  const start = slot - (slot % replicas);
  for (let other = start; other < start + replicas; other++) if (hostOf[owners[other]] === host) inHost++;
  return inHost > domains.hostReplicasMin[host];
}

/**
 * Whether `node` may take over `slot`: it does not hold the partition yet, its host and zone are below their caps, and
 * the current owner's host keeps its minimum of replicas.
 */
export function mayTakeSlot(assignment: Assignment, slot: number, node: number): boolean {
  const { owners, replicas, domains, hostOf, zoneOf } = assignment;
  const host = hostOf[node];
  const zone = zoneOf[node];
  const start = slot - (slot % replicas);
  let inHost = 0;
  let inZone = 0;
  for (let other = start; other < start + replicas; other++) {
    const owner = owners[other];
    if (owner === node) return false;
    if (other === slot) continue;
    if (hostOf[owner] === host) inHost++;
    if (zoneOf[owner] === zone) inZone++;
  }
  if (inHost >= domains.hostCap || inZone >= domains.zoneCap) return false;
  return host === hostOf[owners[slot]] || domains.hostCap === 1 || mayLeaveHost(assignment, slot);
}

/** Lists, for each node and placeholder, the indexes of the replica slots that it holds. */
export function slotsByOwner(assignment: Assignment): number[][] {
  return membersOf(assignment.owners, assignment.load.length);
}

/** One move in a chain of moves: `node` takes over `slot`. */
export interface SlotMove {
  readonly slot: number;
  readonly node: number;
}

/** Reassigns a replica slot to `owner`, and updates the slot counts of the old and the new owner. */
export function reassignSlot(assignment: Assignment, slot: number, owner: number): void {
  assignment.load[assignment.owners[slot]]--;
  assignment.load[owner]++;
  assignment.owners[slot] = owner;
}
