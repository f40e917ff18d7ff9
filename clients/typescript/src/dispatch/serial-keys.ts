const SLOTS = 1024;
/** A key may be deleted and become plain again, so the client forgets one that it has not written for this long. */
const MEMORY_MS = 60_000;
/** A key is hot if writes follow unanswered ones to it in this many different milliseconds of one second. A single burst does not. */
const HOT_OVERLAPS = 32;
const HOT_WITHIN_MS = 1000;

interface Overlaps {
  readonly hash: number;
  readonly firstMs: number;
  lastMs: number;
  count: number;
}

/**
 * The hashes of the keys that replies have lately shown to be serial, and of hot ones. The client sends its plain writes to those with an
 * operation id, which makes their retries exact (docs/design/quorum.md#repeats). Hot path.
 */
export class SerialKeys {
  readonly #hashes: Int32Array = new Int32Array(SLOTS);
  readonly #untilMs: Float64Array = new Float64Array(SLOTS);
  readonly #overlaps: (Overlaps | undefined)[] = new Array(SLOTS).fill(undefined);

  add(hash: number, nowMs: number): void {
    this.#hashes[hash & (SLOTS - 1)] = hash;
    this.#untilMs[hash & (SLOTS - 1)] = nowMs + MEMORY_MS;
  }

  /** Notes that a plain write follows an unanswered one. On a hot key, the repeat of such a write would always find a change. */
  onOverlap(hash: number, nowMs: number): void {
    const overlaps = this.#overlaps[hash & (SLOTS - 1)];
    if (overlaps?.hash !== hash || nowMs > overlaps.firstMs + HOT_WITHIN_MS)
      this.#overlaps[hash & (SLOTS - 1)] = { hash, firstMs: nowMs, lastMs: nowMs, count: 1 };
    else if (nowMs >= overlaps.lastMs + 1) {
      overlaps.lastMs = nowMs;
      if (++overlaps.count === HOT_OVERLAPS) this.add(hash, nowMs);
    }
  }

  has(hash: number, nowMs: number): boolean {
    const slot = hash & (SLOTS - 1);
    return this.#hashes[slot] === (hash | 0) && nowMs < (this.#untilMs[slot] as number);
  }
}
