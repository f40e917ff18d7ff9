import type { AnsweredRange } from '@memdb/protocol';

/** An operation id that is in use, or that waits for earlier ones to end. */
export interface TrackedId {
  readonly sequence: number;
  isEnded: boolean;
  next: TrackedId | undefined;
}

/**
 * Tracks a range of one session's operation ids that were all answered at their only attempt. Serial writes carry the
 * range, so that their keys drop those ids and their replies (docs/design/serial-keys.md#an-operation-has-its-effect-once).
 *
 * Invariant: **the range has no id that can still arrive at a node, or that a program can pass to `resolve`**.
 */
export class AnsweredIds {
  /** The queue of ids above the range, in ascending order. The first has not ended. */
  #first: TrackedId | undefined = undefined;
  #last: TrackedId | undefined = undefined;
  #above = 0;
  #upTo = 0;

  /** Undefined while the range is empty. */
  get range(): AnsweredRange | undefined {
    return this.#upTo > this.#above ? { above: this.#above, upTo: this.#upTo } : undefined;
  }

  /** Starts to track an id, whose sequence is above all earlier ones. */
  track(sequence: number): TrackedId {
    const id: TrackedId = { sequence, isEnded: false, next: undefined };
    if (this.#last === undefined) this.#first = id;
    else this.#last.next = id;
    this.#last = id;
    return id;
  }

  /** Records that an id is no longer used. Unless it was answered at its only attempt, the range starts above it. */
  end(id: TrackedId, isAnswered: boolean): void {
    id.isEnded = true;
    if (!isAnswered) this.#above = Math.max(this.#above, id.sequence);
    for (let first = this.#first; first?.isEnded === true; first = this.#first) {
      this.#upTo = first.sequence;
      this.#first = first.next;
      // A dead id in V8's old generation would keep all its successors from being collected young.
      first.next = undefined;
    }
    if (this.#first === undefined) this.#last = undefined;
  }
}
