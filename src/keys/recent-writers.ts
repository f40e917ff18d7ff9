/** The writer changes far less often than this while a reply is on its way. The runs take 256 KiB. */
const RUNS_KEPT = 16_384;

/**
 * Remembers for which connection this node has made its latest stamps. A client that pipelines writes has not seen the
 * stamps of its earlier ones, and yet does not conflict with them. Consecutive stamps of one connection are one run.
 */
export class RecentWriters {
  /** Runs name connections by number, so that closed ones are not kept in memory. */
  readonly #numbers: WeakMap<object, number> = new WeakMap();
  readonly #firstCounters: Float64Array = new Float64Array(RUNS_KEPT);
  readonly #writers: Float64Array = new Float64Array(RUNS_KEPT);
  #runs = 0;
  #latest: object | undefined;

  /** Call it for each new stamp. Hot path. */
  note(session: object, counter: number): void {
    if (session === this.#latest) return;
    this.#latest = session;
    const run = this.#runs++;
    const known = this.#numbers.get(session);
    if (known === undefined) this.#numbers.set(session, run);
    this.#firstCounters[run % RUNS_KEPT] = counter;
    this.#writers[run % RUNS_KEPT] = known ?? run;
  }

  /** Whether this node's stamp with that counter was made for the session. False if that is forgotten. */
  hasWritten(session: object, counter: number): boolean {
    const oldest = Math.max(0, this.#runs - RUNS_KEPT);
    let low = oldest;
    let high = this.#runs;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.#firstCounters[middle % RUNS_KEPT] <= counter) low = middle + 1;
      else high = middle;
    }
    return low > oldest && this.#writers[(low - 1) % RUNS_KEPT] === this.#numbers.get(session);
  }
}
