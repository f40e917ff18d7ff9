import type { SerialOperation } from './operation.js';

const SLOTS = 4096;
const DECIDED = 0;

/**
 * The ids of recent first attempts that changed nothing, such as a failed `cas`. In format 9 no key stores those, but the write behind
 * one must learn that it has not passed it. An id that is lost here costs that write a retry.
 */
export class FailedIds {
  readonly #sequences: Float64Array = new Float64Array(SLOTS);
  readonly #sessions: Int32Array = new Int32Array(SLOTS);
  /** The proposal in which each has failed, or `DECIDED`. */
  readonly #proposals: Float64Array = new Float64Array(SLOTS);
  #proposal = 1;

  /** What has failed in an earlier proposal no longer counts, unless that was decided. */
  beginProposal(): void {
    this.#proposal++;
  }

  onFailed(operation: SerialOperation): void {
    this.#note(operation, this.#proposal);
  }

  onDecided(operation: SerialOperation): void {
    const { kind } = operation.result;
    if (kind !== 'early' && kind !== 'forgotten') this.#note(operation, DECIDED);
  }

  hasPredecessorOf({ sessionLow, terms }: SerialOperation): boolean {
    const slot = slotOf(terms.follows, sessionLow);
    const counts = this.#proposals[slot] === DECIDED || this.#proposals[slot] === this.#proposal;
    return counts && this.#sequences[slot] === terms.follows && this.#sessions[slot] === sessionLow;
  }

  #note({ sequence, sessionLow }: SerialOperation, proposal: number): void {
    const slot = slotOf(sequence, sessionLow);
    this.#sequences[slot] = sequence;
    this.#sessions[slot] = sessionLow;
    this.#proposals[slot] = proposal;
  }
}

function slotOf(sequence: number, sessionLow: number): number {
  return (sequence + sessionLow) & (SLOTS - 1);
}
