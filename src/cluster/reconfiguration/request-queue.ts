import { formatOf, isTakenUp, placementOf, type WireRequest, type WireTopology } from '@memdb/protocol';
import { isReconfiguration } from './next-epoch.js';

/** Maximum number of reconfiguration requests queued at one node; far above what operators and joining nodes send. */
export const QUEUED_REQUESTS_MAX = 256;

/** Lifetime of a join request. A joining node repeats it every second; one that stops is gone and must not join. */
const JOIN_REQUEST_TTL_MS = 5000;
/** Lifetime of a forwarded request. The other node repeats it twice a second while it is wanted. */
const FORWARDED_REQUEST_TTL_MS = 5000;
/** Lifetime of a queued set, pause, resume or abort request. Short, since applying it late might undo a newer one. */
const CONTROL_REQUEST_TTL_MS = 15_000;
/** Lifetime of an operator's queued request, counted from its arrival or from the end of a pending reconfiguration. */
const OPERATOR_REQUEST_TTL_MS = 600_000;

export interface QueuedRequest {
  readonly request: WireRequest;
  /** When the request arrived (`sinceMs`) and when it expires (`untilMs`), in monotonic milliseconds. */
  readonly sinceMs: number;
  readonly untilMs: number;
  /** The first epoch of the reconfiguration that was pending when the request arrived; 0 if none was. */
  readonly begun: number;
  /** The cluster's format version when the request arrived. */
  readonly format: number;
  /** The epoch of the last promotion when the request arrived. */
  readonly promoted: number | undefined;
  /** True if the request came directly from an operator. It is then kept longer, because no node repeats it. */
  readonly isFromOperator: boolean;
}

/**
 * Requests that this node received and no epoch reflects yet. Kept in memory only: joining and forwarding nodes repeat
 * their requests, which expire when they stop. An operator's request does not expire while a reconfiguration is
 * pending.
 */
export class RequestQueue {
  /** Queued requests in arrival order, keyed by what they affect (e.g. one node's weight), so the newest one wins. */
  readonly #requests: Map<string, QueuedRequest> = new Map();
  /** When a reconfiguration was last seen pending. */
  #reconfigurationLastPendingMs: number = Number.NEGATIVE_INFINITY;

  get size(): number {
    return this.#requests.size;
  }

  /** All queued requests, in order of arrival. */
  get all(): QueuedRequest[] {
    return [...this.#requests.values()];
  }

  /** Queues a request; false when the queue is full. `isForwarded`: forwarded by a node that keeps it too. */
  add(topology: WireTopology, request: WireRequest, isForwarded: boolean, nowMs: number): boolean {
    const subject = deduplicationKeyOf(request);
    const known = this.#requests.get(subject);
    if (known === undefined && this.#requests.size >= QUEUED_REQUESTS_MAX) return false;
    const isFromOperator = !isForwarded && isOperatorReconfiguration(request);
    const untilMs = nowMs + requestTtlMs(request, isForwarded);
    const isSame = known?.request.kind === request.kind;
    this.#requests.set(subject, {
      request,
      sinceMs: isSame ? known.sinceMs : nowMs,
      untilMs: isSame ? Math.max(untilMs, known.untilMs) : untilMs,
      begun: isSame ? known.begun : (topology.pending?.begun ?? 0),
      format: formatOf(topology),
      promoted: topology.promotion?.epoch,
      isFromOperator: isFromOperator || (isSame && known.isFromOperator),
    });
    return true;
  }

  remove(request: WireRequest): void {
    this.#requests.delete(deduplicationKeyOf(request));
  }

  /** Drops all requests except joins, and returns how many it dropped. */
  dropAllExceptJoins(): number {
    const before = this.#requests.size;
    for (const [subject, { request }] of this.#requests) if (request.kind !== 'join') this.#requests.delete(subject);
    return before - this.#requests.size;
  }

  /** Drops the queued requests that are already applied to the topology, are obsolete, or have expired. */
  dropObsoleteRequests(topology: WireTopology, nowMs: number): void {
    if (topology.pending !== undefined) this.#reconfigurationLastPendingMs = nowMs;
    for (const [subject, { request, untilMs, begun, format, promoted, isFromOperator }] of this.#requests) {
      // The joining node may lack the new format, or be on the side that a promotion has given up. If not, it repeats its request.
      const isStale =
        request.kind === 'join' && (format !== formatOf(topology) || promoted !== topology.promotion?.epoch);
      const isOver = isPauseResumeOrAbort(request)
        ? begun !== (topology.pending?.begun ?? 0) && !isInLaterStep(topology)
        : targetsRemovedNode(topology, request);
      const keptUntilMs = isFromOperator
        ? Math.max(untilMs, this.#reconfigurationLastPendingMs + OPERATOR_REQUEST_TTL_MS)
        : untilMs;
      if (isOver || isStale || nowMs > keptUntilMs || isTakenUp(topology, request)) this.#requests.delete(subject);
    }
  }
}

export function isPauseResumeOrAbort({ kind }: WireRequest): boolean {
  return kind === 'pause' || kind === 'resume' || kind === 'abort';
}

/** Whether this is an operator's request to change replicas, which has to wait for the pending reconfiguration. */
function isOperatorReconfiguration(request: WireRequest): boolean {
  return request.kind !== 'join' && isReconfiguration(request);
}

/** Whether the pending reconfiguration has finished a step. Each step has a new first epoch. */
function isInLaterStep(topology: WireTopology): boolean {
  return topology.pending !== undefined && placementOf(topology) === 'partial';
}

/** Whether the request names a node that is no longer in the topology. */
function targetsRemovedNode({ nodes }: WireTopology, request: WireRequest): boolean {
  return 'node' in request && nodes.every(({ number }) => number !== request.node);
}

function requestTtlMs(request: WireRequest, isForwarded: boolean): number {
  if (request.kind === 'join') return JOIN_REQUEST_TTL_MS;
  if (isForwarded) return FORWARDED_REQUEST_TTL_MS;
  return isOperatorReconfiguration(request) ? OPERATOR_REQUEST_TTL_MS : CONTROL_REQUEST_TTL_MS;
}

function deduplicationKeyOf(request: WireRequest): string {
  switch (request.kind) {
    case 'join':
      return `join ${request.record.uuid}`;
    case 'leave':
    case 'remove':
    case 'replace':
      return `go ${request.node}`;
    case 'weigh':
    case 'move':
      return `${request.kind} ${request.node}`;
    case 'replicate':
    case 'rebalance':
      return request.kind;
    case 'set':
      return `set ${request.name}`;
    case 'application':
      return `application ${request.revision}`;
    case 'pause':
    case 'resume':
    case 'abort':
      return 'pending';
  }
}
