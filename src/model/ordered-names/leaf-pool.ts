export const LEAF_BYTES = 1024;
const LEAVES_PER_SLAB_MAX = 64;
/** A new slab has this share of the leaves before it, so that a small tree takes little. */
const SLAB_GROWTH = 1 / 16;
/** What V8 needs for a leaf with its places in lists, and for a buffer. */
const [LEAF_OBJECT_BYTES, BUFFER_OBJECT_BYTES] = [80, 256];
const OWN_BUFFER = -1;

/** The memory `bytes[start, start + capacity)`, of which `used` bytes hold names. */
export class Leaf {
  bytes: Uint8Array;
  start: number;
  used = 0;
  /** Its index in the pool, or `OWN_BUFFER`. */
  place: number;

  constructor(bytes: Uint8Array, start: number, place: number) {
    this.bytes = bytes;
    this.start = start;
    this.place = place;
  }

  get capacity(): number {
    return this.place === OWN_BUFFER ? this.bytes.length : LEAF_BYTES;
  }
}

/** The leaves of one tree. They lie in slabs without gaps, so a tree that shrinks gives its memory back. */
export class LeafPool {
  bytes = 0;
  readonly #leaves: Leaf[] = [];

  /** An empty leaf with room for `bytes`. */
  take(bytes: number): Leaf {
    this.bytes += LEAF_OBJECT_BYTES;
    if (bytes > LEAF_BYTES) return new Leaf(this.#allocate(bytes), 0, OWN_BUFFER);
    const { length } = this.#leaves;
    const last = this.#leaves.at(-1);
    const slabLeaves = Math.min(LEAVES_PER_SLAB_MAX, Math.ceil((length + 1) * SLAB_GROWTH));
    const leaf =
      last !== undefined && last.start + LEAF_BYTES < last.bytes.length
        ? new Leaf(last.bytes, last.start + LEAF_BYTES, length)
        : new Leaf(this.#allocate(slabLeaves * LEAF_BYTES), 0, length);
    this.#leaves.push(leaf);
    return leaf;
  }

  /** Another leaf may move into its place. */
  release(leaf: Leaf): void {
    this.bytes -= LEAF_OBJECT_BYTES;
    const last = leaf.place === OWN_BUFFER ? leaf : (this.#leaves.pop() as Leaf);
    if (last.start === 0) this.bytes -= BUFFER_OBJECT_BYTES + last.bytes.length;
    if (last === leaf) return;
    leaf.bytes.set(last.bytes.subarray(last.start, last.start + last.used), leaf.start);
    last.bytes = leaf.bytes;
    last.start = leaf.start;
    last.place = leaf.place;
    this.#leaves[leaf.place] = last;
  }

  #allocate(bytes: number): Uint8Array {
    this.bytes += BUFFER_OBJECT_BYTES + bytes;
    return new Uint8Array(bytes);
  }
}
