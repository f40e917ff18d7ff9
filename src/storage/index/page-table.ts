/** The words of a slot: a page's name, the log location of its record (0 in an empty slot), and its state. */
const SLOT_WORDS = 5;
const LOCATION = 3;
const STATE = 4;
/** Each shard grows by itself, so that growing stays short. */
const SHARD_BITS = 8;
const SLOTS_MIN = 8;
const LOAD_MAX = 0.75;
const NO_SLOTS = new Int32Array(0);

/**
 * Maps the name of a page, given as three 32-bit words, to the location of its record and to a state. `find` remembers
 * its slot for all other methods. Hot path.
 */
export class PageTable {
  size = 0;
  /** Bytes of all shards. */
  bytes = 0;
  readonly #shards: Int32Array[] = Array.from({ length: 2 ** SHARD_BITS }, () => NO_SLOTS);
  readonly #counts: Int32Array = new Int32Array(2 ** SHARD_BITS);
  #shard = 0;
  #slots: Int32Array = NO_SLOTS;
  #at = 0;

  find(first: number, second: number, third: number): boolean {
    const hash = hashOfName(first, second, third);
    this.#shard = hash >>> (32 - SHARD_BITS);
    const slots = this.#shards[this.#shard];
    this.#slots = slots;
    if (slots.length === 0) return false;
    let at = homeOf(hash, slots);
    while (slots[at + LOCATION] !== 0 && (slots[at + 1] !== second || slots[at] !== first || slots[at + 2] !== third)) {
      at = following(at, slots);
    }
    this.#at = at;
    return slots[at + LOCATION] !== 0;
  }

  /** Finds the name that is stored at `view[at]`. */
  findAt(view: DataView, at: number): boolean {
    return this.find(view.getInt32(at, true), view.getInt32(at + 4, true), view.getInt32(at + 8, true));
  }

  get location(): number {
    return this.#slots[this.#at + LOCATION];
  }

  set location(location: number) {
    this.#slots[this.#at + LOCATION] = location;
  }

  get state(): number {
    return this.#slots[this.#at + STATE];
  }

  set state(state: number) {
    this.#slots[this.#at + STATE] = state;
  }

  /** Adds the name that `find` has just missed. Its state is 0, and its slot is the remembered one. */
  insert(first: number, second: number, third: number, location: number): void {
    const capacity = this.#slots.length / SLOT_WORDS;
    if (++this.#counts[this.#shard] > capacity * LOAD_MAX) {
      this.#resize(Math.max(SLOTS_MIN, 2 * capacity));
      this.find(first, second, third);
    }
    const [slots, at] = [this.#slots, this.#at];
    slots[at] = first;
    slots[at + 1] = second;
    slots[at + 2] = third;
    slots[at + LOCATION] = location;
    slots[at + STATE] = 0;
    this.size++;
  }

  /** Removes the name that `find` has just found, and shifts displaced names back into the hole. */
  erase(): void {
    const slots = this.#slots;
    let hole = this.#at;
    for (let at = following(hole, slots); slots[at + LOCATION] !== 0; at = following(at, slots)) {
      const home = homeOf(hashOfName(slots[at], slots[at + 1], slots[at + 2]), slots);
      if ((at - home + slots.length) % slots.length < (at - hole + slots.length) % slots.length) continue;
      for (let word = 0; word < SLOT_WORDS; word++) slots[hole + word] = slots[at + word];
      hole = at;
    }
    slots[hole + LOCATION] = 0;
    this.size--;
    const capacity = slots.length / SLOT_WORDS;
    if (--this.#counts[this.#shard] < capacity / 8 && capacity > SLOTS_MIN) this.#resize(capacity / 2);
  }

  /** Visits every name. The table must not change meanwhile. */
  each(visit: (first: number, second: number, third: number, state: number) => void): void {
    for (const slots of this.#shards) {
      for (let at = 0; at < slots.length; at += SLOT_WORDS) {
        if (slots[at + LOCATION] !== 0) visit(slots[at], slots[at + 1], slots[at + 2], slots[at + STATE]);
      }
    }
  }

  #resize(capacity: number): void {
    const old = this.#slots;
    const slots = new Int32Array(capacity * SLOT_WORDS);
    for (let from = 0; from < old.length; from += SLOT_WORDS) {
      if (old[from + LOCATION] === 0) continue;
      let at = homeOf(hashOfName(old[from], old[from + 1], old[from + 2]), slots);
      while (slots[at + LOCATION] !== 0) at = following(at, slots);
      for (let word = 0; word < SLOT_WORDS; word++) slots[at + word] = old[from + word];
    }
    this.bytes += slots.byteLength - old.byteLength;
    this.#shards[this.#shard] = slots;
    this.#slots = slots;
  }
}

function hashOfName(first: number, second: number, third: number): number {
  let hash = Math.imul(first, 0x85ebca77) ^ Math.imul(third, 0xc2b2ae3d) ^ second;
  hash = Math.imul(hash ^ (hash >>> 16), 0x21f0aaad);
  hash = Math.imul(hash ^ (hash >>> 15), 0x735a2d97);
  return hash ^ (hash >>> 15);
}

/** The offset of the slot at which the search for a hash begins. The number of slots is a power of two. */
function homeOf(hash: number, slots: Int32Array): number {
  return (hash & (slots.length / SLOT_WORDS - 1)) * SLOT_WORDS;
}

function following(at: number, slots: Int32Array): number {
  return at + SLOT_WORDS === slots.length ? 0 : at + SLOT_WORDS;
}
