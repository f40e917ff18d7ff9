const RUN_LENGTH_MAX = 1024;

/** The keys that a watch has reported as present, in order, with their versions. Names have one character for each byte. */
export class KnownNames {
  readonly #versions: Map<string, number> = new Map();
  /** Sorted runs, none of them empty, so that a new name moves few others. */
  readonly #runs: string[][] = [];

  get size(): number {
    return this.#versions.size;
  }

  versionOf(name: string): number | undefined {
    return this.#versions.get(name);
  }

  set(name: string, version: number): void {
    const isNew = !this.#versions.has(name);
    this.#versions.set(name, version);
    if (!isNew) return;
    const at = this.#runOf(name);
    const run = this.#runs[at];
    if (run === undefined) this.#runs.push([name]);
    else
      run.splice(
        firstIndex(run, (one) => one > name),
        0,
        name,
      );
    if (run !== undefined && run.length > RUN_LENGTH_MAX) this.#runs.splice(at + 1, 0, run.splice(RUN_LENGTH_MAX / 2));
  }

  delete(name: string): void {
    if (!this.#versions.delete(name)) return;
    const at = this.#runOf(name);
    const run = this.#runs[at] as string[];
    if (run.length === 1) this.#runs.splice(at, 1);
    else
      run.splice(
        firstIndex(run, (one) => one >= name),
        1,
      );
  }

  /** The names strictly between two others. Undefined is no bound. */
  between(after: string | undefined, before: string | undefined): string[] {
    const names: string[] = [];
    for (let at = this.#runOf(after ?? ''); at < this.#runs.length; at++) {
      const run = this.#runs[at] as string[];
      const end = before === undefined ? run.length : firstIndex(run, (one) => one >= before);
      names.push(...run.slice(after === undefined ? 0 : firstIndex(run, (one) => one > after), end));
      if (end < run.length) break;
    }
    return names;
  }

  /** The run that has the name, or would get it. */
  #runOf(name: string): number {
    return Math.max(0, firstIndex(this.#runs, (run) => (run[0] as string) > name) - 1);
  }
}

/** The index of the first item that passes a test which all later ones pass too; the length if none does. */
function firstIndex<Item>(items: readonly Item[], passes: (item: Item) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (passes(items[middle] as Item)) high = middle;
    else low = middle + 1;
  }
  return low;
}
