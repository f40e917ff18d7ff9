/** The reports of other nodes are this old at most. */
const REPORT_AGE_MS = 250;
/** A client repeats a call sooner than this. */
const RETRY_GAP_MS_MAX = 1000;
const SLOTS = 1024;

/**
 * A node that holds only a part of an application may not have heard yet that the caller has just made room elsewhere. So it calls
 * a refusal lasting only when the same write comes again a moment later.
 */
export class RepeatedRefusals {
  readonly #hashes: Uint32Array = new Uint32Array(SLOTS);
  readonly #firstMs: Float64Array = new Float64Array(SLOTS).fill(Number.NEGATIVE_INFINITY);

  /** Notes the refusal of a write to the key with this hash, and returns whether it confirms an earlier one. */
  confirms(hash: number, nowMs: number): boolean {
    const slot = hash % SLOTS;
    const ageMs = this.#hashes[slot] === hash ? nowMs - this.#firstMs[slot] : Number.POSITIVE_INFINITY;
    if (ageMs < REPORT_AGE_MS) return false;
    const isRepeated = ageMs <= RETRY_GAP_MS_MAX;
    this.#hashes[slot] = hash;
    this.#firstMs[slot] = isRepeated ? Number.NEGATIVE_INFINITY : nowMs;
    return isRepeated;
  }
}
