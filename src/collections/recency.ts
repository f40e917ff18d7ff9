const SLOTS_MIN = 64;
/** Of so many keys the one that was used longest ago is evicted. Redis looks at five. */
const SAMPLED_KEYS = 16;
/** Tells the uses of one millisecond apart. */
const TICK_MS: number = 2 ** -11;

/**
 * When the keys of an atomic database were last used, by their positions in the order of creation. It is a hash table
 * with linear probing that holds no names, and so no objects. Hot path.
 */
export class Recency {
  size = 0;
  /** Whether it has only the keys with an expiry. */
  readonly isVolatile: boolean;
  /** For each slot a position, or 0, and a time. */
  #slots: Float64Array = new Float64Array(2 * SLOTS_MIN);
  #latestMs = 0;
  #hand = 0;

  constructor(isVolatile: boolean) {
    this.isVolatile = isVolatile;
  }

  get bytes(): number {
    return this.#slots.byteLength;
  }

  get positions(): Float64Array {
    return this.#slots.filter((value, at) => at % 2 === 0 && value !== 0);
  }

  /** Undefined if the key is not here. */
  usedMs(position: number): number | undefined {
    const at = this.#find(position);
    return this.#slots[at] === 0 ? undefined : this.#slots[at + 1];
  }

  use(position: number, nowMs: number): void {
    this.#latestMs = Math.max(nowMs, this.#latestMs + TICK_MS);
    this.set(position, this.#latestMs);
  }

  set(position: number, usedMs: number): void {
    const slots = this.#slots;
    const at = this.#find(position);
    if (slots[at] === 0) this.size++;
    slots[at] = position;
    slots[at + 1] = usedMs;
    if (8 * this.size > 3 * slots.length) this.#resize(2 * slots.length);
  }

  delete(position: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let hole = this.#find(position);
    if (slots[hole] === 0) return;
    for (let at = (hole + 2) & mask; slots[at] !== 0; at = (at + 2) & mask) {
      if (((at - this.#homeOf(slots[at])) & mask) < ((at - hole) & mask)) continue;
      slots[hole] = slots[at];
      slots[hole + 1] = slots[at + 1];
      hole = at;
    }
    slots[hole] = 0;
    if (16 * --this.size < slots.length && slots.length > 2 * SLOTS_MIN) this.#resize(slots.length / 2);
  }

  /** The position of a key that has not been used for long; 0 if there is no key. */
  drawOld(): number {
    const slots = this.#slots;
    let [oldest, oldestMs] = [0, Number.POSITIVE_INFINITY];
    for (let left = Math.min(SAMPLED_KEYS, this.size); left > 0; ) {
      const at = (this.#hand + 2) & (slots.length - 1);
      this.#hand = at;
      if (slots[at] === 0) continue;
      left--;
      if ((slots[at + 1] - oldestMs || slots[at] - oldest) < 0) [oldest, oldestMs] = [slots[at], slots[at + 1]];
    }
    return oldest;
  }

  #homeOf(position: number): number {
    const mixed = Math.imul(position, 0x9e3779b1);
    return (Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) >>> Math.clz32(this.#slots.length - 1)) & ~1;
  }

  /** The slot of a position, or the free one that it would get. */
  #find(position: number): number {
    const slots = this.#slots;
    let at = this.#homeOf(position);
    while (slots[at] !== position && slots[at] !== 0) at = (at + 2) & (slots.length - 1);
    return at;
  }

  #resize(length: number): void {
    const old = this.#slots;
    this.#slots = new Float64Array(length);
    this.size = 0;
    for (let at = 0; at < old.length; at += 2) if (old[at] !== 0) this.set(old[at], old[at + 1]);
  }
}
