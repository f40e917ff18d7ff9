import type { ClusterTopology } from '@memdb/client';
import type { ZoneSummary } from '@memdb/protocol';
import { clusterHealth, type LimitReport, type NodeHealth } from '@memdb/protocol';
import type { Severity } from '../events/event-log.js';
import { type NodeView, sentenceOf } from './node-view.js';

const SEVERITIES = { ok: 'good', near: 'warning', reached: 'critical' } as const;

export interface Health {
  readonly health: 'ok' | 'degraded' | 'critical' | 'unknown';
  /** Why the health is not `ok`, worst first. */
  readonly reasons: readonly string[];
  /** What needs attention, but does not affect `health`. */
  readonly warnings: readonly string[];
  /** Number of partitions with at least one replica that does not answer. */
  readonly underReplicated: number;
  /** Number of partitions without a majority of replicas that answer. */
  readonly unavailable: number;
  readonly zones: readonly ZoneSummary[];
}

/** Computes the cluster's health level from the states of its nodes and the failed operations a second, with human-readable reasons. */
export function healthOf(
  topology: ClusterTopology | undefined,
  nodes: readonly NodeView[],
  why: string,
  failures: Readonly<Record<string, number>> = {},
): Health {
  if (topology === undefined) {
    const reasons = [`No node has answered yet: ${why}`];
    return { health: 'unknown', reasons, warnings: [], underReplicated: 0, unavailable: 0, zones: [] };
  }
  const answering = new Map(nodes.filter(isAnswering).map((node) => [node.number, nodeHealthOf(node)]));
  const {
    level,
    underReplicated,
    unavailable,
    unwritable,
    copiesLost: lost,
    zones,
    problems,
    warnings,
  } = clusterHealth(topology, answering, failures);
  const reasons: string[] = [];
  const of = (count: number): string => `${count} of ${topology.partitions} partitions`;
  if (unavailable > 0) reasons.push(`${of(unavailable)} have no quorum: reads and writes at quorum fail there.`);
  if (unwritable > 0) reasons.push(`${of(unwritable)} refuse writes; reads work.`);
  reasons.push(...problems.map(sentenceOf));
  for (const node of nodes) {
    // A joining node owns nothing yet.
    if (node.state !== 'up' && node.standing !== 'joining')
      reasons.push(`Node ${node.number} (${node.address}) is ${node.state}: ${node.reason ?? ''}`);
  }
  if (underReplicated > 0) reasons.push(`${of(underReplicated)} have fewer than ${topology.replicas} live replicas.`);
  if (lost > 0) {
    const { replicas } = topology;
    reasons.push(
      `Each key has ${replicas} of the ${replicas + lost} replicas that it had: start another node, or settle for ${replicas} replicas.`,
    );
  }
  return {
    health: level,
    reasons,
    warnings: warnings.map(sentenceOf),
    underReplicated,
    unavailable,
    zones,
  };
}

/** Whether the node serves client requests. */
export function isServing({ state }: NodeView): boolean {
  return state === 'up' || state === 'draining';
}

/** The resource limits and their usage from a node's latest status; empty while the node does not answer. */
export function limitsOf(node: NodeView): readonly LimitReport[] {
  return isAnswering(node) ? (node.status?.limits ?? []) : [];
}

/** Returns an event for each resource limit of a node whose state (ok, near, reached) changed since the last poll. */
export function limitEvents(before: NodeView | undefined, after: NodeView): [kind: string, Severity, text: string][] {
  const stateBefore = (name: string): string =>
    before?.status?.limits?.find((limit) => limit.name === name)?.state ?? 'ok';
  return limitsOf(after)
    .filter(({ name, state }) => state !== stateBefore(name))
    .map(({ name, state, message }) => [
      `limit-${state}`,
      SEVERITIES[state],
      `Node ${after.number}: ${message || `usage is below the limit again (${name})`}.`,
    ]);
}

function isAnswering(node: NodeView): boolean {
  return isServing(node) || node.state === 'starting';
}

function nodeHealthOf(node: NodeView): NodeHealth {
  const missing = (node.status?.members ?? []).filter(({ reachable }) => !reachable).map(({ number }) => number);
  return { ...node.status, serves: node.state === 'up', missing, limits: limitsOf(node) };
}
