import { copysetsOf, serverOf, type WireTopology } from '@memdb/protocol';

/**
 * Ranks the members of each other copyset for the requests that `self` forwards (docs/design/placement.md#gateways). The
 * lowest is its gateway. Members without a rank keep the order of each partition.
 */
export function rankGateways(
  topology: Pick<WireTopology, 'nodes' | 'owners' | 'replicas'>,
  self: number,
): Map<number, number> {
  const servers = new Map(topology.nodes.map(({ number, uuid }) => [number, serverOf(uuid)]));
  const ranks = new Map<number, number>();
  for (const copyset of copysetsOf(topology)) {
    if (copyset.includes(self)) continue;
    const inside = copyset.map((member) => servers.get(member));
    let first = inside.indexOf(servers.get(self));
    if (first === -1) {
      const outsiders = [...servers.keys()].filter((member) => !inside.includes(servers.get(member)));
      const place = outsiders.indexOf(self);
      // Each member serves equally many outsiders. Those that are left over spread their requests.
      if (place < outsiders.length % copyset.length) continue;
      first = place % copyset.length;
    }
    for (const [at, member] of copyset.entries()) ranks.set(member, (at - first + copyset.length) % copyset.length);
  }
  return ranks;
}
