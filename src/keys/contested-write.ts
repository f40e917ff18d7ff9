import { bitCount } from '../cluster/epochs/quorum.js';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import type { Refusal } from '../replicas/outgoing-stream.js';
import type { Request } from '../requests/request.js';

/** A stamped write to a key on which this node's writes have met a refusal. Groups of replicas are bit masks of a `ReplicaSet`. */
export class ContestedWrite {
  /** It owns its key and value. */
  readonly request: Request;
  lsn: number;
  counter: number;
  /** The replica sets of the epochs since it was stamped, in each of which a read may have found it. */
  sets: ReplicaSet[];
  /** An answered write stays while earlier ones wait, since the replicas that take it may complete those. */
  isAnswered = false;
  /** A read may have returned it, or a later write has completed it at a majority. So it is never withdrawn. */
  isConfirmed = false;
  /** A later write of this node to the key, at a weaker consistency, was answered before the key was contested. */
  isFollowedByWeaker = false;
  /**
   * The end of the log when a majority had answered this write. Each later record is stamped above all writes that were
   * acknowledged before this one began.
   */
  majorityAnsweredAtLsn: number = Number.POSITIVE_INFINITY;
  /** By member number. */
  readonly #refusals: Map<number, Refusal> = new Map();

  constructor(request: Request, lsn: number, counter: number, set: ReplicaSet) {
    this.request = request;
    this.lsn = lsn;
    this.counter = counter;
    this.sets = [set];
  }

  /** A replica answers again when its stream restarts. It cannot take a version that it has refused, so a proof stays one. */
  onRefused(member: number, refusal: Refusal): void {
    const isNeverHeld = refusal.isNeverHeld || this.#refusals.get(member)?.isNeverHeld === true;
    this.#refusals.set(member, { ...refusal, isNeverHeld });
  }

  onStampedAgain(lsn: number, counter: number, set: ReplicaSet): void {
    this.lsn = lsn;
    this.counter = counter;
    this.sets = [set];
    this.#refusals.clear();
  }

  /** The replicas that have refused it, for a reason that passes `test`. */
  refusers({ members }: ReplicaSet, test: (refusal: Refusal) => boolean = () => true): number {
    let refusers = 0;
    for (const [member, refusal] of this.#refusals) {
      const at = members.indexOf(member);
      if (at !== -1 && test(refusal)) refusers |= 1 << at;
    }
    return refusers;
  }

  /**
   * Whether no read has returned this version, or ever will unless this node confirms it: without this node and the replicas that
   * never held it, no majority is left. During a move that must hold for the old and the next replicas alike.
   */
  get isUnseen(): boolean {
    return !this.isConfirmed && this.sets.every((set) => !this.#mayHaveMajority(set));
  }

  #mayHaveMajority(set: ReplicaSet): boolean {
    const own = set.selfIndex === -1 ? 0 : 1 << set.selfIndex;
    const others = ~own & ~this.refusers(set, ({ isNeverHeld }) => isNeverHeld);
    if (bitCount(others & set.currentMask) >= set.majority) return true;
    return set.nextMask !== 0 && bitCount(others & set.nextMask) >= set.nextMajority;
  }
}
