/**
 * Number of 32-bit words in a hash table slot: three for the page's name (its id), one for the log location of its
 * record (0 in an empty slot), and one for its state.
 */
const WORDS_PER_SLOT = 5;
const LOCATION_WORD_INDEX = 3;
const STATE = 4;
/** The table is split into 2^8 shards that resize separately, so that no resize blocks the event loop for long. */
const SHARD_BITS = 8;
const SLOTS_PER_SHARD_MIN = 8;
const LOAD_FACTOR_MAX = 0.75;
const NO_SLOTS = new Int32Array(0);

/**
 * Hash table from a collection page's name (a 96-bit id, given as three 32-bit words) to its log location and reference
 * count. `find` remembers its slot, on which the other methods then act. Hot path.
 */
export class PageTable {
  size = 0;
  /** Memory that the whole hash table takes, in bytes. */
  bytes = 0;
  readonly #shards: Int32Array[] = Array.from({ length: 2 ** SHARD_BITS }, () => NO_SLOTS);
  readonly #counts: Int32Array = new Int32Array(2 ** SHARD_BITS);
  #shard = 0;
  #slots: Int32Array = NO_SLOTS;
  #slotOffset = 0;

  find(first: number, second: number, third: number): boolean {
    const hash = hashOfPageName(first, second, third);
    this.#shard = hash >>> (32 - SHARD_BITS);
    const slots = this.#shards[this.#shard];
    this.#slots = slots;
    if (slots.length === 0) return false;
    let at = homeSlotOffset(hash, slots);
    while (
      slots[at + LOCATION_WORD_INDEX] !== 0 &&
      (slots[at + 1] !== second || slots[at] !== first || slots[at + 2] !== third)
    ) {
      at = nextSlotOffset(at, slots);
    }
    this.#slotOffset = at;
    return slots[at + LOCATION_WORD_INDEX] !== 0;
  }

  /** Looks up the page whose 12-byte name (id) is stored at `view[at]`, and returns whether it is in the table. */
  findAt(view: DataView, at: number): boolean {
    return this.find(view.getInt32(at, true), view.getInt32(at + 4, true), view.getInt32(at + 8, true));
  }

  get location(): number {
    return this.#slots[this.#slotOffset + LOCATION_WORD_INDEX];
  }

  set location(location: number) {
    this.#slots[this.#slotOffset + LOCATION_WORD_INDEX] = location;
  }

  get state(): number {
    return this.#slots[this.#slotOffset + STATE];
  }

  set state(state: number) {
    this.#slots[this.#slotOffset + STATE] = state;
  }

  /** Inserts the page that the last `find` missed, with state 0. The page's slot becomes the current one. */
  insert(first: number, second: number, third: number, location: number): void {
    const capacity = this.#slots.length / WORDS_PER_SLOT;
    if (++this.#counts[this.#shard] > capacity * LOAD_FACTOR_MAX) {
      this.#resizeShard(Math.max(SLOTS_PER_SHARD_MIN, 2 * capacity));
      this.find(first, second, third);
    }
    const [slots, at] = [this.#slots, this.#slotOffset];
    slots[at] = first;
    slots[at + 1] = second;
    slots[at + 2] = third;
    slots[at + LOCATION_WORD_INDEX] = location;
    slots[at + STATE] = 0;
    this.size++;
  }

  /** Removes the page that the last `find` found, and shifts displaced entries back into the hole. */
  erase(): void {
    const slots = this.#slots;
    let hole = this.#slotOffset;
    for (let at = nextSlotOffset(hole, slots); slots[at + LOCATION_WORD_INDEX] !== 0; at = nextSlotOffset(at, slots)) {
      const home = homeSlotOffset(hashOfPageName(slots[at], slots[at + 1], slots[at + 2]), slots);
      if ((at - home + slots.length) % slots.length < (at - hole + slots.length) % slots.length) continue;
      for (let word = 0; word < WORDS_PER_SLOT; word++) slots[hole + word] = slots[at + word];
      hole = at;
    }
    slots[hole + LOCATION_WORD_INDEX] = 0;
    this.size--;
    const capacity = slots.length / WORDS_PER_SLOT;
    if (--this.#counts[this.#shard] < capacity / 8 && capacity > SLOTS_PER_SHARD_MIN) this.#resizeShard(capacity / 2);
  }

  /** Calls `visit` with the name (id) and state of every page. The table must not change meanwhile. */
  each(visit: (first: number, second: number, third: number, state: number) => void): void {
    for (const slots of this.#shards) {
      for (let at = 0; at < slots.length; at += WORDS_PER_SLOT) {
        if (slots[at + LOCATION_WORD_INDEX] !== 0) visit(slots[at], slots[at + 1], slots[at + 2], slots[at + STATE]);
      }
    }
  }

  #resizeShard(capacity: number): void {
    const old = this.#slots;
    const slots = new Int32Array(capacity * WORDS_PER_SLOT);
    for (let from = 0; from < old.length; from += WORDS_PER_SLOT) {
      if (old[from + LOCATION_WORD_INDEX] === 0) continue;
      let at = homeSlotOffset(hashOfPageName(old[from], old[from + 1], old[from + 2]), slots);
      while (slots[at + LOCATION_WORD_INDEX] !== 0) at = nextSlotOffset(at, slots);
      for (let word = 0; word < WORDS_PER_SLOT; word++) slots[at + word] = old[from + word];
    }
    this.bytes += slots.byteLength - old.byteLength;
    this.#shards[this.#shard] = slots;
    this.#slots = slots;
  }
}

function hashOfPageName(first: number, second: number, third: number): number {
  let hash = Math.imul(first, 0x85ebca77) ^ Math.imul(third, 0xc2b2ae3d) ^ second;
  hash = Math.imul(hash ^ (hash >>> 16), 0x21f0aaad);
  hash = Math.imul(hash ^ (hash >>> 15), 0x735a2d97);
  return hash ^ (hash >>> 15);
}

/** The offset of the slot at which the search for a hash begins. The number of slots is a power of two. */
function homeSlotOffset(hash: number, slots: Int32Array): number {
  return (hash & (slots.length / WORDS_PER_SLOT - 1)) * WORDS_PER_SLOT;
}

function nextSlotOffset(at: number, slots: Int32Array): number {
  return at + WORDS_PER_SLOT === slots.length ? 0 : at + WORDS_PER_SLOT;
}
