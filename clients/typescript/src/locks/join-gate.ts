import type { MemDbError } from '@memdb/protocol';
import type { Clock } from '../ports.js';

const [LIMIT_FIRST, LIMIT_LEAST] = [64, 4];
/** An answer is quick if it comes within this share of its request's time limit. */
const QUICK_SHARE: number = 1 / 4;

/** A lock whose join waits at the gate. */
export interface Joiner {
  /** It has been given a place, and must send a request or `free` that. */
  onAdmitted(): void;
}

/**
 * Limits how many locks of a client have a join in flight (docs/design/transactions-and-locks.md#bursts-of-locks). A join is repeated
 * until it is answered, so more of them than the nodes can answer in time would keep the nodes overloaded for ever.
 */
export class JoinGate {
  readonly #clock: Clock;
  readonly #waiting: Set<Joiner> = new Set();
  #limit = LIMIT_FIRST;
  #taken = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes a place if one is free. Otherwise `joiner` waits for one. Hot path. */
  take(joiner?: Joiner): boolean {
    const isFree = this.#taken < this.#limit;
    if (isFree) this.#taken++;
    else if (joiner !== undefined) this.#waiting.add(joiner);
    return isFree;
  }

  cancel(joiner: Joiner): void {
    this.#waiting.delete(joiner);
  }

  /** Frees the place when `request` has ended, and adapts the limit to how long that took. Hot path. */
  freeAfter(request: Promise<unknown>, sentMs: number, timeoutMs: number): void {
    request.then(
      () => {
        if (this.#clock.monotonicMs() - sentMs > QUICK_SHARE * timeoutMs) this.#narrow();
        else if (this.#waiting.size !== 0) this.#limit++;
        this.free();
      },
      (error: MemDbError) => {
        // Other errors say nothing of the load, and locks without a quorum must not keep the others out.
        if (error.code === 'timeout') this.#narrow();
        this.free();
      },
    );
  }

  free(): void {
    this.#taken--;
    if (this.#waiting.size === 0) return;
    for (const joiner of this.#waiting) {
      if (!this.take()) return;
      this.#waiting.delete(joiner);
      joiner.onAdmitted();
    }
  }

  #narrow(): void {
    this.#limit = Math.max(LIMIT_LEAST, this.#limit - 1);
  }
}
