/** A `Map` holds at most 2^24 entries. */
const ENTRIES_PER_MAP: number = 2 ** 23;

/** A map from the ids of keys (`idOf`), for as many as fit into memory. */
export class KeyMap<Value> {
  readonly #maps: Map<string, Value>[] = [new Map()];

  get(id: string): Value | undefined {
    for (const map of this.#maps) {
      const value = map.get(id);
      if (value !== undefined) return value;
    }
    return undefined;
  }

  set(id: string, value: Value): void {
    const maps = this.#maps;
    const map =
      (maps.length === 1 ? undefined : maps.find((one) => one.has(id))) ??
      maps.find((one) => one.size < ENTRIES_PER_MAP || one.has(id));
    if (map === undefined) maps.push(new Map([[id, value]]));
    else map.set(id, value);
  }

  delete(id: string): void {
    for (const map of this.#maps) map.delete(id);
  }

  get size(): number {
    return this.#maps.reduce((sum, { size }) => sum + size, 0);
  }

  *[Symbol.iterator](): Generator<[string, Value], void> {
    for (const map of this.#maps) yield* map;
  }
}

export function firstOf(ids: Iterable<string>, most: number): string[] {
  const first: string[] = [];
  for (const id of ids) if (first.push(id) === most) break;
  return first;
}
