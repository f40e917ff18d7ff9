import type { Timer, Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import type { SerialOperation } from '../operation.js';

/** An operation of a space with so many bytes of commands is a batch. */
const BATCH_BYTES_MIN = 4096;
/** Batches take turns for so long after another operation has arrived. */
const SHARED_MS = 1000;
/** The longest wait of a batch for the rounds of other keys: about as long as a batch of 500 keys takes. */
const WAIT_MS_MAX = 10;

export function isBatch(operation: SerialOperation | undefined): boolean {
  return operation?.isInSpace === true && operation.change.value.length >= BATCH_BYTES_MIN;
}

/**
 * Lets the batches of spaces take turns with a proposer's other operations (docs/design/overload.md#batches-take-turns). Once
 * batches have used their share of fuel, further ones wait until the others have been answered. Hot path.
 */
export class BatchTurns {
  readonly #timers: Timers;
  readonly #turn: Turn;
  readonly #share: () => number;
  #sharedUntilMs: number = Number.NEGATIVE_INFINITY;
  #spent = 0;
  #timer: Timer | undefined;
  #isOverdue = false;

  constructor({ timers, turn }: { readonly timers: Timers; readonly turn: Turn }, share: () => number) {
    this.#timers = timers;
    this.#turn = turn;
    this.#share = share;
  }

  onArrival(operation: SerialOperation): void {
    if (!isBatch(operation)) this.#sharedUntilMs = this.#turn.nowMs + SHARED_MS;
  }

  onRun(operation: SerialOperation, fuel: number): void {
    if (isBatch(operation)) this.#spent += fuel;
  }

  /** Whether this is a batch, and batches have had their share. */
  isOverFor(operation: SerialOperation | undefined): boolean {
    return isBatch(operation) && this.#spent > this.#share() && this.#turn.nowMs < this.#sharedUntilMs;
  }

  /** Gives batches a new share if the others have had their turn, and returns whether it has. Otherwise ask again in each turn. */
  renew(areOthersBusy: boolean): boolean {
    if (areOthersBusy && !this.#isOverdue) {
      this.#timer ??= this.#timers.start(WAIT_MS_MAX, this.#onOverdue);
      return false;
    }
    this.stop();
    this.#spent = 0;
    return true;
  }

  readonly #onOverdue = (): void => {
    this.#timer = undefined;
    this.#isOverdue = true;
    this.#turn.wake();
  };

  stop(): void {
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
    this.#timer = undefined;
    this.#isOverdue = false;
  }
}
