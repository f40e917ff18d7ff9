/**
 * Work is counted in units of **fuel**, each about 5 ns, so that the same command is stopped at the same point on every machine
 * (docs/design/commands.md#long-commands).
 */
export const WORK_COSTS = {
  copiedByte: (1 / 8) as number,
  /** Finding a key of a database. */
  key: 60,
  /** Finding an entry of a tree, or passing one in a range. */
  lookup: 120,
  visit: 50,
  edit: 400,
  decodedPage: 1200,
  searchedPage: 150,
  /** Indexing or copying one record of a bucket, and passing one slot of its index. */
  record: 20,
  slot: (1 / 2) as number,
  writtenPage: 1200,
} as const;

/** The fuel of an edit that stores `bytes`. A byte takes at least one, so that the fuel of a round bounds its pages. */
export function fuelToStore(bytes: number): number {
  return Math.max(bytes, WORK_COSTS.edit + bytes * WORK_COSTS.copiedByte);
}

/** Thrown when a command has used up the fuel that it may take in the main thread. */
export const TOO_LONG: Error = new Error('this is too long for the main thread');

/** The fuel that a thread has taken on collections. Hot path. */
export class Work {
  spent = 0;
  limit: number = Number.POSITIVE_INFINITY;

  /** For work that bounds itself. */
  withoutLimit<Result>(run: () => Result): Result {
    const { limit } = this;
    this.limit = Number.POSITIVE_INFINITY;
    try {
      return run();
    } finally {
      this.limit = limit;
    }
  }

  /** Throws `TOO_LONG` beyond the limit. Call it only where nothing is half changed. */
  spend(fuel: number): void {
    this.spent += fuel;
    if (this.spent > this.limit) throw TOO_LONG;
  }
}

/** Work that yields wherever it may pause. */
export type Sliced<Result> = Generator<void, Result, void>;

export function runToEnd<Result>(sliced: Sliced<Result>): Result {
  for (;;) {
    const step = sliced.next();
    if (step.done) return step.value;
  }
}

/** Goes on for about `fuel`. Returns the last result, which says whether the work has ended. */
export function runSlice<Result>(sliced: Sliced<Result>, work: Work, fuel: number): IteratorResult<void, Result> {
  const end = work.spent + fuel;
  let step = sliced.next();
  while (!step.done && work.spent < end) step = sliced.next();
  return step;
}
