/** So many bytes fit into a number. */
const HEAD_BYTES = 6;

/**
 * Ascending strings with one character for each byte, among which a name finds its place. The first counts as below all names.
 *
 * Each string that a search reads is a miss of the processor's cache. So it compares **heads**, which lie side by side: the first bytes
 * behind what all floors share, as a number. Hot path.
 */
export class Floors {
  readonly #texts: string[];
  #heads: number[] = [];
  /** All but the first begin with so many equal bytes, or more. */
  #shared = 0;

  constructor(texts: string[]) {
    this.#texts = texts;
    this.#findHeads();
  }

  get first(): string {
    return this.#texts[0];
  }

  /** `index` is above 0. */
  insert(index: number, floor: string): void {
    const texts = this.#texts;
    texts.splice(index, 0, floor);
    const isOutermost = index === 1 || index === texts.length - 1;
    if (isOutermost && this.#sharedByAll !== this.#shared) this.#findHeads();
    else this.#heads.splice(index, 0, this.#headOf(floor));
  }

  /** `index` is above 0. */
  remove(index: number): string {
    this.#heads.splice(index, 1);
    return this.#texts.splice(index, 1)[0];
  }

  /** Takes out the floors from `index` on. */
  splitAt(index: number): Floors {
    const upper = new Floors(this.#texts.splice(index));
    this.#findHeads();
    return upper;
  }

  /** The index of the last floor that is not above the name `bytes[start, start + length)`. */
  lastUpTo(bytes: Uint8Array, start: number, length: number): number {
    const texts = this.#texts;
    const heads = this.#heads;
    const shared = this.#shared;
    let high = texts.length - 1;
    if (high === 0) return 0;
    const order = compare(texts[1], 0, shared, bytes, start, length);
    if (order !== 0) return order > 0 ? 0 : high;
    let head = 0;
    for (let at = shared; at < shared + HEAD_BYTES; at++) head = 256 * head + (at < length ? bytes[start + at] : 0);
    let low = 0;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      const other = heads[middle];
      if (
        other === head ? compare(texts[middle], shared, texts[middle].length, bytes, start, length) > 0 : other > head
      )
        high = middle - 1;
      else low = middle;
    }
    return low;
  }

  get #sharedByAll(): number {
    const [lowest = '', highest = ''] = [this.#texts[1], this.#texts.at(-1)];
    let shared = 0;
    while (shared < lowest.length && lowest[shared] === highest[shared]) shared++;
    return shared;
  }

  #findHeads(): void {
    this.#shared = this.#sharedByAll;
    this.#heads = this.#texts.map((floor) => this.#headOf(floor));
  }

  #headOf(floor: string): number {
    let head = 0;
    for (let at = this.#shared; at < this.#shared + HEAD_BYTES; at++)
      head = 256 * head + (at < floor.length ? floor.charCodeAt(at) : 0);
    return head;
  }
}

/** Above 0 if the floor's first `to` bytes are above the name, and 0 if the name begins with them. The first `from` are equal. */
function compare(floor: string, from: number, to: number, bytes: Uint8Array, start: number, length: number): number {
  for (let at = from; at < to; at++) {
    const order = at < length ? floor.charCodeAt(at) - bytes[start + at] : 1;
    if (order !== 0) return order;
  }
  return 0;
}
