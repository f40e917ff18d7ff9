import { TwoGenerations } from '../model/two-generations.js';

/** The last baton of a run of frames is never taken. One that is forgotten too early only makes a frame come again. */
const BATONS_MAX = 16_384;

/**
 * The batons that frames have left at this proposer (docs/design/atomic-databases.md#batons). Hot path.
 *
 * Invariant: the frame that has left a baton is part of each proposal that is built while the baton is here.
 */
export class Batons {
  #left: TwoGenerations<string, true> = new TwoGenerations(BATONS_MAX);

  leave(name: string): void {
    this.#left.set(name, true);
  }

  /** Returns whether the baton was here. */
  take(name: string): boolean {
    return this.#left.take(name) === true;
  }

  /** Call before building a proposal that may not continue this node's last one. */
  dropAll(): void {
    if (this.#left.size !== 0) this.#left = new TwoGenerations(BATONS_MAX);
  }
}
