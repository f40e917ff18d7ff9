/** A heap of the names of keys by their expiry. An item stays when its key gets another expiry. Hot path. */
export class Deadlines {
  readonly #times: number[] = [];
  readonly #names: string[] = [];

  /** The earliest time; infinity if there is none. */
  get firstMs(): number {
    return this.#times.length === 0 ? Number.POSITIVE_INFINITY : this.#times[0];
  }

  add(atMs: number, name: string): void {
    const times = this.#times;
    let at = times.length;
    for (let parent = (at - 1) >> 1; at > 0 && times[parent] > atMs; parent = (at - 1) >> 1) {
      this.#set(at, times[parent], this.#names[parent]);
      at = parent;
    }
    this.#set(at, atMs, name);
  }

  /** Removes the earliest item, and returns its name. */
  takeFirst(): string {
    const times = this.#times;
    const [first] = this.#names;
    const atMs = times.pop() as number;
    const name = this.#names.pop() as string;
    if (times.length === 0) return first;
    let at = 0;
    for (let child = 1; child < times.length; child = 2 * at + 1) {
      if (child + 1 < times.length && times[child + 1] < times[child]) child++;
      if (times[child] >= atMs) break;
      this.#set(at, times[child], this.#names[child]);
      at = child;
    }
    this.#set(at, atMs, name);
    return first;
  }

  /** Visits the items up to `untilMs`, in no order, while `visit` returns true. */
  eachUntil(untilMs: number, visit: (name: string) => boolean, at = 0): void {
    if (!(this.#times[at] <= untilMs && visit(this.#names[at]))) return;
    this.eachUntil(untilMs, visit, 2 * at + 1);
    this.eachUntil(untilMs, visit, 2 * at + 2);
  }

  #set(at: number, atMs: number, name: string): void {
    this.#times[at] = atMs;
    this.#names[at] = name;
  }
}
