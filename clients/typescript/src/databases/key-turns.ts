import { NameMap } from '@memdb/protocol';

/** A call's place among the calls on its keys. */
export interface KeyTurn {
  /** Resolves when the earlier calls that it must not overtake have ended their turns; undefined if there are none. */
  readonly earlier: Promise<unknown> | undefined;
  /** Whether no call has taken a turn since. */
  isLast(): boolean;
  /** Lets the later calls go on, once the earlier ones have. It may be called more than once. */
  end(): void;
}

/** The turns on one key that have not ended: that of the last write, and those of the reads after it. */
interface OpenTurns {
  write: Promise<void> | undefined;
  readonly reads: Set<Promise<void>>;
}

/**
 * Keeps the order of a client's calls in a space, or in atomic databases. A connection keeps the order of requests, so a call needs a
 * turn only while one that cannot be sent at once, or takes several requests, is under way.
 */
export class KeyTurns {
  /** Most spaces never need it. */
  #byKey: NameMap<OpenTurns> | undefined = undefined;
  #calls = 0;

  /** Counts a call that needs no turn, and returns true, if no turn is open. Hot path. */
  pass(): boolean {
    if (this.#byKey?.size) return false;
    this.#calls++;
    return true;
  }

  take(keys: readonly string[], isWrite: boolean): KeyTurn {
    const number = ++this.#calls;
    let pass: () => void;
    const ended = new Promise<void>((resolve) => {
      pass = resolve;
    });
    const awaited = new Set<Promise<void>>();
    this.#byKey ??= new NameMap();
    for (const key of keys) {
      const open = this.#byKey.get(key) ?? { write: undefined, reads: new Set() };
      this.#byKey.set(key, open);
      if (open.write !== undefined) awaited.add(open.write);
      if (isWrite) {
        for (const read of open.reads) awaited.add(read);
        open.reads.clear();
        open.write = ended;
      } else open.reads.add(ended);
    }
    awaited.delete(ended);
    let isFirst = awaited.size === 0;
    const earlier = isFirst
      ? undefined
      : Promise.all(awaited).then(() => {
          isFirst = true;
        });
    const end = (): void => {
      if (!isFirst) return void earlier?.then(end);
      for (const key of keys) this.#leave(key, ended);
      pass();
    };
    return { earlier, isLast: () => this.#calls === number, end };
  }

  #leave(key: string, turn: Promise<void>): void {
    const open = this.#byKey?.get(key);
    if (open === undefined) return;
    if (open.write === turn) open.write = undefined;
    open.reads.delete(turn);
    if (open.write === undefined && open.reads.size === 0) this.#byKey?.delete(key);
  }
}
