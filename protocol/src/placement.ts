import type { WireChange, WireTopology } from './topology.js';

/** The setting that records the kind of placement. Operators cannot set it. */
export const PLACEMENT_SETTING = 'placement';

/** The setting that counts the finished steps of the pending reconfiguration. It is absent from the last step on. */
export const STEPS_SETTING = 'placement.steps';

/**
 * How a cluster assigns partitions to nodes (docs/design/placement.md).
 *
 * - `scattered`: any nodes may share a partition. This is stored as no setting.
 * - `adopting`: scattered, and the first step of a rebalance is pending.
 * - `partial`: copysets, but the last step of a reconfiguration is still to come, or was aborted.
 */
export type PlacementKind = 'scattered' | 'adopting' | 'partial' | 'copysets';

export function placementOf({ settings }: Pick<WireTopology, 'settings'>): PlacementKind {
  return (settings.find(({ name }) => name === PLACEMENT_SETTING)?.value ?? 'scattered') as PlacementKind;
}

/** Whether the partitions are on their way into copysets. */
export function isRebalancing(topology: Pick<WireTopology, 'settings'>): boolean {
  return ['adopting', 'partial'].includes(placementOf(topology));
}

/** What the pending reconfiguration does. The wire format has no entry for a rebalance, which released clients would refuse. */
export function pendingChangesOf(topology: WireTopology): readonly (WireChange | { readonly kind: 'rebalance' })[] {
  const { pending } = topology;
  if (pending === undefined) return [];
  return pending.changes.length === 0 && isRebalancing(topology) ? [{ kind: 'rebalance' }] : pending.changes;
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
