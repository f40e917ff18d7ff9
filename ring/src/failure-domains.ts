import { sumBy } from './groups.js';
import type { RingNode } from './topology.js';

/**
 * Groups of nodes that fail together: every node belongs to a host, every host to a zone.
 *
 * A partition has at most `hostCap` replicas on one host and `zoneCap` in one zone. Both are the smallest numbers with
 * which all replicas find a place, so 1 where there are enough hosts or zones. With too few hosts, `hostReplicasMin` spreads
 * the replicas evenly: each host gets at least `hostCap` - 1, as far as it has nodes.
 */
export interface FailureDomains {
  readonly hostOf: Uint16Array;
  readonly zoneOf: Uint16Array;
  /** Zone of each host. */
  readonly hostZone: Uint16Array;
  readonly hosts: number;
  readonly zones: number;
  readonly hostCap: number;
  readonly zoneCap: number;
  /** The fewest and the most replicas of a partition on each host. */
  readonly hostReplicasMin: Uint16Array;
  readonly hostReplicasMax: Uint16Array;
}

/**
 * Groups nodes by host and zone, and finds the caps for the replication factor `replicas`.
 *
 * A host is in one zone. If its nodes name different zones, the first node (by id) decides: a wrong zone is less
 * harmful than two replicas on one machine.
 *
 * @param nodes in canonical order
 * @param replicas at most `nodes.length`
 */
export function failureDomains(nodes: readonly RingNode[], replicas: number): FailureDomains {
  const hostIndex = new Map<string, number>();
  const zoneIndex = new Map<string, number>();
  const hostZones: number[] = [];
  const hostNodes: number[] = [];
  const hostOf = new Uint16Array(nodes.length);
  const zoneOf = new Uint16Array(nodes.length);
  for (const [index, node] of nodes.entries()) {
    // The prefix keeps the id of a node without a host from colliding with a host name.
    const hostName = node.host === '' ? `node ${node.id}` : `host ${node.host}`;
    let host = hostIndex.get(hostName);
    if (host === undefined) {
      host = hostIndex.size;
      hostIndex.set(hostName, host);
      const zone = zoneIndex.get(node.zone) ?? zoneIndex.size;
      zoneIndex.set(node.zone, zone);
      hostZones.push(zone);
      hostNodes.push(0);
    }
    hostOf[index] = host;
    zoneOf[index] = hostZones[host];
    hostNodes[host]++;
  }
  const hostCap = smallestCap(hostNodes, replicas);
  const hostReplicasMin = Uint16Array.from(hostNodes, (count) => Math.min(count, hostCap - 1));
  const hostReplicasMax = Uint16Array.from(hostNodes, (count) => Math.min(count, hostCap));
  const hostZone = Uint16Array.from(hostZones);
  const zones = zoneIndex.size;
  const zoneCap = Math.max(
    smallestCap([...sumBy(hostReplicasMax, hostZone, zones)], replicas),
    ...sumBy(hostReplicasMin, hostZone, zones),
  );
  return { hostOf, zoneOf, hostZone, hosts: hostIndex.size, zones, hostCap, zoneCap, hostReplicasMin, hostReplicasMax };
}

/** The smallest per-group cap with which `replicas` fit into groups of the given capacities. */
function smallestCap(capacities: readonly number[], replicas: number): number {
  let cap = 1;
  while (capacities.reduce((sum, capacity) => sum + Math.min(cap, capacity), 0) < replicas) cap++;
  return cap;
}
