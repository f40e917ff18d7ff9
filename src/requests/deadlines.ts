import { Consistency } from '@memdb/protocol';
import { isQuorum, quorumOf } from '../cluster/epochs/quorum.js';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import type { Health, HealthOptions } from '../cluster/health/health.js';
import { Progress } from '../cluster/health/peer-record.js';

/** When a request times out. */
export interface Deadline {
  /** A time on the monotonic clock. */
  readonly deadlineMs: number;
  /** Whether the request fails after that time only if those whom it waits for make no progress (docs/design/overload.md#deadlines). */
  readonly isPatient: boolean;
}

/** For a request whose sender has a timeout of its own. */
export const NO_DEADLINE: Deadline = { deadlineMs: Number.POSITIVE_INFINITY, isPatient: false };

/** The timeout in the frame that passes a request on. 0 stands for a patient one. */
export function timeoutOnWire({ deadlineMs, isPatient }: Deadline, nowMs: number): number {
  return isPatient ? 0 : Math.max(1, Math.ceil(deadlineMs - nowMs));
}

/** A patient request fails after this many timeouts in any case, so that no fault that goes unseen holds it for ever. */
const PATIENT_TIMEOUTS_MAX = 60;

export interface RequestDeadlinesOptions extends Pick<HealthOptions, 'self' | 'turn' | 'requestTimeoutMs'> {
  readonly health: Health;
}

/** Decides when requests have timed out. */
export class RequestDeadlines {
  readonly #options: RequestDeadlinesOptions;

  constructor(options: RequestDeadlinesOptions) {
    this.#options = options;
  }

  /** The replicas that have been heard within a timeout, as bits. A patient request waits for those that are silent. */
  presentIn(set: ReplicaSet): number {
    return this.#betterThan(Progress.gone, set);
  }

  /** Whether a write would wait in vain, since no majority has stored or refused anything for a timeout. Hot path. */
  isHung(set: ReplicaSet): boolean {
    return !this.#options.health.doAllWork && !this.#hasMajorityBetterThan(Progress.hangs, set);
  }

  /** Whether a request that waits for a majority of these replicas has timed out. Those in `lost`, as bits, have failed it. */
  isOverdue(deadline: Deadline, set: ReplicaSet, lost = 0): boolean {
    if (!this.hasPassed(deadline.deadlineMs)) return false;
    return this.#isFinal(deadline) || !this.#hasMajorityBetterThan(Progress.refuses, set, lost);
  }

  /** Likewise for one that waits for this node's disk, or for the answer of another node, which watches the replicas. */
  isOverdueAt(deadline: Deadline, member: number): boolean {
    if (!this.hasPassed(deadline.deadlineMs)) return false;
    const limit = member === this.#options.self ? Progress.refuses : Progress.gone;
    return this.#isFinal(deadline) || this.#options.health.peers.of(member).progress >= limit;
  }

  /** Whether a request has timed out that waits for nothing that makes progress. */
  hasPassed(deadlineMs: number): boolean {
    return deadlineMs <= this.#options.turn.nowMs;
  }

  #isFinal({ deadlineMs, isPatient }: Deadline): boolean {
    return !isPatient || this.hasPassed(PATIENT_TIMEOUTS_MAX * this.#options.requestTimeoutMs() + deadlineMs);
  }

  #hasMajorityBetterThan(state: number, set: ReplicaSet, lost = 0): boolean {
    return isQuorum(set, this.#betterThan(state, set) & ~lost, quorumOf(set, Consistency.quorum));
  }

  #betterThan(state: number, { members }: ReplicaSet): number {
    let replicas = 0;
    for (let at = 0; at < members.length; at++)
      if (this.#options.health.peers.of(members[at]).progress < state) replicas |= 1 << at;
    return replicas;
  }
}
