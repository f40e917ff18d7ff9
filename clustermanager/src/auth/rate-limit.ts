interface Bucket {
  /** Tokens left in the bucket at time `atMs`. Each failure uses one. */
  readonly tokens: number;
  readonly atMs: number;
}

export interface RateLimitOptions {
  readonly burst: number;
  readonly refillMs: number;
  /** Maximum number of tracked sources. Beyond it, the one whose last failure is oldest is evicted. */
  readonly sourcesMax: number;
}

/**
 * A token bucket per source: it allows `burst` failures at once, and one more each `refillMs`. Successes cost nothing.
 */
export class RateLimit {
  readonly #options: RateLimitOptions;
  /** The token bucket of each source, ordered by the time of its last failure. */
  readonly #buckets: Map<string, Bucket> = new Map();

  constructor(options: RateLimitOptions) {
    this.#options = options;
  }

  /** Milliseconds until this source may try again; 0: now. `nowMs` is monotonic. */
  waitMs(source: string, nowMs: number): number {
    const tokens = this.#availableTokens(source, nowMs);
    return tokens >= 1 ? 0 : Math.ceil((1 - tokens) * this.#options.refillMs);
  }

  recordFailure(source: string, nowMs: number): void {
    const bucket = { tokens: Math.max(0, this.#availableTokens(source, nowMs) - 1), atMs: nowMs };
    this.#buckets.delete(source);
    this.#buckets.set(source, bucket);
    if (this.#buckets.size <= this.#options.sourcesMax) return;
    const [oldest = ''] = this.#buckets.keys();
    this.#buckets.delete(oldest);
  }

  /** Takes back a failure that has turned out to be none. */
  forgive(source: string): void {
    const bucket = this.#buckets.get(source);
    if (bucket !== undefined) this.#buckets.set(source, { ...bucket, tokens: bucket.tokens + 1 });
  }

  #availableTokens(source: string, nowMs: number): number {
    const { burst, refillMs } = this.#options;
    const bucket = this.#buckets.get(source);
    return bucket === undefined ? burst : Math.min(burst, bucket.tokens + (nowMs - bucket.atMs) / refillMs);
  }
}
