import { LONG_BYTES_MIN, ROOM_BYTES_MAX, ROOM_HELD_MS_MAX } from '../../limits.js';
import type { Exchange } from '../environment.js';
import { ApiError } from '../problem.js';

interface Held {
  bytes: number;
  readonly sinceMs: number;
}

/**
 * Memory for long bodies and values on their way. A request holds its part until the client has taken the whole response. When
 * there is no room, the request that has held some for longest makes way, once it had time enough: slow clients keep nobody out.
 */
export class Room {
  readonly #nowMs: () => number;
  /** The oldest first. */
  readonly #holders: Map<Exchange, Held> = new Map();
  #bytes = 0;

  /** `nowMs` is monotonic. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Throws ApiError `overloaded`. Short ones always have room: there are only so many connections. */
  take(exchange: Exchange | undefined, bytes: number): void {
    if (bytes >= LONG_BYTES_MIN) this.hold(exchange, bytes);
  }

  /** The same where a connection has many requests at once, so that short ones count too. */
  hold(exchange: Exchange | undefined, bytes: number): void {
    if (exchange === undefined) return;
    this.makeWay(exchange, bytes);
    this.owe(exchange, bytes);
  }

  /** Frees so much, and holds none of it. Throws ApiError `overloaded`: with 0 bytes, while more is owed than there is. */
  makeWay(exchange: Exchange | undefined, bytes: number): void {
    while (this.#bytes + bytes > ROOM_BYTES_MAX) this.#endOldest(exchange);
  }

  /** Holds room whether there is any or not, for the reply to a write that is done. */
  owe(exchange: Exchange | undefined, bytes: number): void {
    // No `close` comes any more for a client that has left.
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
    if (oldest === undefined || oldest[0] === newcomer || this.#nowMs() - oldest[1].sinceMs < ROOM_HELD_MS_MAX) {
      const advice = 'Too many long values are on their way through this manager; try again in a moment.';
      throw new ApiError(503, 'overloaded', advice);
    }
    this.release(oldest[0]);
    oldest[0].destroy();
  }

  /** Gives back all that a request holds. */
  release(exchange: Exchange): void {
    this.#bytes -= this.#holders.get(exchange)?.bytes ?? 0;
    this.#holders.delete(exchange);
  }
}
