/** Packs the small integer fields of a state into one mixed-radix number. */
export class Layout {
  readonly #sizes: readonly number[];
  readonly #weights: readonly number[];
  /** Splits the fields into two parts that each fit into 31 bits, where division is fast. */
  readonly #low: number;
  readonly #lowStates: number;

  /** `sizes`: the number of values of each field. Their product must be below 2^53. */
  constructor(sizes: readonly number[]) {
    let weight = 1;
    this.#weights = sizes.map((size) => {
      const own = weight;
      weight *= size;
      return own;
    });
    if (weight >= 2 ** 53) throw new Error('too many states to name them');
    this.#sizes = sizes;
    const ends = [...this.#weights, weight];
    this.#low = ends.findLastIndex((end) => end < 2 ** 31);
    this.#lowStates = ends[this.#low];
  }

  pack(fields: readonly number[]): number {
    return fields.reduce((state, field, index) => state + field * this.#weights[index], 0);
  }

  /** Unpacks a state into `fields`, which the caller reuses. */
  unpack(state: number, fields: number[]): void {
    const high = Math.floor(state / this.#lowStates);
    this.#read(state - high * this.#lowStates, fields, 0, this.#low);
    this.#read(high, fields, this.#low, this.#sizes.length);
  }

  #read(part: number, fields: number[], from: number, to: number): void {
    let rest = part | 0;
    for (let index = from; index < to; index++) {
      const size = this.#sizes[index] | 0;
      const next = (rest / size) | 0;
      fields[index] = rest - Math.imul(next, size);
      rest = next;
    }
  }

  /** The amount by which the packed state changes when a field goes from one value to another. */
  change(field: number, from: number, to: number): number {
    return (to - from) * this.#weights[field];
  }
}

/** Whether `answered` contains a majority of each group. All are bit masks over four nodes. */
export function isMajority(groups: readonly number[], answered: number): boolean {
  for (const group of groups) if (COUNT[group & answered] * 2 <= COUNT[group]) return false;
  return true;
}

const COUNT: readonly number[] = Array.from(
  { length: 16 },
  (_, bits) => [1, 2, 4, 8].filter((bit) => bits & bit).length,
);
