import type { WireTopology } from '@memdb/protocol';
import { votersOf } from '../cluster/epochs/epoch-roles.js';
import type { Membership } from '../cluster/gossip/membership.js';
import { lostMajorityText } from '../model/away-text.js';
import { holdsForMajority } from '../model/majority.js';

/** What readiness depends on. The components are undefined until the cluster is formed. */
export interface ReadinessFacts {
  readonly topology: WireTopology | undefined;
  readonly membership: Membership | undefined;
  readonly catchUp: { readonly problem: string | undefined } | undefined;
  /** Returns the reason why the node does not serve; undefined if it does. */
  notReadyReason(): string | undefined;
}

/** Whether this node reaches a majority of the voters. Without one, its clients are better off at another node. */
export function reachesMajority({ topology, membership }: ReadinessFacts): boolean {
  if (topology === undefined || membership?.admitted !== true) return false;
  return holdsForMajority(votersOf(topology), (voter) => membership.reachable(voter));
}

/**
 * Why `/readyz` fails; undefined if it does not. A node that answers requests is still not ready without a majority, or
 * while it catches up after a restart: load balancers should avoid it, and the next node must not restart yet.
 */
export function readinessProblem(node: ReadinessFacts): string | undefined {
  const { topology, membership } = node;
  return (
    node.notReadyReason() ??
    lostMajorityText(topology?.nodes ?? [], (member) => membership?.reachable(member) !== true) ??
    node.catchUp?.problem
  );
}
