import type { ClusterTopology } from '@memdb/client';
import { clusterHealth, type LimitReport, type NodeHealth } from '@memdb/protocol';
import type { Severity } from '../events/event-log.js';
import { type NodeView, sentenceOf } from './node-view.js';

const SEVERITIES = { ok: 'good', near: 'warning', reached: 'critical' } as const;

/** Failures that are the cluster's fault. The others come from what a client asks for, or from a limit, which has its own report. */
const FAULT_CODES: ReadonlySet<string> = new Set([
  'unavailable',
  'overloaded',
  'timeout',
  'connection-lost',
  'clock-ahead',
  'storage-failed',
  'operation-forgotten',
]);

export interface Health {
  readonly health: 'ok' | 'degraded' | 'critical' | 'unknown';
  /** Why the health is not `ok`, worst first. */
  readonly reasons: readonly string[];
  /** Warnings about resource limits that are almost reached, blocked tombstone purges, an unfinished upgrade and refused requests. */
  readonly warnings: readonly string[];
  /** Number of partitions with at least one replica that does not answer. */
  readonly underReplicated: number;
  /** Number of partitions without a majority of replicas that answer. */
  readonly unavailable: number;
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
    return { health: 'unknown', reasons, warnings: [], underReplicated: 0, unavailable: 0 };
  }
  const answering = new Map(nodes.filter(isAnswering).map((node) => [node.number, nodeHealthOf(node)]));
  const {
    level,
    underReplicated,
    unavailable,
    unwritable,
    copiesLost: lost,
    problems,
    warnings,
  } = clusterHealth(topology, answering);
  const reasons: string[] = [];
  const of = (count: number): string => `${count} of ${topology.partitions} partitions`;
  if (unavailable > 0) reasons.push(`${of(unavailable)} have no quorum: reads and writes at quorum fail there.`);
  if (unwritable > 0) reasons.push(`${of(unwritable)} refuse writes; reads work.`);
  reasons.push(...problems.map(sentenceOf));
  for (const node of nodes) {
    // A joining node owns nothing yet.
    if (!isServing(node) && node.standing !== 'joining')
      reasons.push(`Node ${node.number} (${node.address}) is ${node.state}: ${node.reason ?? ''}`);
  }
  if (underReplicated > 0) reasons.push(`${of(underReplicated)} have fewer than ${topology.replicas} live replicas.`);
  if (lost > 0) {
    const { replicas } = topology;
    reasons.push(
      `Each key has ${replicas} of the ${replicas + lost} replicas that it had: start another node, or settle for ${replicas} replicas.`,
    );
  }
  const faults = failureText(failures, (code) => FAULT_CODES.has(code));
  const refusals = failureText(failures, (code) => !FAULT_CODES.has(code));
  if (faults !== undefined) reasons.push(`${faults}: the nodes do not keep up, or cannot reach each other.`);
  const advice = failures['memory-full'] === undefined ? '' : ' Databases shows which database is at its limit.';
  return {
    health: level === 'ok' && faults !== undefined ? 'degraded' : level,
    reasons,
    warnings: [...warnings.map(sentenceOf), ...(refusals === undefined ? [] : [`${refusals}.${advice}`])],
    underReplicated,
    unavailable,
  };
}

/** Undefined unless at least one operation a second fails with one of these codes. */
function failureText(
  failures: Readonly<Record<string, number>>,
  isCounted: (code: string) => boolean,
): string | undefined {
  const counted = Object.entries(failures).filter(([code]) => isCounted(code));
  const rate = counted.reduce((sum, [, one]) => sum + one, 0);
  if (rate < 1) return undefined;
  const codes = counted.sort(([, one], [, other]) => other - one).map(([code]) => code);
  const count = Math.round(rate);
  return `${count} ${count === 1 ? 'operation a second fails' : 'operations a second fail'} with ${codes.join(', ')}`;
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
  const { release, formats, purgeBlock, keysFile, hungSyncSeconds } = node.status ?? {};
  return {
    serves: isServing(node),
    missing,
    limits: limitsOf(node),
    release,
    formats,
    purgeBlock,
    keysFile,
    hungSyncSeconds,
  };
}
