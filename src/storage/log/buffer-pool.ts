import { Arena, roundUpToMemoryPages } from './arena.js';

/** Size of an arena, a buffer that several segments share: eight huge pages. A larger segment gets its own arena. */
const ARENA_BYTES: number = 16 * 1024 * 1024;
/**
 * Segments smaller than this get a buffer of their own instead of sharing an arena. They are used only while there is
 * little data, when huge pages gain nothing and the gaps in shared arenas would waste relatively much memory.
 */
const SHARED_ARENA_SEGMENT_BYTES_MIN: number = 4 * 1024 * 1024;
/**
 * Free memory is kept for this many segments: one to append to, one to compact into, and those that a compacted group
 * frees at once.
 */
const SPARE_SEGMENTS = 4;
/**
 * While more than `SPARE_SEGMENTS` are taken within `BUSY_MS`, up to this much is kept. Under long values the log grows
 * and shrinks by dozens of segments, and replacing them all the time would keep the garbage collector running.
 */
const BUSY_SPARE_BYTES: number = 4 * ARENA_BYTES;
const BUSY_MS = 200;
/** A log that has taken no segment for so long keeps no spare ones. */
const IDLE_MS = 20_000;

/**
 * Recycles the memory of segments. A fresh buffer of 8 MiB costs 6 ms of page faults, and every few of them a garbage
 * collection; a recycled one costs 0.1 ms. Recycled memory is full of old records, which is why checksums cover the
 * generation.
 *
 * Large segments share arenas, which are big enough for huge pages (docs/decisions/runtime.md).
 */
export class BufferPool {
  /**
   * All arenas (large buffers), oldest first. Allocation prefers the oldest, so that the newest empty out and can be
   * released.
   */
  readonly #arenas: Map<ArrayBufferLike, Arena> = new Map();
  #spareBytesMax = 0;
  #underPressure = false;
  /** Segments taken since `#sweptMs`. */
  #taken = 0;
  #sweptMs = 0;
  #takenMs = 0;
  #isBusy = false;
  /** Bytes of spare memory that occupy RAM. */
  bytes = 0;

  /** Sets whether memory is short. While it is, the pool releases every unused arena instead of keeping spares. */
  set underPressure(underPressure: boolean) {
    this.#underPressure = underPressure;
    this.#releaseSpareArenas();
  }

  /** Call now and then: releases the spare memory of a load that has ended. */
  sweep(nowMs: number): void {
    if (nowMs - this.#sweptMs < BUSY_MS) return;
    this.#isBusy = this.#taken * BUSY_MS > SPARE_SEGMENTS * (nowMs - this.#sweptMs);
    if (this.#taken !== 0) this.#takenMs = nowMs;
    else if (nowMs - this.#takenMs >= IDLE_MS) this.#spareBytesMax = 0;
    this.#taken = 0;
    this.#sweptMs = nowMs;
    this.#releaseSpareArenas();
  }

  /** Allocates `bytes` of memory for a log segment. The memory is zeroed unless `recycled` is true. */
  take(bytes: number): { readonly memory: Uint8Array; readonly recycled: boolean } {
    this.#spareBytesMax = SPARE_SEGMENTS * roundUpToMemoryPages(bytes);
    this.#taken++;
    const piece = this.#allocateFromExistingArenas(bytes) ?? this.#newArena(bytes).take(bytes);
    if (piece === undefined) throw new Error(`an arena was made too small for ${bytes} bytes`);
    this.bytes = this.#spareBytes();
    return piece;
  }

  /** Returns a segment's memory to the pool. Ignores memory that did not come from the pool. */
  release(memory: Uint8Array): void {
    this.#arenas.get(memory.buffer)?.release(memory);
    this.#releaseSpareArenas();
  }

  #allocateFromExistingArenas(bytes: number): ReturnType<Arena['take']> {
    // After most data is deleted, one small segment would keep a shared arena from being released.
    const mayShare = bytes >= SHARED_ARENA_SEGMENT_BYTES_MIN || this.#underPressure;
    for (const arena of this.#arenas.values()) {
      if (!mayShare && arena.memory.byteLength >= ARENA_BYTES) continue;
      const piece = arena.take(bytes);
      if (piece !== undefined) return piece;
    }
    return undefined;
  }

  #newArena(bytes: number): Arena {
    const arena = new Arena(bytes < SHARED_ARENA_SEGMENT_BYTES_MIN ? bytes : Math.max(bytes, ARENA_BYTES));
    this.#arenas.set(arena.memory, arena);
    return arena;
  }

  #releaseSpareArenas(): void {
    const bytesMax = this.#underPressure ? 0 : Math.max(this.#spareBytesMax, this.#isBusy ? BUSY_SPARE_BYTES : 0);
    let bytes = this.#spareBytes();
    for (const arena of [...this.#arenas.values()].reverse()) {
      if (bytes <= bytesMax) break;
      if (!arena.isFree) continue;
      bytes -= arena.spareBytes;
      this.#arenas.delete(arena.memory);
    }
    this.bytes = bytes;
  }

  #spareBytes(): number {
    let bytes = 0;
    for (const arena of this.#arenas.values()) bytes += arena.spareBytes;
    return bytes;
  }
}
