import type { SerialOperation } from './operation.js';

/** How many operation ids in flight are tracked; a power of two. With more, the range of answered ids starts afresh. */
const TRACKED_IDS_MAX = 16_384;

/**
 * Tracks a range of this node's operation ids that were all answered without a retry. Each forwarded write carries the
 * range, so that its key can drop those ids from its deduplication list
 * (docs/design/serial-keys.md#an-operation-has-its-effect-once). Hot path.
 */
export class AnsweredIds {
  /** Ring buffer of the sequence numbers of operations that are not yet in the answered range, in ascending order. */
  readonly #sequences: Float64Array = new Float64Array(TRACKED_IDS_MAX);
  readonly #isAnswered: Uint8Array = new Uint8Array(TRACKED_IDS_MAX);
  #head = 0;
  #size = 0;
  #above: number;
  #upTo: number;

  /** Starts with an empty range. `counter` is the current Lamport clock, so all future operation ids are above it. */
  constructor(counter: number) {
    this.#above = counter;
    this.#upTo = counter;
  }

  /** Starts tracking an operation that has just got its id, and attaches the current range of answered ids to it. */
  trackOperation(operation: SerialOperation): void {
    if (this.#size === TRACKED_IDS_MAX) this.#restartAnsweredRange();
    const slot = this.#ringBufferIndexOf(this.#size++);
    this.#sequences[slot] = operation.sequence;
    this.#isAnswered[slot] = 0;
    operation.answeredAbove = this.#above;
    operation.answeredUpTo = this.#upTo > this.#above ? this.#upTo : 0;
  }

  /**
   * Records that the operation with this sequence number has ended. If it was not answered, it may still arrive or be
   * retried, so the range of answered ids starts afresh above it.
   */
  onOperationEnded(sequence: number, isAnswered: boolean): void {
    if (sequence <= this.#upTo || this.#size === 0) return;
    if (!isAnswered) {
      this.#restartAnsweredRange();
      return;
    }
    let low = 0;
    for (let high = this.#size - 1; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#sequences[this.#ringBufferIndexOf(middle)] < sequence) low = middle + 1;
      else high = middle;
    }
    if (this.#sequences[this.#ringBufferIndexOf(low)] === sequence) this.#isAnswered[this.#ringBufferIndexOf(low)] = 1;
    for (; this.#size !== 0 && this.#isAnswered[this.#head] === 1; this.#size--) {
      this.#upTo = this.#sequences[this.#head];
      this.#head = this.#ringBufferIndexOf(1);
    }
  }

  #restartAnsweredRange(): void {
    this.#above = this.#sequences[this.#ringBufferIndexOf(this.#size - 1)];
    this.#upTo = this.#above;
    this.#size = 0;
  }

  #ringBufferIndexOf(index: number): number {
    return (this.#head + index) & (TRACKED_IDS_MAX - 1);
  }
}
