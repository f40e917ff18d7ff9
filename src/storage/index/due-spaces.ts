/** A space that has jobs of one queue. */
export class ListedSpace {
  /** With one character for each byte. */
  readonly name: string;
  /** As in `QueueFacts`. */
  dueMs = 0;
  ready = 0;
  asked = 0;
  stoppedDueMs = 0;
  /** The jobs that workers were told of, and that no take has asked for yet. */
  offered = 0;
  /** Its place among the spaces of its queue: when it is to be looked at. */
  wakeMs = 0;
  /** Its index in the heap; -1 while it has nothing to do. */
  heapAt = -1;
  /** Whether it was found due, and left to another replica. */
  isPassedOver = false;

  constructor(name: string) {
    this.name = name;
  }
}

/** The spaces of one queue that will have something for a worker, as a heap by `wakeMs`. Those that are due take turns. Hot path. */
export class DueSpaces {
  readonly heap: ListedSpace[] = [];
  #lastTurnMs = 0;

  /** Undefined if no space is due. */
  firstDue(nowMs: number): ListedSpace | undefined {
    const [first] = this.heap;
    return first !== undefined && first.wakeMs < Math.floor(nowMs) + 1 ? first : undefined;
  }

  remove(space: ListedSpace): void {
    const at = space.heapAt;
    if (at === -1) return;
    space.heapAt = -1;
    const last = this.heap.pop() as ListedSpace;
    if (last !== space) this.#settle(last, at);
  }

  wakeAt(space: ListedSpace, wakeMs: number): void {
    space.wakeMs = wakeMs;
    this.#settle(space, space.heapAt === -1 ? this.heap.push(space) - 1 : space.heapAt);
  }

  /** A space with jobs that are ready keeps its place. Otherwise its old jobs do not bring it before those that have waited for a turn. */
  lineUp(space: ListedSpace, dueMs: number): void {
    const wakeMs = Math.max(dueMs, this.#lastTurnMs);
    if (space.heapAt === -1 || wakeMs < space.wakeMs) this.wakeAt(space, wakeMs);
  }

  /** Puts a space behind all that are due. A fraction of a millisecond keeps the order among those of one turn. */
  putLast(space: ListedSpace, nowMs: number): void {
    const wholeMs = Math.floor(nowMs);
    this.#lastTurnMs = Math.min(Math.max(this.#lastTurnMs, wholeMs) + 2 ** -10, wholeMs + 0.999);
    this.wakeAt(space, this.#lastTurnMs);
  }

  #settle(space: ListedSpace, from: number): void {
    const { heap } = this;
    let at = from;
    const moveFrom = (other: number): void => {
      heap[at] = heap[other];
      heap[at].heapAt = at;
      at = other;
    };
    while (at > 0 && heap[(at - 1) >> 1].wakeMs > space.wakeMs) moveFrom((at - 1) >> 1);
    for (let child = 2 * at + 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && heap[child + 1].wakeMs < heap[child].wakeMs) child++;
      if (heap[child].wakeMs >= space.wakeMs) break;
      moveFrom(child);
    }
    heap[at] = space;
    space.heapAt = at;
  }
}
