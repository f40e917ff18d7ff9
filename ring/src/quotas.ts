import type { FailureDomains } from './failure-domains.js';
import { membersOf, sumBy } from './groups.js';

/** A share within this distance of a whole number of slots counts as that number. */
const tolerance = 1e-6;

/** Slot counts for one level of the zone/host/node hierarchy. The arrays have one entry per zone, host or node. */
interface HierarchyLevel {
  /** The fractional number of replica slots that each zone, host or node should have. */
  readonly shares: Float64Array;
  /** The number of replica slots that each zone, host or node holds now. */
  readonly held: ArrayLike<number>;
  /** The minimum and maximum number of replica slots that a zone, host or node can have. */
  readonly least: (member: number) => number;
  readonly most: (member: number) => number;
  /** Output: the whole number of replica slots assigned to each zone, host or node. */
  readonly quotas: Int32Array;
}

/**
 * Turns shares into whole slots: each node, and the nodes of each host and of each zone together, get their share
 * rounded down or up. Zones are rounded first, then the hosts within each, then the nodes, so that the sums agree. A
 * table with exactly these loads always exists: a flow with integral bounds that has a fractional solution (here: every
 * partition split in proportion to the quotas) also has an integral one.
 *
 * Members that already hold more than their share are rounded up first, which keeps data where it is.
 *
 * @param shares the part of all partitions for each node, as from fair-share.ts
 * @param held slots that each node holds now
 * @returns slots per node; the sum is `partitions × replicas`
 */
export function slotQuotas(
  shares: Float64Array,
  held: Int32Array,
  partitions: number,
  replicas: number,
  domains: FailureDomains,
): Int32Array {
  const { hostOf, hosts, hostZone, zones, hostReplicasMin, hostReplicasMax, zoneCap } = domains;
  const zoneReplicasMin = sumBy(hostReplicasMin, hostZone, zones);
  const zoneReplicasMax = sumBy(hostReplicasMax, hostZone, zones);
  const nodes: HierarchyLevel = {
    shares: shares.map((share) => share * partitions),
    held,
    least: () => 0,
    most: () => partitions,
    quotas: new Int32Array(shares.length),
  };
  const machines: HierarchyLevel = {
    shares: sumBy(nodes.shares, hostOf, hosts),
    held: sumBy(held, hostOf, hosts),
    least: (host) => hostReplicasMin[host] * partitions,
    most: (host) => hostReplicasMax[host] * partitions,
    quotas: new Int32Array(hosts),
  };
  const regions: HierarchyLevel = {
    shares: sumBy(machines.shares, hostZone, zones),
    held: sumBy(machines.held, hostZone, zones),
    least: (zone) => zoneReplicasMin[zone] * partitions,
    most: (zone) => Math.min(zoneCap, zoneReplicasMax[zone]) * partitions,
    quotas: new Int32Array(zones),
  };
  roundSharesToQuotas(regions, [...regions.quotas.keys()], partitions * replicas);
  for (const [zone, group] of membersOf(hostZone, zones).entries())
    roundSharesToQuotas(machines, group, regions.quotas[zone]);
  for (const [host, group] of membersOf(hostOf, hosts).entries())
    roundSharesToQuotas(nodes, group, machines.quotas[host]);
  return nodes.quotas;
}

/** Rounds the fractional slot shares of a group of zones, hosts or nodes down or up, so that they sum to `total`. */
function roundSharesToQuotas(level: HierarchyLevel, group: readonly number[], total: number): void {
  const { shares, held, least, most, quotas } = level;
  let left = total;
  for (const member of group) {
    quotas[member] = Math.max(least(member), Math.min(most(member), Math.floor(shares[member] + tolerance)));
    left -= quotas[member];
  }
  if (left === 0) return;
  const ranked = group.map((member) => {
    // In units of the tolerance: members that are equal but for rounding are ordered by index.
    const fraction = Math.round((shares[member] - quotas[member]) / tolerance);
    return { member, fraction, excess: Math.min(1, held[member] - quotas[member]) };
  });
  ranked.sort((a, b) => {
    return (
      Number(b.fraction > 1) - Number(a.fraction > 1) ||
      b.excess - a.excess ||
      b.fraction - a.fraction ||
      a.member - b.member
    );
  });
  for (const { member } of ranked) {
    if (left > 0 && quotas[member] < most(member)) {
      quotas[member]++;
      left--;
    }
  }
  // Needed only when the tolerance rounded several shares up, so that their sum exceeds the total.
  for (const { member } of ranked.reverse()) {
    if (left < 0 && quotas[member] > least(member)) {
      quotas[member]--;
      left++;
    }
  }
  if (left !== 0) throw new Error('the shares of a group do not add up to its slots');
}
