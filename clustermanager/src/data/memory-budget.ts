import { BUDGET_BYTES_MAX, BUDGET_HELD_MS_MAX, LONG_BYTES_MIN } from '../limits.js';
import type { Exchange } from '../platform/exchange.js';
import { ApiError } from '../requests/problem.js';

interface Held {
  bytes: number;
  readonly sinceMs: number;
}

/**
 * The memory budget for large bodies and values in transit. A request holds its share until the client has read the
 * whole response. When the budget is used up, the oldest holder is disconnected after `BUDGET_HELD_MS_MAX`, so
 * that slow clients cannot lock others out.
 */
export class MemoryBudget {
  readonly #nowMs: () => number;
  /** The oldest first. */
  readonly #holders: Map<Exchange, Held> = new Map();
  #bytes = 0;

  /** `nowMs` is monotonic. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Like `hold`, but small values are free, since the limit on connections bounds them. */
  take(exchange: Exchange | undefined, bytes: number): void {
    if (bytes >= LONG_BYTES_MIN) this.hold(exchange, bytes);
  }

  /** Reserves memory, however little: a gRPC connection has many requests at once. Throws ApiError `overloaded`. */
  hold(exchange: Exchange | undefined, bytes: number): void {
    if (exchange === undefined) return;
    this.makeWay(exchange, bytes);
    this.owe(exchange, bytes);
  }

  /** Evicts holders until `bytes` more would fit, without reserving them. Throws ApiError `overloaded` if it cannot. */
  makeWay(exchange: Exchange | undefined, bytes: number): void {
    while (this.#bytes + bytes > BUDGET_BYTES_MAX) this.#endOldest(exchange);
  }

  /** Reserves memory even beyond the budget. For the reply to a write that has already been applied. */
  owe(exchange: Exchange | undefined, bytes: number): void {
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

  #endOldest(newcomer: Exchange | undefined): void {
    const [oldest] = this.#holders;
    if (oldest === undefined || oldest[0] === newcomer || this.#nowMs() - oldest[1].sinceMs < BUDGET_HELD_MS_MAX) {
      const advice = 'Too many long values are on their way through this manager; try again in a moment.';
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
