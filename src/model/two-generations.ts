/** A cache that forgets what has not been used while half of its capacity was filled. Hot path. */
export class TwoGenerations<Key, Value> {
  readonly #capacity: number;
  readonly #weightOf: (value: Value) => number;
  #recent: Map<Key, Value> = new Map();
  #older: Map<Key, Value> = new Map();
  #recentWeight = 0;

  constructor(capacity: number, weightOf: (value: Value) => number = () => 1) {
    this.#capacity = capacity;
    this.#weightOf = weightOf;
  }

  get size(): number {
    return this.#recent.size + this.#older.size;
  }

  get(key: Key): Value | undefined {
    const recent = this.#recent.get(key);
    if (recent !== undefined) return recent;
    const older = this.#older.get(key);
    if (older !== undefined) this.set(key, older);
    return older;
  }

  set(key: Key, value: Value): void {
    if (2 * this.#recentWeight >= this.#capacity) this.age();
    this.#recent.set(key, value);
    this.#recentWeight += this.#weightOf(value);
  }

  /** Removes a value, and returns it. */
  take(key: Key): Value | undefined {
    const recent = this.#recent.get(key);
    const value = recent ?? this.#older.get(key);
    if (value === undefined) return undefined;
    if (recent !== undefined) this.#recentWeight -= this.#weightOf(recent);
    this.#recent.delete(key);
    this.#older.delete(key);
    return value;
  }

  /** Forgets the older generation. */
  age(): void {
    this.#older = this.#recent;
    this.#recent = new Map();
    this.#recentWeight = 0;
  }
}
