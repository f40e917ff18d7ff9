import type { ClusterTopology } from '@memdb/client';
import { copiesLost } from '@memdb/protocol';
import type { NodeView } from './node-view.js';

export interface Health {
  readonly health: 'ok' | 'degraded' | 'critical' | 'unknown';
  /** Sentences, worst first. */
  readonly reasons: readonly string[];
  /** Partitions with at least one owner that does not answer. */
  readonly underReplicated: number;
  /** Partitions without a majority of owners that answer. */
  readonly unavailable: number;
}

/** `critical`: some keys cannot be read or written at quorum. `degraded`: some keys have fewer copies than wanted. */
export function healthOf(topology: ClusterTopology | undefined, nodes: readonly NodeView[], why: string): Health {
  if (topology === undefined) {
    return { health: 'unknown', reasons: [`No node has answered yet: ${why}`], underReplicated: 0, unavailable: 0 };
  }
  const serving = new Set(nodes.filter(isServing).map(({ number }) => number));
  const { underReplicated, unavailable } = countPartitions(topology, serving);
  const reasons: string[] = [];
  const of = (count: number): string => `${count} of ${topology.partitions} partitions`;
  if (unavailable > 0) reasons.push(`${of(unavailable)} have no quorum: reads and writes at quorum fail there.`);
  for (const node of nodes) {
    // A joining node owns nothing yet.
    if (!isServing(node) && node.standing !== 'joining')
      reasons.push(`Node ${node.number} (${node.address}) is ${node.state}: ${node.reason ?? ''}`);
  }
  if (underReplicated > 0) reasons.push(`${of(underReplicated)} have fewer than ${topology.replicas} live copies.`);
  const lost = copiesLost(topology);
  if (lost > 0) {
    const { replicas } = topology;
    reasons.push(
      `Each key has ${replicas} of the ${replicas + lost} copies that it had: start another node, or settle for ${replicas} copies.`,
    );
  }
  const health = unavailable > 0 ? 'critical' : reasons.length > 0 ? 'degraded' : 'ok';
  return { health, reasons, underReplicated, unavailable };
}

/** Whether it answers requests. */
export function isServing({ state }: NodeView): boolean {
  return state === 'up' || state === 'draining';
}

function countPartitions(
  { partitions, replicas, owners }: ClusterTopology,
  serving: ReadonlySet<number>,
): { readonly underReplicated: number; readonly unavailable: number } {
  let underReplicated = 0;
  let unavailable = 0;
  const majority = Math.floor(replicas / 2) + 1;
  for (let partition = 0; partition < partitions; partition++) {
    let live = 0;
    for (let place = 0; place < replicas; place++) {
      if (serving.has(owners[partition * replicas + place] ?? 0)) live++;
    }
    if (live < replicas) underReplicated++;
    if (live < majority) unavailable++;
  }
  return { underReplicated, unavailable };
}
