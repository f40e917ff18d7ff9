/** An add or a deletion, in virtual time. One of unknown outcome never ends. */
export interface CounterChange {
  readonly begunMs: number;
  endedMs: number;
  isVoid: boolean;
}

export interface CountedAdd extends CounterChange {
  /** A power of four, so that a sum shows how often each add counts. */
  readonly amount: bigint;
  readonly ttlMs: number;
  /** Since when a majority is known to have had it. */
  heldMs: number;
}

const NEVER = Number.POSITIVE_INFINITY;
/** The clocks of sound nodes differ by less, and a short time to live is rounded up by less than a second. */
const [CLOCK_ERROR_MS, ROUNDING_MS] = [300, 1000];
/** A wrong clock has no effect, but for the skew that nodes tolerate, and for clocks that drift. */
const WRONG_CLOCK_ERROR_MS = 60_000;

/** The history of one counter, which says for each add whether a quorum read must count it, may, or must not. */
export class CounterLife {
  readonly name: string;
  readonly adds: CountedAdd[] = [];
  readonly #deletions: CounterChange[] = [];
  /** How much too early, and too late, an add may expire. */
  readonly #soonMs: number;
  readonly #lateMs: number;

  constructor(name: string, movesClocks: boolean) {
    this.name = name;
    this.#soonMs = movesClocks ? WRONG_CLOCK_ERROR_MS : CLOCK_ERROR_MS;
    this.#lateMs = movesClocks ? NEVER : CLOCK_ERROR_MS;
  }

  beginAdd(begunMs: number, ttlMs: number): CountedAdd {
    const add = {
      begunMs,
      endedMs: NEVER,
      heldMs: NEVER,
      isVoid: false,
      ttlMs,
      amount: 4n ** BigInt(this.adds.length),
    };
    this.adds.push(add);
    return add;
  }

  beginDeletion(begunMs: number): CounterChange {
    const deletion = { begunMs, endedMs: NEVER, isVoid: false };
    this.#deletions.push(deletion);
    return deletion;
  }

  problemOfRead(value: bigint, begunMs: number, endedMs: number): string | undefined {
    let left = value;
    for (const [at, add] of this.adds.entries()) {
      const counts = (value & add.amount) !== 0n;
      if (counts ? this.#isGone(add, begunMs) : this.#mustCount(add, begunMs, endedMs))
        return `a read from ${begunMs} ms ${counts ? 'counts' : 'misses'} add ${at}`;
      if (counts) add.heldMs = Math.min(add.heldMs, endedMs);
      if (counts) left -= add.amount;
    }
    return left === 0n ? undefined : `${value} is no sum of its adds`;
  }

  problemOfScan(isListed: boolean, begunMs: number, endedMs: number): string | undefined {
    const isWrong = isListed
      ? this.adds.every((add) => this.#isGone(add, begunMs))
      : this.adds.some((add) => this.#mustCount(add, begunMs, endedMs));
    return isWrong ? `a scan from ${begunMs} ms ${isListed ? 'lists' : 'misses'} it` : undefined;
  }

  #isGone({ isVoid, ttlMs, endedMs, heldMs }: CountedAdd, readMs: number): boolean {
    const hasExpired = ttlMs !== 0 && endedMs + ttlMs + ROUNDING_MS + this.#lateMs < readMs;
    return isVoid || hasExpired || this.#deletions.some((one) => one.begunMs >= heldMs && one.endedMs <= readMs);
  }

  #mustCount({ ttlMs, begunMs, heldMs }: CountedAdd, readMs: number, answeredMs: number): boolean {
    const mayHaveExpired = ttlMs !== 0 && begunMs + ttlMs - this.#soonMs <= answeredMs;
    return heldMs <= readMs && !mayHaveExpired && this.#deletions.every((one) => one.isVoid || one.endedMs <= begunMs);
  }
}
