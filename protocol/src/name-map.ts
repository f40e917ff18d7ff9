interface Entry<Value> {
  readonly name: string;
  readonly hash: number;
  value: Value;
  next: Entry<Value> | undefined;
}

const BUCKETS_MIN = 16;

/**
 * A map for names that come and go with each call. V8's `Map` would intern each name, and the tables that it leaves behind would keep
 * removed values alive until a full garbage collection (docs/decisions/runtime.md#garbage-that-dies-young). It has no order. Hot path.
 */
export class NameMap<Value> {
  #buckets: (Entry<Value> | undefined)[] = new Array(BUCKETS_MIN).fill(undefined);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(name: string): boolean {
    return this.#size !== 0 && this.#find(name, hashOf(name)) !== undefined;
  }

  get(name: string): Value | undefined {
    return this.#size === 0 ? undefined : this.#find(name, hashOf(name))?.value;
  }

  set(name: string, value: Value): void {
    const hash = hashOf(name);
    const known = this.#find(name, hash);
    if (known !== undefined) known.value = value;
    else {
      if (++this.#size > this.#buckets.length) this.#resize(4 * this.#buckets.length);
      this.#link({ name, hash, value, next: undefined });
    }
  }

  delete(name: string): void {
    const buckets = this.#buckets;
    const entry = this.#find(name, hashOf(name));
    if (entry === undefined) return;
    const at = entry.hash & (buckets.length - 1);
    let before = buckets[at] as Entry<Value>;
    if (before === entry) buckets[at] = entry.next;
    else {
      while (before.next !== entry) before = before.next as Entry<Value>;
      before.next = entry.next;
    }
    entry.next = undefined;
    this.#size--;
  }

  /** A copy, so the map may change while the caller goes through it. */
  keys(): string[] {
    return this.#entries().map(({ name }) => name);
  }

  /** Likewise a copy. */
  values(): Value[] {
    return this.#entries().map(({ value }) => value);
  }

  #find(name: string, hash: number): Entry<Value> | undefined {
    let entry = this.#buckets[hash & (this.#buckets.length - 1)];
    while (entry !== undefined && !(entry.hash === hash && entry.name === name)) entry = entry.next;
    return entry;
  }

  #link(entry: Entry<Value>): void {
    const at = entry.hash & (this.#buckets.length - 1);
    entry.next = this.#buckets[at];
    this.#buckets[at] = entry;
  }

  #resize(buckets: number): void {
    const entries = this.#entries();
    this.#buckets = new Array(buckets).fill(undefined);
    for (const entry of entries) this.#link(entry);
  }

  #entries(): Entry<Value>[] {
    const entries: Entry<Value>[] = [];
    if (this.#size === 0) return entries;
    for (const first of this.#buckets)
      for (let entry = first; entry !== undefined; entry = entry.next) entries.push(entry);
    return entries;
  }
}

/** FNV-1a, folded into a small integer. */
function hashOf(name: string): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  return (hash ^ (hash >>> 15)) & 0x3fffffff;
}
