import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';

/** How long a refusal counts. Afterwards a round finds out whether there is space again. */
const REMEMBERED_MS = 500;

/** Which members have lately refused a step of a Paxos round because their disks are full. */
export class FullDisks {
  readonly #untilMs: number[] = [];
  #anyUntilMs: number = Number.NEGATIVE_INFINITY;

  onRefusal(member: number, nowMs: number): void {
    this.#anyUntilMs = nowMs + REMEMBERED_MS;
    this.#untilMs[member] = this.#anyUntilMs;
  }

  /** The replicas with full disks, as a bit mask. Hot path. */
  maskOf({ members }: ReplicaSet, nowMs: number): number {
    if (this.#anyUntilMs <= nowMs) return 0;
    let mask = 0;
    for (let at = 0; at < members.length; at++) if (this.#untilMs[members[at]] > nowMs) mask |= 1 << at;
    return mask;
  }
}
