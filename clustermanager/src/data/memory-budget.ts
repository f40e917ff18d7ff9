import type { QuorumGetResult } from '@memdb/client';
import { BUDGET_BYTES_MAX, RESERVATION_BYTES_MIN, RESERVATION_EVICTABLE_AFTER_MS } from '../limits.js';
import type { Exchange } from '../platform/exchange.js';
import { ApiError } from '../requests/problem.js';

interface Reservation {
  bytes: number;
  readonly sinceMs: number;
}

/**
 * The memory budget for large bodies and values in transit. A request holds its share until the client has read the
 * whole response. When the budget is used up, the oldest holder is disconnected after `RESERVATION_EVICTABLE_AFTER_MS`, so
 * that slow clients cannot lock others out.
 */
export class MemoryBudget {
  readonly #nowMs: () => number;
  /** The memory reservation of each request that holds one, oldest first. */
  readonly #holders: Map<Exchange, Reservation> = new Map();
  #bytes = 0;

  /** Creates an empty budget. `nowMs` must be a monotonic clock. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /**
   * Reserves memory only for a large value. Small ones are not counted, since the connection limit bounds their sum.
   */
  reserveIfLarge(exchange: Exchange | undefined, bytes: number): void {
    if (bytes >= RESERVATION_BYTES_MIN) this.reserve(exchange, bytes);
  }

  /**
   * Reserves memory for a request, or throws ApiError `overloaded`. Even small amounts count, because one gRPC
   * connection carries many requests.
   */
  reserve(exchange: Exchange | undefined, bytes: number): void {
    if (exchange === undefined) return;
    this.evictToFit(exchange, bytes);
    this.forceReserve(exchange, bytes);
  }

  /**
   * Disconnects requests that have held memory too long, until `bytes` more would fit. Reserves nothing. Throws
   * ApiError `overloaded` if it cannot free enough.
   */
  evictToFit(exchange: Exchange | undefined, bytes: number): void {
    while (this.#bytes + bytes > BUDGET_BYTES_MAX) this.#evictOldest(exchange);
  }

  /** Reserves memory even beyond the budget. For the reply to a write that has already been applied. */
  forceReserve(exchange: Exchange | undefined, bytes: number): void {
    // If the client has already left, no `close` event would release the reservation.
    if (exchange === undefined || exchange.destroyed === true || exchange.stream?.destroyed === true) return;
    this.#bytes += bytes;
    const held = this.#holders.get(exchange);
    if (held !== undefined) {
      held.bytes += bytes;
      return;
    }
    this.#holders.set(exchange, { bytes, sinceMs: this.#nowMs() });
    exchange.once('close', () => this.release(exchange));
  }

  #evictOldest(newcomer: Exchange | undefined): void {
    const [oldest] = this.#holders;
    if (
      oldest === undefined ||
      oldest[0] === newcomer ||
      this.#nowMs() - oldest[1].sinceMs < RESERVATION_EVICTABLE_AFTER_MS
    ) {
      const advice = 'Too many large values are in transit through this manager; try again in a moment.';
      throw new ApiError(503, 'overloaded', advice);
    }
    this.release(oldest[0]);
    oldest[0].destroy();
  }

  /** Releases a request's whole reservation. */
  release(exchange: Exchange): void {
    this.#bytes -= this.#holders.get(exchange)?.bytes ?? 0;
    this.#holders.delete(exchange);
  }
}

/** The bytes of all values in the answer to a `quorumGet`. */
export function bytesOfAnswers(result: QuorumGetResult): number {
  return [result, ...result.responses].reduce((sum, { bytes }) => sum + (bytes?.length ?? 0), 0);
}
