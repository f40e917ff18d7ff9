/** One add to a counter, as its client sees it. Amounts are above 0, except that a read is an add of 0 with a value. */
export interface ChainedAdd {
  readonly amount: bigint;
  readonly begun: number;
  readonly answered: number;
  /** The register's value right after the add; undefined if no answer included it. */
  readonly value: bigint | undefined;
  /** The add surely took effect: it was acknowledged, or resolved as applied. */
  readonly isSure: boolean;
}

/** The search gives up after this many steps. It usually needs hardly more than one for each add. */
const STEPS_MAX = 3_000_000;

/**
 * Checks that the adds to a register are linearizable, and returns the problem, if any. The register only rises, so the
 * returned values order the adds. The gaps between them, and up to `final`, must be filled by adds without a returned
 * value: each at most once, none before it began, and all that are sure. `seen` has the value after each add that any
 * acceptor was asked to accept, and each step must lead to one of them. Sums alone would prove too little, since fifty
 * amounts have more subsets than there are sums.
 */
export function problemOfChain(
  adds: readonly ChainedAdd[],
  seen: ReadonlySet<bigint>,
  final: bigint,
): string | undefined {
  const withResult = adds
    .filter(({ value }) => value !== undefined)
    .sort((a, b) => order(a.value ?? 0n, b.value ?? 0n) || order(b.amount, a.amount) || a.begun - b.begun);
  const gaps: Gap[] = [];
  let value = 0n;
  let latest = Number.NEGATIVE_INFINITY;
  for (const add of withResult) {
    const after = add.value ?? 0n;
    const before = after - add.amount;
    if (after !== 0n && !seen.has(after)) return `an add was answered with ${after}, which nobody was asked to accept`;
    if (before < value) return `${add.value} after an add of ${add.amount}, although it was ${value}`;
    if (latest > add.answered) return `an add that led to ${add.value} had ended before one began that led to less`;
    if (before > value) gaps.push({ low: value, high: before, until: add.answered, from: latest });
    latest = Math.max(latest, add.begun);
    value = after;
  }
  if (final < value) return `it holds ${final} in the end, and held ${value}`;
  if (final > value) gaps.push({ low: value, high: final, until: Number.POSITIVE_INFINITY, from: latest });
  const withoutResult = adds.filter((add) => add.value === undefined);
  return new Filling(gaps, withoutResult, seen).problem;
}

interface Gap {
  readonly low: bigint;
  readonly high: bigint;
  /** The adds that fill the gap began before `until`, and did not end before `from`. */
  readonly until: number;
  readonly from: number;
}

/** Fills every gap with adds, step by step from one value that was seen to another. */
class Filling {
  readonly #gaps: readonly Gap[];
  readonly #adds: readonly ChainedAdd[];
  readonly #seen: ReadonlySet<bigint>;
  readonly #used: boolean[];
  #steps = 0;

  constructor(gaps: readonly Gap[], adds: readonly ChainedAdd[], seen: ReadonlySet<bigint>) {
    this.#gaps = gaps;
    this.#adds = [...adds].sort((a, b) => a.begun - b.begun);
    this.#seen = seen;
    this.#used = this.#adds.map(() => false);
  }

  get problem(): string | undefined {
    if (this.#fillFrom(0)) return undefined;
    const gaps = this.#gaps.map(({ low, high, from, until }) => `${high - low} (${from} to ${until})`);
    const adds = this.#adds.map(({ amount, begun, isSure }) => `${amount} (${begun}${isSure ? ', sure' : ''})`);
    const verdict = this.#steps > STEPS_MAX ? 'not known to be' : 'not';
    return `what is missing between its values, ${gaps.join(', ')}, is ${verdict} the sum of ${adds.join(', ')}`;
  }

  #fillFrom(gap: number): boolean {
    if (gap === this.#gaps.length) return this.#adds.every(({ isSure }, at) => !isSure || this.#used[at]);
    return this.#fill(gap, this.#gaps[gap].low, Number.NEGATIVE_INFINITY);
  }

  /** Fills a gap from `value` on. The next add must not have ended before `latest`. Of equal adds, tries the first. */
  #fill(gap: number, value: bigint, latest: number): boolean {
    if (++this.#steps > STEPS_MAX) return false;
    const { high, from, until } = this.#gaps[gap];
    if (value === high) return this.#fillFrom(gap + 1);
    const tried = new Set<string>();
    for (const [at, { amount, begun, answered, isSure }] of this.#adds.entries()) {
      const next = value + amount;
      if (this.#used[at] || next > high || begun > until || !this.#seen.has(next)) continue;
      if (isSure && answered < Math.max(from, latest)) continue;
      const name = `${amount} ${isSure}`;
      if (tried.has(name)) continue;
      tried.add(name);
      this.#used[at] = true;
      if (this.#fill(gap, next, Math.max(latest, begun))) return true;
      this.#used[at] = false;
    }
    return false;
  }
}

function order(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
