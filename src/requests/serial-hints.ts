const SLOT_BITS = 18;

/** Remembers which forwarded keys were serial, by their hashes. It may forget or confuse a key, which only costs time. Hot path. */
export class SerialHints {
  #tags: Uint8Array | undefined;

  add(hash: number): void {
    this.#tags ??= new Uint8Array(2 ** SLOT_BITS);
    this.#tags[slotOf(hash)] = tagOf(hash);
  }

  has(hash: number): boolean {
    return this.#tags !== undefined && this.#tags[slotOf(hash)] === tagOf(hash);
  }
}

function slotOf(hash: number): number {
  return hash & ((1 << SLOT_BITS) - 1);
}

/** Never 0, which marks a free slot. */
function tagOf(hash: number): number {
  return (hash >>> SLOT_BITS) & 0xff || 1;
}
