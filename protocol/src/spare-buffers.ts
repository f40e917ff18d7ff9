/** The smallest buffer worth pooling. Smaller ones are cheap to get from the allocator's own free lists. */
const POOLED_BUFFER_BYTES_MIN = 32_768;
/** The most bytes that the pool holds: enough for several connections that send megabyte values at the same time. */
const POOL_BYTES_MAX: number = 16 * 1024 * 1024;
/** A reused buffer is at most this many times the size asked for, so that a few bytes cannot pin much memory. */
const OVERSIZE_FACTOR_MAX = 8;

/**
 * A pool of large buffers. A fresh buffer costs a page fault and zeroing for each page, and a full garbage collection
 * every few dozen megabytes. That is several times the cost of copying a long value into it.
 */
export class SpareBuffers {
  /** The pooled buffers, oldest first. */
  readonly #pooledBuffers: Uint8Array[] = [];
  #pooledBytes = 0;

  /** Takes the largest pooled buffer of `least` to `most` bytes, not zeroed. If none fits, allocates `least` bytes. */
  take(least: number, most: number): Uint8Array {
    if (least < POOLED_BUFFER_BYTES_MIN) return new Uint8Array(least);
    const limit = Math.min(most, least * OVERSIZE_FACTOR_MAX);
    let best: Uint8Array | undefined;
    // Among buffers of equal size the newest wins, because it may still be in the CPU cache.
    for (const spare of this.#pooledBuffers)
      if (spare.length >= (best?.length ?? least) && spare.length <= limit) best = spare;
    if (best === undefined) return new Uint8Array(least);
    this.#pooledBuffers.splice(this.#pooledBuffers.indexOf(best), 1);
    this.#pooledBytes -= best.length;
    return best;
  }

  /** Returns a buffer that is no longer in use to the pool, and drops the oldest buffers if the pool is full. */
  give(buffer: Uint8Array): void {
    if (buffer.length < POOLED_BUFFER_BYTES_MIN || buffer.length > POOL_BYTES_MAX) return;
    this.#pooledBuffers.push(buffer);
    this.#pooledBytes += buffer.length;
    while (this.#pooledBytes > POOL_BYTES_MAX) this.#pooledBytes -= (this.#pooledBuffers.shift() as Uint8Array).length;
  }

  /** Empties the pool. */
  clear(): void {
    this.#pooledBuffers.length = 0;
    this.#pooledBytes = 0;
  }
}

/** The pool that all connections of this process share. */
export const spareBuffers: SpareBuffers = new SpareBuffers();
