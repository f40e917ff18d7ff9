import type { ClusterTopology } from '@memdb/client';
import { READY_GRACE_MS } from '../limits.js';
import type { World } from '../platform/world.js';
import type { ClusterLink } from './cluster-link.js';
import { isServing } from './health.js';
import type { NodeView } from './node-view.js';
import type { Watcher } from './watcher.js';

export interface ReadinessOptions {
  readonly watcher: Pick<Watcher, 'topology' | 'nodes'>;
  readonly link: ClusterLink;
  readonly data: ClusterLink;
  readonly world: World;
}

/**
 * Whether a load balancer should send requests to this manager: whether any of them can succeed at quorum. A cluster
 * that has lost only some partitions leaves its managers ready, since no other manager would do better.
 */
export class Readiness {
  readonly #options: ReadinessOptions;
  #readyAtMs: number = Number.NEGATIVE_INFINITY;

  constructor(options: ReadinessOptions) {
    this.#options = options;
  }

  /** Why the manager is not ready; undefined if it is. Call it after each poll, to time the grace period. */
  reason(): string | undefined {
    const nowMs = this.#options.world.monotonicMs();
    const obstacle = this.#currentUnreadyReason();
    if (obstacle === undefined) this.#readyAtMs = nowMs;
    return nowMs - this.#readyAtMs < READY_GRACE_MS ? undefined : obstacle;
  }

  #currentUnreadyReason(): string | undefined {
    const { watcher, link, data } = this.#options;
    const { topology, nodes } = watcher;
    const [first] = nodes;
    if (topology === undefined || first === undefined) return `no node has answered yet: ${link.lastError}`;
    if (!nodes.some(isServing)) return `no node serves; node ${first.number} is ${first.state}: ${first.reason}`;
    if (!hasAnyQuorum(topology, nodes)) return 'no partition has a quorum: too few nodes are running';
    if (!data.hasKey || (data.client?.stats.connections ?? 0) > 0) return undefined;
    return `there is no connection for data: ${data.lastError}`;
  }
}

/** Whether any partition has a live majority. `unreachable` nodes count as live, since their peers forward to them. */
function hasAnyQuorum({ partitions, replicas, owners }: ClusterTopology, nodes: readonly NodeView[]): boolean {
  const live = new Set(
    nodes.filter((node) => isServing(node) || node.state === 'unreachable').map(({ number }) => number),
  );
  for (let partition = 0; partition < partitions; partition++) {
    const own = owners.slice(partition * replicas, (partition + 1) * replicas);
    if (2 * own.filter((number) => live.has(number)).length > replicas) return true;
  }
  return false;
}
