import { Consistency } from '@memdb/protocol';
import { isQuorum, quorumOf } from '../cluster/epochs/quorum.js';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { Turn } from '../ports/turn.js';
import type { Store } from '../storage/store.js';
import { DiskState, type Vitals } from './vitals.js';

/**
 * A deadline is a time on the monotonic clock. That of a **patient** request is negated: after that time the request fails only
 * if those whom it waits for make no progress (docs/design/overload.md#deadlines). Redis commands are patient. Hot path.
 */
export function patient(deadlineMs: number): number {
  return -deadlineMs;
}

/** Hot path. */
export function isPatient(deadlineMs: number): boolean {
  return deadlineMs < 0;
}

/** The timeout in the frame that passes a request on. 0 stands for a patient one. */
export function timeoutOnWire(deadlineMs: number, nowMs: number): number {
  return isPatient(deadlineMs) ? 0 : Math.max(1, Math.ceil(deadlineMs - nowMs));
}

/** A patient request fails after this many timeouts in any case, so that no fault that goes unseen holds it for ever. */
const PATIENT_TIMEOUTS_MAX = 60;

interface Stream {
  readonly idle: boolean;
  readonly isRefused: boolean;
  readonly acknowledgedLsn: number;
}

export interface RequestDeadlinesOptions {
  readonly self: number;
  readonly links: readonly (PeerLink | undefined)[];
  readonly streams: readonly (Stream | undefined)[];
  readonly store: Pick<Store, 'lastLsn' | 'durableLsn' | 'isDiskFull'>;
  readonly vitals: Vitals;
  readonly turn: Turn;
  readonly reachable: (member: number) => boolean;
  readonly requestTimeoutMs: () => number;
}

/** What a member has done for a whole timeout. Each is worse than the one before. */
const [WORKS, REFUSES, HANGS, IS_GONE] = [0, 1, 2, 3];

/** Tells for how long a number has not changed. */
class Mark {
  #value: number | undefined;
  #sinceMs = 0;

  /** With undefined nothing is awaited. */
  stillMs(value: number | undefined, nowMs: number): number {
    if (value === undefined || value !== this.#value) this.#sinceMs = nowMs;
    this.#value = value;
    return nowMs - this.#sinceMs;
  }
}

/** Watches the progress of each member, and decides when requests have timed out. */
export class RequestDeadlines {
  readonly #options: RequestDeadlinesOptions;
  readonly #marks: { readonly heard: Mark; readonly stored: Mark }[] = [];
  readonly #states: number[] = [];
  readonly #durable: Mark = new Mark();
  #doAllWork = true;

  constructor(options: RequestDeadlinesOptions) {
    this.#options = options;
  }

  /** Also call it when a link has gone down or come up. */
  sweep(): void {
    const { self, links, store, vitals, requestTimeoutMs } = this.#options;
    const timeoutMs = requestTimeoutMs();
    const awaitedLsn = store.durableLsn < store.lastLsn ? store.durableLsn : undefined;
    const isStill = Math.max(vitals.syncMs, this.#durable.stillMs(awaitedLsn, vitals.ranMs)) >= timeoutMs;
    this.#states[self] = isStill ? (store.isDiskFull ? REFUSES : HANGS) : WORKS;
    this.#doAllWork = !isStill;
    for (const link of links) {
      if (link === undefined) continue;
      this.#states[link.number] = this.#stateOf(link, timeoutMs);
      this.#doAllWork &&= this.#states[link.number] === WORKS;
    }
  }

  #stateOf(link: PeerLink, timeoutMs: number): number {
    const { streams, vitals, reachable } = this.#options;
    const { number } = link;
    const stream = streams[number];
    this.#marks[number] ??= { heard: new Mark(), stored: new Mark() };
    const { heard, stored } = this.#marks[number];
    const isLinked = link.isUp && link.generation !== 0;
    const disk = vitals.diskOf(number);
    const owes = isLinked && (disk === DiskState.hung || (disk === DiskState.working && stream?.idle === false));
    // A long record on a slow link is acknowledged only at its end. What is sent again after a refusal is no progress.
    const isOnItsWay = link.retainedBytes !== 0 && stream?.isRefused !== true;
    const position = (stream?.acknowledgedLsn ?? 0) + (isOnItsWay ? link.takenBytes : 0);
    const owedMs = stored.stillMs(owes ? position : undefined, vitals.ranMs);
    const silentMs = heard.stillMs(link.heardMs, vitals.ranMs);
    if (!isLinked || (silentMs >= timeoutMs && !reachable(number))) return IS_GONE;
    return owedMs < timeoutMs ? WORKS : stream?.isRefused === true && disk !== DiskState.hung ? REFUSES : HANGS;
  }

  /** The replicas that have been heard within a timeout, as bits. A patient request waits for those that are silent. */
  presentIn(set: ReplicaSet): number {
    return this.#betterThan(IS_GONE, set);
  }

  /** Whether a write would wait in vain, since no majority has stored or refused anything for a timeout. Hot path. */
  isHung(set: ReplicaSet): boolean {
    return !this.#doAllWork && !this.#hasMajorityBetterThan(HANGS, set);
  }

  /** Whether a request that waits for a majority of these replicas has timed out. Those in `lost`, as bits, have failed it. */
  isOverdue(deadlineMs: number, set: ReplicaSet, lost = 0): boolean {
    return (
      this.hasPassed(deadlineMs) && (this.#isFinal(deadlineMs) || !this.#hasMajorityBetterThan(REFUSES, set, lost))
    );
  }

  /** Likewise for one that waits for this node's disk, or for the answer of another node, which watches the replicas. */
  isOverdueAt(deadlineMs: number, member: number): boolean {
    const limit = member === this.#options.self ? REFUSES : IS_GONE;
    return this.hasPassed(deadlineMs) && (this.#isFinal(deadlineMs) || this.#states[member] >= limit);
  }

  /** Whether a request has timed out that waits for nothing that makes progress. */
  hasPassed(deadlineMs: number): boolean {
    return Math.abs(deadlineMs) <= this.#options.turn.nowMs;
  }

  #isFinal(deadlineMs: number): boolean {
    return (
      !isPatient(deadlineMs) || this.hasPassed(PATIENT_TIMEOUTS_MAX * this.#options.requestTimeoutMs() - deadlineMs)
    );
  }

  #hasMajorityBetterThan(state: number, set: ReplicaSet, lost = 0): boolean {
    return isQuorum(set, this.#betterThan(state, set) & ~lost, quorumOf(set, Consistency.quorum));
  }

  #betterThan(state: number, { members }: ReplicaSet): number {
    let replicas = 0;
    for (let at = 0; at < members.length; at++) if (this.#states[members[at]] < state) replicas |= 1 << at;
    return replicas;
  }
}
