import { ErrorCode, Flag, FRAME_HEADER_BYTES, frameCorrelation, frameEpoch, frameFlags } from '@memdb/protocol';
import { isQuorum, type Quorum } from '../cluster/epochs/quorum.js';
import type { ReplicaSet, ReplicaSets } from '../cluster/epochs/replica-sets.js';
import { HANDOVER_CORRELATION_ID_SUFFIX } from '../cluster/links/outgoing-requests.js';
import type { PeerLink } from '../cluster/links/peer-link.js';

const NO_REPLICAS: ReplicaSet = {
  index: 0,
  members: [],
  selfIndex: -1,
  coordinates: false,
  currentMask: 0,
  nextMask: 0,
  majority: 0,
  nextMajority: 0,
};
const NO_QUORUM: Quorum = { current: 0, next: 0 };

/**
 * A request to the replicas of a key or partition, with the replicas that were asked and that have answered. `at` is a
 * replica's index in the replica set, and a group of replicas is a bit mask of those indexes.
 */
export class QuorumRequest {
  /** Correlation id of the frames sent for this request; 0 while the request is not in flight. */
  id = 0;
  set: ReplicaSet = NO_REPLICAS;
  /** How many replicas must answer this request. */
  quorum: Quorum = NO_QUORUM;
  queried = 0;
  answered = 0;
  /** Bit mask of the replicas that refused the request or became unreachable. A late answer from them still counts. */
  failed = 0;

  /** Resets the request to unsent. */
  clear(): void {
    this.queried = 0;
    this.answered = 0;
    this.failed = 0;
  }

  /** Bit mask of the replicas that have completed the current phase of the request. */
  get done(): number {
    return this.answered;
  }

  /** Marks the replica at index `at` as not yet queried, so that it is queried again later. */
  postpone(at: number): void {
    this.queried &= ~(1 << at);
  }

  /**
   * Whether the replicas in this bit mask form a quorum. During a reconfiguration that takes quorums of both the old
   * and the new replica set.
   */
  isQuorum(replicas: number): boolean {
    return isQuorum(this.set, replicas, this.quorum);
  }
}

export interface QuorumRequestsOptions {
  readonly sets: ReplicaSets;
  /** The connection to each peer, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
  readonly reachable: (member: number) => boolean;
}

/** Initial size of the table of in-flight requests, a power of two. The table grows to keep half of its slots free. */
const REQUEST_TABLE_SLOTS_MIN = 64;

/**
 * This node's in-flight quorum requests, by correlation id. Ids count up and skip taken slots, so an id is not reused
 * until 32 bits wrap around. The table is not a `Map`, because a map that resizes keeps its old entries alive until the
 * next major garbage collection. Hot path.
 *
 * Invariant: an answer counts only for its own request, in the epoch in which that was sent. So a quorum consists of
 * replicas that answered one request in one epoch.
 */
export abstract class QuorumRequests<Q extends QuorumRequest> {
  readonly #options: QuorumRequestsOptions;
  #requestTable: (Q | undefined)[] = createEmptyRequestTable(REQUEST_TABLE_SLOTS_MIN);
  #lastIssuedId = 0;
  #size = 0;

  constructor(options: QuorumRequestsOptions) {
    this.#options = options;
  }

  /** Called when the queried replica at index `at` has refused the request or become unreachable. */
  protected abstract onReplicaFailed(request: Q, at: number): void;

  /** Called when the replica at index `at` answered with an error, whose body begins at offset `body`. */
  protected onRefused(request: Q, at: number, _view: DataView, _body: number, _end: number): void {
    this.onReplicaFailed(request, at);
  }

  /** Called when the queried replica at index `at` has lost its link, or has fallen silent. */
  protected onReplicaLost(request: Q, at: number): void {
    this.onReplicaFailed(request, at);
  }

  /** Number of requests in flight. */
  get inFlightCount(): number {
    return this.#size;
  }

  /** Starts or restarts the request under a fresh id, so that earlier and late answers do not count. */
  begin(request: Q): void {
    this.forget(request);
    request.clear();
    if (this.#size * 2 >= this.#requestTable.length) this.#growRequestTable();
    const mask = this.#requestTable.length - 1;
    let id = this.#lastIssuedId;
    do id = (id + 1) >>> 0 || 1;
    while (this.#requestTable[id & mask] !== undefined || (id & 0xffff) === HANDOVER_CORRELATION_ID_SUFFIX);
    this.#lastIssuedId = id;
    this.#requestTable[id & mask] = request;
    this.#size++;
    request.id = id;
  }

  /** Ends or suspends the request; further answers are ignored. */
  forget(request: Q): void {
    if (request.id === 0) return;
    this.#requestTable[request.id & (this.#requestTable.length - 1)] = undefined;
    this.#size--;
    request.id = 0;
  }

  find(id: number): Q | undefined {
    const request = this.#requestTable[id & (this.#requestTable.length - 1)];
    return request?.id === id ? request : undefined;
  }

  /** Returns a copy of the list of in-flight requests, so that they may end or restart while the caller iterates. */
  protected all(): Q[] {
    return this.#size === 0 ? [] : this.#requestTable.filter((request) => request !== undefined);
  }

  /** Bit mask of the replicas in the set that are reachable, including this node. */
  reachable({ members, selfIndex }: ReplicaSet): number {
    let replicas = 0;
    for (let at = 0; at < members.length; at++) {
      if (at === selfIndex || this.canReach(members[at])) replicas |= 1 << at;
    }
    return replicas;
  }

  /** The longest measured round-trip time to the replicas that were sent the request. */
  roundTripMsOf({ set: { members }, queried }: QuorumRequest): number {
    let longestMs = 0;
    for (let at = 0; at < members.length; at++) {
      const link = (queried & (1 << at)) === 0 ? undefined : this.#options.links[members[at]];
      if (link !== undefined) longestMs = Math.max(longestMs, link.roundTrip.ms);
    }
    return longestMs;
  }

  protected canReach(member: number): boolean {
    return this.#options.reachable(member);
  }

  /** The request that a reply answers; undefined if the reply is late, from another epoch, or an error. */
  protected matchReply(link: PeerLink, view: DataView, start: number, end: number): Q | undefined {
    const request = this.find(frameCorrelation(view, start));
    const at = request === undefined ? -1 : request.set.members.indexOf(link.number);
    if (request === undefined || at === -1) return undefined;
    if (frameEpoch(view, start) !== this.#options.sets.epoch) {
      // One of the two nodes is in an older epoch, and about to learn of the newer.
      request.postpone(at);
      return undefined;
    }
    if ((frameFlags(view, start) & Flag.error) === 0) return request;
    const body = start + FRAME_HEADER_BYTES;
    // A node that is logging the next step of a reconfiguration refuses requests while it still has this epoch.
    if (end - body >= 2 && view.getUint16(body, true) === ErrorCode['wrong-epoch']) request.postpone(at);
    else this.onRefused(request, at, view, body, end);
    return undefined;
  }

  /** Called when a member disconnects or is suspected down; requests that await its answer count it as failed. */
  onLost(member: number): void {
    for (const request of this.all()) {
      const at = request.set.members.indexOf(member);
      if (at !== -1 && (request.queried & ~request.done & (1 << at)) !== 0) this.onReplicaLost(request, at);
    }
  }

  /** Doubles the request table. Ids that did not collide in the old table cannot collide in the new one. */
  #growRequestTable(): void {
    const requests = this.#requestTable;
    this.#requestTable = createEmptyRequestTable(requests.length * 2);
    for (const request of requests) {
      if (request !== undefined) this.#requestTable[request.id & (this.#requestTable.length - 1)] = request;
    }
  }
}

function createEmptyRequestTable<Q>(length: number): (Q | undefined)[] {
  return Array.from({ length }, () => undefined);
}
