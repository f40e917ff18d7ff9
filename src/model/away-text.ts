import type { WireNode, WireTopology } from '@memdb/protocol';
import { majorityOf, votersAmong } from './majority.js';

/** The most unreachable nodes that a message lists by name; the rest appear as "N more". */
const NODES_LISTED_MAX = 5;

type NodeSummary = Pick<WireNode, 'number' | 'uuid' | 'address' | 'standing'>;

/**
 * The input for explaining why a cluster reconfiguration is blocked: which nodes are unreachable, and which it needs.
 */
export interface BlockedReconfiguration {
  /** The nodes in the current cluster configuration. */
  readonly nodes: readonly NodeSummary[];
  readonly isAway: (node: number) => boolean;
  /** Whether the reconfiguration needs the node with this number in order to proceed. */
  readonly isAwaited: (node: number) => boolean;
  /** The addresses at which nodes without data wait to join. */
  readonly joiningAt?: readonly string[];
  /** Whether the reconfiguration has begun. */
  readonly isPending: boolean;
}

/** The nodes without which the pending reconfiguration cannot finish, or the next one cannot begin. */
export function awaitedNodesOf({
  nodes,
  owners,
  pending,
}: Pick<WireTopology, 'nodes' | 'owners' | 'pending'>): number[] {
  if (pending === undefined) return [...new Set(owners)];
  const going = pending.changes.flatMap((step) => (step.kind === 'leave' || step.kind === 'remove' ? [step.node] : []));
  const replicas = new Set(pending.owners);
  return nodes
    .filter(({ number, standing }) => standing === 'joining' || (replicas.has(number) && !going.includes(number)))
    .map(({ number }) => number);
}

/**
 * A message for the operator: which unreachable nodes block a reconfiguration, and what to do. Undefined if none does.
 *
 * @example blockingNodesText({ … }) // 'node 2 (h:1) cannot be reached: bring it back, or, if it is gone for good, …'
 */
export function blockingNodesText(blocked: BlockedReconfiguration): string | undefined {
  const { nodes, isAway, isAwaited, isPending, joiningAt = [] } = blocked;
  const lost = lostMajorityText(nodes, isAway, joiningAt);
  if (lost !== undefined) return lost;
  const away = nodes.filter(({ number }) => isAway(number) && isAwaited(number));
  return away.length === 0 ? undefined : unreachableNodesAdvice(away, isPending, joiningAt);
}

/**
 * The message for an operator when a majority of the nodes is unreachable, so that the cluster cannot even remove them.
 * Undefined while a majority is reachable.
 */
export function lostMajorityText(
  nodes: readonly NodeSummary[],
  isAway: (node: number) => boolean,
  joiningAt: readonly string[] = [],
): string | undefined {
  const voters = votersAmong(nodes);
  const away = voters.filter(({ number }) => isAway(number));
  const lacking = majorityOf(voters.length) - (voters.length - away.length);
  if (lacking <= 0) return undefined;
  const which = away.length === lacking ? (lacking === 1 ? 'it' : 'them') : `${lacking} of them`;
  return `${absenceText(away, joiningAt)}, and without a majority of its nodes a cluster can neither change nor remove any: bring ${which} back. If that is impossible: memdb promote goes on with the nodes that are left, or memdb salvage saves their data for a new cluster`;
}

/** A node that has got a new disk answers at its address, so "cannot be reached" would mislead. */
function absenceText(away: readonly NodeSummary[], joiningAt: readonly string[]): string {
  const emptied = away.filter(({ address }) => joiningAt.includes(address));
  const silent = away.filter((node) => !emptied.includes(node));
  const lost = emptied.length === 1 ? 'has started without its data' : 'have started without their data';
  return [
    ...(emptied.length === 0 ? [] : [`${formatNodeList(emptied)} ${lost}`]),
    ...(silent.length === 0 ? [] : [`${formatNodeList(silent)} cannot be reached`]),
  ].join(', ');
}

function unreachableNodesAdvice(
  nodes: readonly NodeSummary[],
  isPending: boolean,
  joiningAt: readonly string[],
): string {
  const [one, them, are] = nodes.length === 1 ? [`${nodes[0].number}`, 'it', 'it is'] : ['NODE', 'them', 'they are'];
  if (!isPending && nodes.every(({ address, standing }) => standing === 'member' && joiningAt.includes(address)))
    return `${absenceText(nodes, joiningAt)}: put the data directory back, or fill the empty node from the replicas with memdb replace ${one}`;
  const ways: string[] = [];
  // A joining node cannot be removed, since it is no member yet. A leaving one cannot be replaced.
  if (nodes.every(({ standing }) => standing !== 'joining')) ways.push(`memdb remove ${one}`);
  if (isPending) ways.push('memdb change abort');
  else if (nodes.every(({ standing }) => standing === 'member')) ways.push(`memdb replace ${one} and a new node`);
  return `${absenceText(nodes, joiningAt)}: bring ${them} back, or, if ${are} gone for good, ${ways.join(', or ')}`;
}

/** Nodes by number and address, for a message. */
export function formatNodeList(nodes: readonly Pick<WireNode, 'number' | 'address'>[]): string {
  const names = nodes.slice(0, NODES_LISTED_MAX).map(({ number, address }) => `node ${number} (${address})`);
  if (nodes.length > NODES_LISTED_MAX) names.push(`${nodes.length - NODES_LISTED_MAX} more`);
  return names.join(', ');
}
