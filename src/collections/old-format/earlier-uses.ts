const GENERATION_SIZE = 8192;

/** When keys of a tree that are no longer open were last used. It remembers the latest 8,192 at least, and twice as many at most. */
export class EarlierUses {
  #newer: Map<string, number> = new Map();
  #older: Map<string, number> = new Map();

  /** Unix milliseconds; 0 if the key is unknown. */
  get(name: string): number {
    return this.#newer.get(name) ?? this.#older.get(name) ?? 0;
  }

  set(name: string, usedMs: number): void {
    if (this.#newer.size === GENERATION_SIZE) {
      this.#older = this.#newer;
      this.#newer = new Map();
    }
    this.#newer.set(name, usedMs);
  }
}
