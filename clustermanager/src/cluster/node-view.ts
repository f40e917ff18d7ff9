import type { ClusterTopology } from '@memdb/client';
import type { NodeMetrics, NodeStatus } from './node-report.js';

/**
 * A node's state as the manager sees it. `up`, `starting`, `draining`: the node answers the manager, and reports that
 * state. `unreachable`: it does not answer the manager, but peers reach it, or no peer answers. `suspect`, `dead`: its
 * peers suspect it or have lost it too.
 */
export type NodeState = 'up' | 'starting' | 'draining' | 'unreachable' | 'suspect' | 'dead';

/** What the manager knows of one node. Only `Watcher`, which polls the nodes, updates it. */
export interface NodeView {
  readonly number: number;
  readonly id: string;
  readonly address: string;
  readonly http: string;
  readonly zone: string;
  readonly host: string;
  readonly weight: number;
  readonly standing: ClusterTopology['nodes'][number]['standing'];
  readonly state: NodeState;
  /** When the node entered its current state, in Unix milliseconds. */
  readonly sinceMs: number;
  /** False if `sinceMs` is only an upper bound: neither this manager nor any node knows when the state began. */
  readonly isSinceKnown: boolean;
  /** Why the node is in its current state; undefined for a node that is up. */
  readonly reason: string | undefined;
  /** The status that the node reported in its last answer; undefined if it has never answered. */
  readonly status: NodeStatus | undefined;
  readonly metrics: NodeMetrics | undefined;
  /** When the node last answered a poll, in Unix milliseconds. */
  readonly heardAtMs: number | undefined;
  /** The node numbers of the peers that cannot reach this node. */
  readonly unheardBy: readonly number[];
}

/** A node's response to a poll, or why there is none. */
export type PollResult =
  | { readonly kind: 'answered'; readonly status: NodeStatus; readonly metrics: NodeMetrics }
  | { readonly kind: 'silent'; readonly reason: string };

/** One node's report, from gossip, of a member's state, when that state began, and why. */
interface GossipClaim {
  readonly state: string;
  readonly sinceMs: number;
  readonly why: string;
}

/** What the failure detectors of the other nodes say about one node. */
export interface PeerViews {
  readonly heardBy: readonly number[];
  readonly suspectedBy: readonly number[];
  readonly unheardBy: readonly number[];
  /** The gossip states that nodes report for this node, including its own report. */
  readonly claims: readonly GossipClaim[];
}

/** The state that the manager derives for a node from a poll, with the reason for it. */
export interface NodeVerdict {
  readonly state: NodeState;
  readonly reason: string | undefined;
  /** When the node entered its state according to gossip, in Unix milliseconds. */
  readonly reportedSinceMs?: number | undefined;
}

/** Maps each of the manager's node states to the corresponding states of the gossip protocol. */
const GOSSIP_STATES: Readonly<Partial<Record<NodeState, readonly string[]>>> = {
  up: ['alive'],
  suspect: ['suspect'],
  dead: ['dead', 'left'],
};

/** Collects what the nodes that answered a poll say about the liveness of node `number`. */
export function peerViewsOf(number: number, answers: ReadonlyMap<number, PollResult>): PeerViews {
  const heardBy: number[] = [];
  const suspectedBy: number[] = [];
  const unheardBy: number[] = [];
  const claims: GossipClaim[] = [];
  for (const [other, answer] of answers) {
    if (answer.kind === 'silent') continue;
    const member = answer.status.members.find((candidate) => candidate.number === number);
    if (member === undefined) continue;
    const { state = '', sinceMs = 0, why = '' } = member;
    // 0 means unknown.
    if (sinceMs > 0) claims.push({ state, sinceMs, why });
    if (other === number) continue;
    // A lost connection takes precedence over the suspicion that follows from it.
    if (!member.reachable) unheardBy.push(other);
    else if (member.state === 'suspect') suspectedBy.push(other);
    else heardBy.push(other);
  }
  return { heardBy, suspectedBy, unheardBy, claims };
}

/**
 * Whether all other nodes that answer no longer list a node. They are then in a newer epoch without it, which this
 * manager has not fetched yet. Until it has, the node keeps its state.
 */
export function isUnlistedByPeers(number: number, answers: ReadonlyMap<number, PollResult>): boolean {
  const others = [...answers].filter(([other, { kind }]) => other !== number && kind === 'answered');
  return others.length > 0 && others.every(([, answer]) => !listsMember(answer, number));
}

function listsMember(answer: PollResult, number: number): boolean {
  return answer.kind === 'answered' && answer.status.members.some((member) => member.number === number);
}

/** Derives a node's state, with its cause and start time, from the node's own answer and its peers' reports. */
export function deriveNodeState(answer: PollResult, opinions: PeerViews): NodeVerdict {
  const { state, reason } = classifyNode(answer, opinions);
  const claims = opinions.claims.filter((claim) => GOSSIP_STATES[state]?.includes(claim.state));
  const [first] = claims.sort((a, b) => a.sinceMs - b.sinceMs);
  if (first === undefined) return { state, reason };
  const isExplained = reason !== undefined && first.why !== '';
  return { state, reason: isExplained ? `${reason} ${sentenceOf(first.why)}` : reason, reportedSinceMs: first.sinceMs };
}

/** Turns "it was stopped" into "It was stopped." */
export function sentenceOf(why: string): string {
  return `${why.slice(0, 1).toUpperCase()}${why.slice(1)}.`;
}

function classifyNode(answer: PollResult, { heardBy, suspectedBy, unheardBy }: PeerViews): NodeVerdict {
  if (answer.kind === 'answered') {
    const { phase, ready } = answer.status;
    if (phase === 'draining') return { state: 'draining', reason: 'it finishes what it accepted' };
    if (ready !== true) return { state: 'starting', reason: ready };
    return { state: 'up', reason: undefined };
  }
  const reasonBy = (numbers: readonly number[], singular: string, plural: string): string =>
    numbers.length === 1
      ? `${answer.reason} Node ${numbers[0]} ${singular}.`
      : `${answer.reason} Nodes ${numbers.slice(0, -1).join(', ')} and ${numbers.at(-1)} ${plural}.`;
  if (unheardBy.length > heardBy.length) {
    return { state: 'dead', reason: reasonBy(unheardBy, 'does not hear from it', 'do not hear from it') };
  }
  if (suspectedBy.length > 0) return { state: 'suspect', reason: reasonBy(suspectedBy, 'suspects it', 'suspect it') };
  if (heardBy.length > 0) return { state: 'unreachable', reason: reasonBy(heardBy, 'still hears it', 'still hear it') };
  return { state: 'unreachable', reason: `${answer.reason} No other node can be asked about it.` };
}

/** Determines when a node entered its current state. `before` is the result of the previous poll. */
export function stateStartTimeOf(
  { state, reportedSinceMs }: NodeVerdict,
  before: NodeView | undefined,
  nowMs: number,
): Pick<NodeView, 'sinceMs' | 'isSinceKnown'> {
  const isSame = before?.state === state;
  if (isSame && before.isSinceKnown) return { sinceMs: before.sinceMs, isSinceKnown: true };
  // Ignore a reported start from before the node's last answer in another state: it belongs to an earlier episode.
  const earliestMs = isSame ? 0 : (before?.heardAtMs ?? 0);
  if (reportedSinceMs !== undefined && reportedSinceMs >= earliestMs)
    return { sinceMs: reportedSinceMs, isSinceKnown: true };
  if (isSame) return { sinceMs: before.sinceMs, isSinceKnown: false };
  // After `unreachable` the start is unknown, since the node may have been in the new state for long.
  return { sinceMs: nowMs, isSinceKnown: before !== undefined && before.state !== 'unreachable' };
}
