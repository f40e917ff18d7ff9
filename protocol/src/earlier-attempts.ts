import type { ErrorCodeName, Outcome } from './error-codes.js';

/**
 * What the sender of a repeated plain write knows about its attempts (docs/design/quorum.md#repeats). A repeat that finds its key
 * changed cannot tell whether the write was applied, but the answer to an earlier attempt can.
 */
export class EarlierAttempts {
  /** The term `since` of the next repeat. */
  since: number = Number.POSITIVE_INFINITY;
  /** Whether the write stands for earlier writes to its key, whose late copies only a repeat shuts out. */
  coversOthers = false;
  #open = 0;
  #isApplied = false;
  /** Whether the outcome of some attempt will never be known. */
  #isLost = false;
  /** Whether a round has refused a repeat. No attempt can change the key after that. */
  #isFenced = false;

  /** Counts an attempt that its sender goes on without. It was stamped above `counter`, if at all. */
  add(counter: number): void {
    this.since = Math.min(this.since, counter);
    this.#open++;
  }

  /** Notes the answer to such an attempt. The loss of its connection is `unknown`. */
  onAnswer(outcome: Outcome | 'applied'): void {
    this.#open--;
    this.#isApplied ||= outcome === 'applied';
    this.#isLost ||= outcome === 'unknown';
  }

  /** Notes the error of a repeat after which the sender makes no other. */
  onLastError({ code, outcome }: { readonly code: ErrorCodeName; readonly outcome: Outcome }): void {
    this.#isFenced ||= code === 'operation-forgotten';
    this.#isLost ||= outcome === 'unknown';
  }

  get isFenced(): boolean {
    return this.#isFenced;
  }

  /** The outcome of the write while no repeat is on its way. It is `open` if an answer that may yet come could decide it. */
  get outcome(): Outcome | 'applied' | 'open' {
    const canApplyAgain = !this.#isFenced && (this.#open !== 0 || this.#isLost || this.coversOthers);
    if (this.#isApplied && !canApplyAgain) return 'applied';
    if (this.#open !== 0 && (this.#isFenced || !this.#isLost)) return 'open';
    return this.#isLost || this.#isApplied ? 'unknown' : 'not-applied';
  }
}
