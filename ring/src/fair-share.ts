import { type FailureDomains, failureDomains } from './failure-domains.js';
import { sumBy } from './groups.js';
import type { RingNode } from './topology.js';

/**
 * The share of the partitions that each node should hold: proportional to its weight, as far as failure domains
 * permit. What a full node, host or zone cannot take goes to the others in proportion (weighted max-min fairness:
 * Bertsekas and Gallager, Data Networks, section 6.5.2).
 *
 * @param nodes in any order
 * @param replicas the replication factor
 * @returns for each node, in the order given, a number in (0, 1]: the part of all partitions of which it holds a
 *   replica. The sum is the number of replicas. Multiply by the number of partitions for slots.
 * @example
 * fairShares([a, b, c, d], 3); // four equal nodes on hosts of their own: [0.75, 0.75, 0.75, 0.75]
 */
export function fairShares(nodes: readonly RingNode[], replicas: number): Float64Array {
  const replicationFactor = Math.min(replicas, nodes.length);
  return waterFillShares(nodes, failureDomains(nodes, replicationFactor), replicationFactor);
}

/**
 * Computes the shares by water-filling: at level λ a node of weight w gets min(1, λ·w), a host the sum of its nodes and
 * a zone the sum of its hosts, each clamped to its bounds. One common level fills all zones to the replication factor;
 * a zone or host that hits a bound gets its own level.
 */
export function waterFillShares(
  nodes: readonly RingNode[],
  domains: FailureDomains,
  replicationFactor: number,
): Float64Array {
  const { hostOf, hostZone, hosts, zones, hostReplicasMin, hostReplicasMax, zoneCap } = domains;
  const weights = Float64Array.from(nodes, (node) => node.weight);
  const highest = 1 / weights.reduce((least, weight) => Math.min(least, weight), Number.POSITIVE_INFINITY);

  const nodeShares = (levels: Float64Array): Float64Array => {
    return weights.map((weight, node) => Math.min(1, levels[hostOf[node]] * weight));
  };
  const unbounded = (zoneLevels: Float64Array): Float64Array => {
    return sumBy(nodeShares(Float64Array.from(hostZone, (zone) => zoneLevels[zone])), hostOf, hosts);
  };
  const hostShares = (zoneLevels: Float64Array): Float64Array => {
    return unbounded(zoneLevels).map((share, host) =>
      Math.max(hostReplicasMin[host], Math.min(hostReplicasMax[host], share)),
    );
  };
  const zoneShares = (zoneLevels: Float64Array): Float64Array => sumBy(hostShares(zoneLevels), hostZone, zones);

  const commonLevel = bisectWaterLevels(1, highest, Float64Array.of(replicationFactor), ([level]) => {
    const shares = zoneShares(new Float64Array(zones).fill(level));
    return Float64Array.of(shares.reduce((sum, share) => sum + Math.min(zoneCap, share), 0));
  })[0];
  const zoneTargets = zoneShares(new Float64Array(zones).fill(commonLevel)).map((share) => Math.min(zoneCap, share));
  const zoneLevels = bisectWaterLevels(zones, highest, zoneTargets, zoneShares);
  const hostLevels = bisectWaterLevels(hosts, highest, hostShares(zoneLevels), (levels) => {
    return sumBy(nodeShares(levels), hostOf, hosts);
  });
  return nodeShares(hostLevels);
}

/**
 * Water-filling by bisection: for each of `count` independent groups (zones or hosts), finds the lowest water level
 * from 0 to `highest` at which the group's share of the partitions reaches its target.
 *
 * @param fill computes each group's share at the given levels; a share never falls as its level rises
 */
function bisectWaterLevels(
  count: number,
  highest: number,
  targets: Float64Array,
  fill: (levels: Float64Array) => Float64Array,
): Float64Array {
  const low = new Float64Array(count);
  const high = new Float64Array(count).fill(highest);
  for (let halving = 0; halving < bisectionSteps; halving++) {
    const middle = low.map((level, group) => (level + high[group]) / 2);
    const held = fill(middle);
    for (let group = 0; group < count; group++) {
      // Without the tolerance, a target that rounding puts just above the capacity would never be reached.
      if (held[group] >= targets[group] - tolerance) high[group] = middle[group];
      else low[group] = middle[group];
    }
  }
  return high;
}

/** Bisection steps when computing shares. 64 leave an error below a millionth of a slot for weight ratios < 10^9. */
const bisectionSteps = 64;

/** Rounding error allowed when comparing shares: a sum of up to 65,535 doubles below 1 is accurate to about 10^-12. */
const tolerance = 1e-12;
