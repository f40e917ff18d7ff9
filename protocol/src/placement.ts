import { placementOf, type WireChange, type WireTopology } from './topology.js';

/** Whether the partitions are on their way into copysets. */
export function isRebalancing(topology: Pick<WireTopology, 'settings'>): boolean {
  return ['adopting', 'partial'].includes(placementOf(topology));
}

/** What the pending reconfiguration does. The wire format has no entry for a rebalance, which released clients would refuse. */
export function pendingChangesOf(topology: WireTopology): readonly (WireChange | { readonly kind: 'rebalance' })[] {
  const { pending } = topology;
  if (pending === undefined) return [];
  return pending.changes.length === 0 ? [{ kind: 'rebalance' }] : pending.changes;
}

/** The groups of nodes that share no partition with any node outside. Groups and their nodes are sorted by number. */
export function copysetsOf({ owners, replicas }: Pick<WireTopology, 'owners' | 'replicas'>): number[][] {
  const groups = new Map([...new Set(owners)].map((node) => [node, [node]]));
  for (const [at, node] of owners.entries()) {
    const [first = [], own = []] = [groups.get(owners[at - (at % replicas)]), groups.get(node)];
    if (first === own) continue;
    first.push(...own);
    for (const member of own) groups.set(member, first);
  }
  return [...new Set(groups.values())].map((group) => group.sort((a, b) => a - b)).sort((a, b) => a[0] - b[0]);
}

/** The number of other nodes with which a node shares partitions. */
export function peerCountOf({ owners, replicas }: Pick<WireTopology, 'owners' | 'replicas'>, node: number): number {
  const peers = new Set([node]);
  for (let at = owners.indexOf(node); at >= 0; at = owners.indexOf(node, at + 1)) {
    const start = at - (at % replicas);
    for (const peer of owners.subarray(start, start + replicas)) peers.add(peer);
  }
  return peers.size - 1;
}
