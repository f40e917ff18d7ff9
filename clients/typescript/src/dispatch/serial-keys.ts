const SLOTS = 1024;
/** A key may be deleted and become plain again, so the client forgets one that it has not written for this long. */
const MEMORY_MS = 60_000;

/**
 * The hashes of the keys that replies have lately shown to be serial. The client sends its plain writes to those with an operation
 * id, which makes their retries exact (docs/design/quorum.md#repeats). Hot path.
 */
export class SerialKeys {
  readonly #hashes: Int32Array = new Int32Array(SLOTS);
  readonly #untilMs: Float64Array = new Float64Array(SLOTS);
  #lastUntilMs = 0;

  add(hash: number, nowMs: number): void {
    this.#hashes[hash & (SLOTS - 1)] = hash;
    this.#untilMs[hash & (SLOTS - 1)] = this.#lastUntilMs = nowMs + MEMORY_MS;
  }

  hasAny(nowMs: number): boolean {
    return nowMs < this.#lastUntilMs;
  }

  has(hash: number, nowMs: number): boolean {
    const slot = hash & (SLOTS - 1);
    return this.#hashes[slot] === (hash | 0) && nowMs < (this.#untilMs[slot] as number);
  }
}
