/** Capacity of the token bucket, in seconds' worth of bytes at the configured rate. */
const BURST_SECONDS = 0.25;

/** A token bucket for transferred bytes. An answer may overdraw it, and the next request then waits. */
export class ByteBudget {
  bytesPerSecond: number;
  #availableBytes = 0;
  #lastRefillMs = 0;

  constructor(bytesPerSecond: number) {
    this.bytesPerSecond = bytesPerSecond;
  }

  get burstBytes(): number {
    return this.bytesPerSecond * BURST_SECONDS;
  }

  /** Whether another request may be sent now. */
  allows(nowMs: number): boolean {
    const passedMs = Math.max(0, nowMs - this.#lastRefillMs);
    this.#lastRefillMs = nowMs;
    this.#availableBytes = Math.min(this.burstBytes, this.#availableBytes + (passedMs / 1000) * this.bytesPerSecond);
    return this.#availableBytes > 0;
  }

  spend(bytes: number): void {
    this.#availableBytes -= bytes;
  }
}
