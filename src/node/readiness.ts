import type { WireTopology } from '@memdb/protocol';
import { survivorsOf } from '@memdb/protocol';
import { hasServingMajority } from '../cluster/epochs/epoch-roles.js';
import type { Membership } from '../cluster/gossip/membership.js';
import { THRESHOLDS } from '../cluster/health/thresholds.js';
import { formatNodeList, lostMajorityText } from '../model/away-text.js';
import type { ReplicationComponents } from '../server/replication-components.js';

/** What readiness depends on. The components are undefined until the cluster is formed. */
export interface ReadinessFacts {
  readonly topology: WireTopology | undefined;
  readonly membership: Membership | undefined;
  readonly replication: Pick<ReplicationComponents, 'health'> | undefined;
  readonly catchUp: { readonly problem: string | undefined } | undefined;
  /** Returns the reason why the node does not serve; undefined if it does. */
  notReadyReason(): string | undefined;
}

/** Undefined unless a sync has taken so long that operators should know. */
export function hungSyncSecondsOf({ replication }: ReadinessFacts): number | undefined {
  const ms = replication?.health.syncMs ?? 0;
  return ms < THRESHOLDS.unreadyAfterMs ? undefined : Math.floor(ms / 1000);
}

/** A hung disk sends clients away only if the other nodes can do without it. Otherwise they can still read here. */
export function diskProblem(node: ReadinessFacts): string | undefined {
  const { topology, membership, replication } = node;
  const seconds = hungSyncSecondsOf(node);
  if (seconds === undefined || topology === undefined) return undefined;
  const works = (member: number): boolean =>
    membership?.reachable(member) === true && replication?.health.isDiskHung(member) === false;
  return hasServingMajority(topology, works)
    ? `the disk of this node has not finished a sync for ${seconds} s`
    : undefined;
}

/** Whether a member has said for a while that it reaches no majority. It cannot take back what it has announced before. */
export function isCutOffMember({ topology, replication }: ReadinessFacts, member: number): boolean {
  if (topology === undefined || replication?.health.hasLastingFault(member) !== true) return false;
  return !hasServingMajority(topology, (other) => replication.health.reaches(member, other));
}

/** Whether this node reaches a serving majority. Without one, its clients are better off at another node. */
export function reachesMajority({ topology, membership }: ReadinessFacts): boolean {
  if (topology === undefined || membership?.admitted !== true) return false;
  return hasServingMajority(topology, (member) => membership.reachable(member));
}

/**
 * Why `/readyz` fails; undefined if it does not. A node that answers requests is still not ready without a majority, or
 * while it catches up after a restart or a cut: load balancers should avoid it, and the next node must not restart yet.
 */
export function readinessProblem(node: ReadinessFacts): string | undefined {
  return node.notReadyReason() ?? majorityProblem(node) ?? diskProblem(node) ?? node.catchUp?.problem;
}

function majorityProblem(node: ReadinessFacts): string | undefined {
  const { topology, membership } = node;
  if (topology === undefined || reachesMajority(node)) return undefined;
  const isAway = (member: number): boolean => membership?.reachable(member) !== true;
  const members = survivorsOf(topology);
  const away = formatNodeList(members.filter(({ number }) => isAway(number)));
  return (
    lostMajorityText(members, isAway) ??
    `${away} cannot be reached, so no key has a majority of its replicas here; memdb status says how to go on`
  );
}
