import { createHash } from 'node:crypto';
import {
  IDEMPOTENCY_CACHE_TTL_MS,
  IDEMPOTENCY_KEY_CHARACTERS_MAX,
  IDEMPOTENT_ANSWERS_MAX,
  IDEMPOTENT_BYTES_MAX,
} from '../limits.js';
import { ApiError, badRequest, type Problem, type problemOf } from './problem.js';

interface CacheEntry {
  readonly request: string;
  readonly answer: Promise<Answer>;
  readonly untilMs: number;
  /** Memory taken by the cached response; undefined while its request is still in flight. */
  bytes: number | undefined;
}

/** The cached responses of one sender, by a hash of their idempotency keys, oldest first. */
interface Share {
  readonly entries: Map<string, CacheEntry>;
  bytes: number;
}

/** A response that can be stored and sent again. */
export interface Answer {
  readonly status: number;
  readonly contentType: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string;
  /** Set if the request failed. */
  readonly problem?: Problem;
  /** True if a bounded add did not fit. */
  readonly isRefusal?: boolean;
  /** True if nothing was applied and a retry may succeed. Such a response is not cached. */
  readonly mayRetry: boolean;
}

/**
 * Caches the responses to admin actions by `Idempotency-Key`. A retry does not run again: it gets the response of the first request, and
 * waits for it if that is still in flight. At a limit, the sender that holds most loses its oldest response.
 */
export class IdempotentAnswers {
  readonly #nowMs: () => number;
  readonly #answersMax: number;
  readonly #shares: Map<string, Share> = new Map();
  #answers = 0;
  #bytes = 0;

  /** Creates a cache of at most `answersMax` responses. `nowMs` must be a monotonic clock. */
  constructor(nowMs: () => number, answersMax: number = IDEMPOTENT_ANSWERS_MAX) {
    this.#nowMs = nowMs;
    this.#answersMax = answersMax;
  }

  /**
   * Returns the cached response for sender `who` and idempotency key `key`, or runs `act` and caches its response.
   * `act` may only reject if it applied nothing; no response is cached then.
   *
   * @throws ApiError `idempotency-key-reused` if the key was used for a different request.
   */
  answer(who: string, key: string, request: string, act: () => Promise<Answer>): Promise<Answer> {
    checkIdempotencyKey(key);
    this.#evictExpiredOrExcess();
    const name = createHash('sha256').update(key).digest('base64');
    const kept = this.#shares.get(who)?.entries.get(name);
    if (kept === undefined) return this.#runAndCache(who, name, request, act);
    if (kept.request === request) return kept.answer;
    throw keyReusedError();
  }

  #runAndCache(who: string, name: string, request: string, act: () => Promise<Answer>): Promise<Answer> {
    const answer = act();
    const kept: CacheEntry = { request, answer, untilMs: this.#nowMs() + IDEMPOTENCY_CACHE_TTL_MS, bytes: undefined };
    const share = this.#shares.getOrInsert(who, { entries: new Map(), bytes: 0 });
    share.entries.set(name, kept);
    this.#answers++;
    answer.then(
      ({ body, mayRetry }) => {
        if (mayRetry) {
          this.#evictEntry(share, name, kept);
          return;
        }
        // Text beyond Latin-1 takes two bytes per character in memory.
        kept.bytes = 2 * body.length;
        share.bytes += kept.bytes;
        this.#bytes += kept.bytes;
        this.#evictExpiredOrExcess();
      },
      () => this.#evictEntry(share, name, kept),
    );
    return answer;
  }

  #evictExpiredOrExcess(): void {
    const nowMs = this.#nowMs();
    for (const [who, share] of this.#shares) {
      this.#evictWhile(share, ({ untilMs }) => untilMs <= nowMs);
      if (share.entries.size === 0) this.#shares.delete(who);
    }
    this.#evictFromLargest(
      ({ entries }) => entries.size,
      () => this.#answers > this.#answersMax,
    );
    this.#evictFromLargest(
      ({ bytes }) => bytes,
      () => this.#bytes > IDEMPOTENT_BYTES_MAX,
    );
  }

  #evictFromLargest(sizeOf: (share: Share) => number, isExceeded: () => boolean): void {
    if (!isExceeded()) return;
    const largestFirst = [...this.#shares.values()].sort((one, other) => sizeOf(other) - sizeOf(one));
    for (const share of largestFirst) this.#evictWhile(share, isExceeded);
  }

  #evictWhile(share: Share, mustGo: (kept: CacheEntry) => boolean): void {
    for (const [name, kept] of share.entries) {
      if (!mustGo(kept)) return;
      // Never evict an action in flight, or a retry would run it again.
      if (kept.bytes !== undefined) this.#evictEntry(share, name, kept);
    }
  }

  #evictEntry(share: Share, name: string, { bytes = 0 }: CacheEntry): void {
    share.entries.delete(name);
    share.bytes -= bytes;
    this.#answers--;
    this.#bytes -= bytes;
  }
}

export function checkIdempotencyKey(key: string): void {
  if (key.length === 0 || key.length > IDEMPOTENCY_KEY_CHARACTERS_MAX)
    throw badRequest(`An idempotency key has 1 to ${IDEMPOTENCY_KEY_CHARACTERS_MAX} characters.`);
}

export function keyReusedError(): ApiError {
  return new ApiError(
    422,
    'idempotency-key-reused',
    'This idempotency key came with another request before; use a new one.',
  );
}

/** Whose responses a request shares: those of its application, or else those of its access key. */
export function senderOf({ owner, name }: { readonly owner?: string; readonly name: string }): string {
  return owner ?? name;
}

/** Builds the response for a failure. It is cached for retries, unless nothing was applied and a retry may succeed. */
export function failureAnswer({ problem, headers }: ReturnType<typeof problemOf>): Answer {
  return {
    status: problem.status,
    contentType: 'application/problem+json',
    headers,
    body: JSON.stringify(problem),
    problem,
    mayRetry: problem.retryable && problem.outcome === 'not-applied',
  };
}
