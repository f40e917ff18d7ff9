/**
 * A space or a database remembers at most 1,023 operations, and needs them for the retries after a node has died. So a client has no
 * more than this many commits in flight there.
 */
const COMMITS_IN_FLIGHT_MAX = 128;

/** A transaction's place among those of its client that write the same keys. */
export interface Turn {
  /** Resolves when the earlier ones have ended; undefined if there are none. */
  readonly earlier: Promise<unknown> | undefined;
  /** The keys that they write too. */
  readonly sharedKeys: readonly string[];
  /** Lets the later ones go on. It may be called more than once. */
  end(): void;
}

/**
 * Orders the commits of one client in one space or database. Transactions that write the same keys take turns, since all but one
 * would conflict, and the same one could win each time. That only saves work: the guard of a commit keeps it right.
 */
export class CommitQueue {
  /** By key: resolves when the last turn for it has ended. */
  readonly #lastTurns: Map<string, Promise<void>> = new Map();
  readonly #waiting: Set<() => void> = new Set();
  #inFlight = 0;

  takeTurn(keys: readonly string[]): Turn {
    const lastTurns = this.#lastTurns;
    const sharedKeys = keys.filter((key) => lastTurns.has(key));
    const earlier = sharedKeys.length === 0 ? undefined : Promise.all(sharedKeys.map((key) => lastTurns.get(key)));
    let pass: () => void;
    const ended = new Promise<void>((resolve) => {
      pass = resolve;
    });
    for (const key of keys) lastTurns.set(key, ended);
    const end = (): void => {
      for (const key of keys) if (lastTurns.get(key) === ended) lastTurns.delete(key);
      pass();
    };
    // A transaction that gives up while it waits must not let later ones pass the earlier.
    return { earlier, sharedKeys, end: earlier === undefined ? end : () => void earlier.then(end) };
  }

  /** Takes a slot for a commit. Returns undefined if one is free, and otherwise a promise. Call `freeSlot` once it has it. */
  takeSlot(): Promise<void> | undefined {
    if (this.#inFlight === COMMITS_IN_FLIGHT_MAX) return new Promise((resolve) => this.#waiting.add(resolve));
    this.#inFlight++;
    return undefined;
  }

  freeSlot(): void {
    const [next] = this.#waiting;
    if (next === undefined) this.#inFlight--;
    else if (this.#waiting.delete(next)) next();
  }
}
