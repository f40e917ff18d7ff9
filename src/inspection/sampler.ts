/**
 * A node samples about this many operations of each kind a second, and so all of them while there are fewer.
 */
export const SAMPLES_PER_SECOND = 250;
const WINDOW_MS = 1000;
/** When a burst has used up the samples of a window, the interval between samples grows by this factor. */
const BURST_FACTOR = 8;

/**
 * Picks a random sample of one kind of operation. The sample has a bounded size each second, so its cost does not grow
 * with the load. The gaps are random, since a fixed one would always hit the same step of a program's loop.
 */
export class Sampler {
  /** One operation in this many is sampled, on average. */
  #interval = 1;
  #untilNextSample = 1;
  #windowEndMs: number = Number.NEGATIVE_INFINITY;
  #samplesLeft = SAMPLES_PER_SECOND;
  /** The number of operations that the samples of this window stand for. */
  #operations = 0;
  /** State of a xorshift generator. It is not the node's, so that sampling changes no other random choice. */
  #random: number;

  /** `seed` must not be 0. */
  constructor(seed: number) {
    this.#random = seed;
  }

  /**
   * Counts an operation. Returns how many operations it stands for as a sample, or 0 if it is none. The interval
   * between samples stays at or below `intervalMax`. Hot path.
   */
  next(nowMs: number, intervalMax: number): number {
    if (nowMs >= this.#windowEndMs) this.#beginWindow(nowMs, intervalMax);
    return --this.#untilNextSample > 0 ? 0 : this.#takeSample(intervalMax);
  }

  #beginWindow(nowMs: number, intervalMax: number): void {
    const perSecond = (this.#operations * 1000) / (nowMs - this.#windowEndMs + WINDOW_MS);
    this.#windowEndMs = nowMs + WINDOW_MS;
    this.#operations = 0;
    this.#setInterval(Math.ceil(perSecond / SAMPLES_PER_SECOND), intervalMax);
    this.#drawGap();
  }

  #takeSample(intervalMax: number): number {
    const weight = this.#interval;
    this.#operations += weight;
    if (--this.#samplesLeft === 0) this.#setInterval(weight * BURST_FACTOR, intervalMax);
    this.#drawGap();
    return weight;
  }

  #setInterval(interval: number, intervalMax: number): void {
    this.#interval = Math.max(1, Math.min(interval, intervalMax));
    this.#samplesLeft = SAMPLES_PER_SECOND;
  }

  /** A geometric distribution gives every operation the same chance, wherever the count begins. */
  #drawGap(): void {
    this.#random ^= this.#random << 13;
    this.#random ^= this.#random >>> 17;
    this.#random ^= this.#random << 5;
    const uniform = (this.#random >>> 0) / 2 ** 32;
    this.#untilNextSample = 1 + Math.floor(Math.log(uniform) / Math.log1p(-1 / this.#interval));
  }
}
