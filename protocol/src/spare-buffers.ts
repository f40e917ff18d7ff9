/** Smaller buffers come from the allocator's own free lists, and are not worth keeping. */
const SPARE_BYTES_MIN = 32_768;
/** What is kept at most: several connections that move values of a megabyte at the same time find their buffers. */
const KEPT_BYTES_MAX: number = 16 * 1024 * 1024;
/** A spare buffer is at most so many times as large as what it is taken for, so that few bytes cannot hold much memory. */
const OVERSIZE_MAX = 8;

/**
 * Large buffers between uses. A fresh one costs a fault and zeros for each of its pages, and a collection of the whole heap
 * for each few dozens of megabytes: several times what copying a long value into it takes.
 */
export class SpareBuffers {
  /** The one that was given last stands last. */
  readonly #kept: Uint8Array[] = [];
  #keptBytes = 0;

  /** A whole buffer of `least` bytes, or the largest one that is kept of up to `most`. It may hold old bytes. */
  take(least: number, most: number): Uint8Array {
    if (least < SPARE_BYTES_MIN) return new Uint8Array(least);
    const limit = Math.min(most, least * OVERSIZE_MAX);
    let best: Uint8Array | undefined;
    // Of two that are as large, the later one wins: it may still be in the processor's cache.
    for (const spare of this.#kept) if (spare.length >= (best?.length ?? least) && spare.length <= limit) best = spare;
    if (best === undefined) return new Uint8Array(least);
    this.#kept.splice(this.#kept.indexOf(best), 1);
    this.#keptBytes -= best.length;
    return best;
  }

  /** Takes a whole buffer that nobody reads or writes any more. Those that were unused for longest make room for it. */
  give(buffer: Uint8Array): void {
    if (buffer.length < SPARE_BYTES_MIN || buffer.length > KEPT_BYTES_MAX) return;
    this.#kept.push(buffer);
    this.#keptBytes += buffer.length;
    while (this.#keptBytes > KEPT_BYTES_MAX) this.#keptBytes -= (this.#kept.shift() as Uint8Array).length;
  }
}

/** Those of this process, shared by all its connections. */
export const spareBuffers: SpareBuffers = new SpareBuffers();
