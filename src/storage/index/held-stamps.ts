/** Slots for the stamps of one node. A prime, so that a jump of the clock by a power of two does not hit the newest ones. */
const SLOTS = 32_749;
/** Added to a counter, it makes a slot say `unsure`. */
const DOUBT = 0.5;

/** Whether a replica has ever stored a version. */
export type StampHistory = 'held' | 'never' | 'unsure';

/**
 * Remembers the stamps of the plain versions that this node has stored lately, also after they were overwritten
 * (docs/design/quorum.md#writes). A slot keeps the highest counter that fell into it, so a lower one proves that a stamp never
 * came. Hot path.
 */
export class HeldStamps {
  /** Versions up to this Lamport counter may have been stored before the last restart. */
  forgottenUpTo = 0;
  /** By the node of the stamps. */
  readonly #slots: (Float64Array | undefined)[] = [];

  note(counter: number, node: number): void {
    const slots = this.#slots[node] ?? this.#createSlots(node);
    const slot = counter % SLOTS;
    if (slots[slot] < counter) slots[slot] = counter;
  }

  /** A version of this node's own must no longer count as held. */
  disown(counter: number, node: number): void {
    const slots = this.#slots[node];
    if (slots?.[counter % SLOTS] === counter) slots[counter % SLOTS] = counter + DOUBT;
  }

  historyOf(counter: number, node: number): StampHistory {
    const highest = this.#slots[node]?.[counter % SLOTS] ?? 0;
    if (highest === counter) return 'held';
    return highest < counter && counter > this.forgottenUpTo ? 'never' : 'unsure';
  }

  #createSlots(node: number): Float64Array {
    const slots = new Float64Array(SLOTS);
    this.#slots[node] = slots;
    return slots;
  }
}
