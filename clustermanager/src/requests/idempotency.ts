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
  /** Memory taken by the cached response; 0 while its request is still in flight. */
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
  /** True if nothing was applied and a retry may succeed. Such a response is not cached. */
  readonly mayRetry: boolean;
}

/**
 * Caches responses by `Idempotency-Key`. A retry does not run again: it gets the response of the first request, and
 * waits for it if that is still in flight.
 */
export class IdempotentAnswers {
  readonly #nowMs: () => number;
  readonly #answersMax: number;
  /** The cached responses by a hash of sender and idempotency key, oldest first. */
  readonly #cache: Map<string, CacheEntry> = new Map();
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
    if (key.length === 0 || key.length > IDEMPOTENCY_KEY_CHARACTERS_MAX) {
      throw badRequest(`An idempotency key has 1 to ${IDEMPOTENCY_KEY_CHARACTERS_MAX} characters.`);
    }
    this.#evictExpiredOrExcess();
    const name = createHash('sha256').update(`${who}\n${key}`).digest('base64');
    const kept = this.#cache.get(name);
    if (kept === undefined) return this.#runAndCache(name, request, act);
    if (kept.request === request) return kept.answer;
    throw new ApiError(
      422,
      'idempotency-key-reused',
      'This idempotency key came with another request before; use a new one.',
    );
  }

  #runAndCache(name: string, request: string, act: () => Promise<Answer>): Promise<Answer> {
    const answer = act();
    const kept: CacheEntry = { request, answer, untilMs: this.#nowMs() + IDEMPOTENCY_CACHE_TTL_MS, bytes: 0 };
    this.#cache.set(name, kept);
    const isKept = (): boolean => this.#cache.get(name) === kept;
    answer.then(
      ({ body, mayRetry }) => {
        if (!isKept()) return;
        if (mayRetry) {
          this.#evictEntry(name, kept);
          return;
        }
        // Text beyond Latin-1 takes two bytes per character in memory.
        kept.bytes = 2 * body.length;
        this.#bytes += kept.bytes;
        this.#evictExpiredOrExcess();
      },
      () => isKept() && this.#evictEntry(name, kept),
    );
    return answer;
  }

  #evictExpiredOrExcess(): void {
    const nowMs = this.#nowMs();
    for (const [name, kept] of this.#cache) {
      const isWithinLimits = this.#cache.size <= this.#answersMax && this.#bytes <= IDEMPOTENT_BYTES_MAX;
      if (kept.untilMs > nowMs && isWithinLimits) break;
      // Never evict an action in flight, or a retry would run it again.
      if (kept.bytes > 0) this.#evictEntry(name, kept);
    }
  }

  #evictEntry(name: string, { bytes }: CacheEntry): void {
    this.#cache.delete(name);
    this.#bytes -= bytes;
  }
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
