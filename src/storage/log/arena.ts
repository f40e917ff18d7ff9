/** Size of a memory page. An arena's allocations are aligned to it. */
const PAGE_BYTES = 4096;

/** Rounds `bytes` up to whole pages. */
export function roundUpToMemoryPages(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES;
}

interface Range {
  start: number;
  end: number;
}

/**
 * One large buffer that is handed out in pieces, first fit (Knuth, The Art of Computer Programming 2.5). Pieces in use
 * gather at the front, so a whole arena becomes free now and then.
 */
export class Arena {
  readonly memory: ArrayBuffer;
  /** Free ranges in order; no two are adjacent. */
  readonly #free: Range[];
  /** Free memory from this offset on was never used: it holds zeros and costs no RAM yet. */
  #usedTo = 0;

  constructor(bytes: number) {
    this.memory = new ArrayBuffer(roundUpToMemoryPages(bytes));
    this.#free = [{ start: 0, end: this.memory.byteLength }];
  }

  /** Allocates `bytes`; undefined if no free range is large enough. The memory is zeroed unless `recycled` is true. */
  take(bytes: number): { readonly memory: Uint8Array; readonly recycled: boolean } | undefined {
    const size = roundUpToMemoryPages(bytes);
    const at = this.#free.findIndex(({ start, end }) => end - start >= size);
    if (at === -1) return undefined;
    const range = this.#free[at];
    const { start } = range;
    range.start += size;
    if (range.start === range.end) this.#free.splice(at, 1);
    return { memory: new Uint8Array(this.memory, start, bytes), recycled: start < this.#usedTo };
  }

  /**
   * Returns an allocation to the arena. Throws on a double free, since two segments would then overwrite each other.
   */
  release(piece: Uint8Array): void {
    const start = piece.byteOffset;
    const end = start + roundUpToMemoryPages(piece.byteLength);
    const found = this.#free.findIndex((range) => range.start >= start);
    const at = found === -1 ? this.#free.length : found;
    const before = this.#free[at - 1];
    const after = this.#free[at];
    if ((before !== undefined && before.end > start) || (after !== undefined && after.start < end)) {
      throw new Error(`bytes ${start} to ${end} of an arena were given back twice`);
    }
    this.#usedTo = Math.max(this.#usedTo, end);
    const joined: Range = { start, end };
    let from = at;
    let count = 0;
    if (before?.end === start) {
      joined.start = before.start;
      from--;
      count++;
    }
    if (after?.start === end) {
      joined.end = after.end;
      count++;
    }
    this.#free.splice(from, count, joined);
  }

  /** Whether nothing is allocated from this arena. */
  get isFree(): boolean {
    return this.#free.length === 1 && this.#free[0].end - this.#free[0].start === this.memory.byteLength;
  }

  /** Free bytes that were in use before, and so take up RAM. */
  get spareBytes(): number {
    let bytes = 0;
    for (const { start, end } of this.#free) bytes += Math.max(0, Math.min(end, this.#usedTo) - start);
    return bytes;
  }
}
