type Action = (target: unknown, first: unknown, second: unknown, third: unknown) => void;

const SLOTS_PER_ITEM = 5;
const KEPT_SLOTS_MAX = 65_536;

function cannotUndo(): never {
  throw new Error('it has failed after very many writes');
}

/** What takes the changes of an operation back. An item is a function with its arguments, so adding one allocates nothing. Hot path. */
export class UndoLog {
  /** A point to which `undo` can return. It differs from an earlier one exactly if an item was added since. */
  mark = 0;
  #slots: unknown[] = [];

  add<Target, First, Second, Third>(
    action: (target: Target, first: First, second: Second, third: Third) => void,
    target: Target,
    first: First,
    second: Second,
    third: Third,
  ): void {
    const slots = this.#slots;
    const at = SLOTS_PER_ITEM * this.mark++;
    slots[at] = action;
    slots[at + 1] = target;
    slots[at + 2] = first;
    slots[at + 3] = second;
    slots[at + 4] = third;
  }

  /** For a change that is too rare for its closure to matter. */
  addClosure(action: () => void): void {
    this.add(action, undefined, undefined, undefined, undefined);
  }

  undo(mark: number): void {
    const slots = this.#slots;
    const end = SLOTS_PER_ITEM * this.mark;
    while (this.mark > mark) {
      const at = SLOTS_PER_ITEM * --this.mark;
      (slots[at] as Action)(slots[at + 1], slots[at + 2], slots[at + 3], slots[at + 4]);
    }
    slots.fill(undefined, SLOTS_PER_ITEM * mark, end);
  }

  /** Frees what the items since a mark hold. An `undo` to there then throws. */
  giveUp(mark: number): void {
    if (this.mark === mark) return;
    this.#slots.fill(undefined, SLOTS_PER_ITEM * mark, SLOTS_PER_ITEM * this.mark);
    this.mark = mark;
    this.addClosure(cannotUndo);
  }

  clear(): void {
    if (this.mark === 0) return;
    if (this.#slots.length > KEPT_SLOTS_MAX) this.#slots = [];
    else this.#slots.fill(undefined, 0, SLOTS_PER_ITEM * this.mark);
    this.mark = 0;
  }
}
