import { MemDbError } from '@memdb/client';
import type { MemoryBudget } from '../../data/memory-budget.js';
import { REPLIES_BYTES_MAX, RESERVATION_BYTES_MIN } from '../../limits.js';
import type { ReplyBound } from '../../options.js';
import type { Exchange } from '../../platform/exchange.js';
import { NO_STORE_HEADERS } from './values.js';

const REPLIES_TOO_LARGE_MESSAGE = `The replies to this request have ${REPLIES_BYTES_MAX / 2 ** 20} MiB already`;

/** Reserves memory for the replies of a batch as they arrive. If memory runs out, only single operations fail. */
export class ReplyBudget implements ReplyBound {
  readonly #budget: MemoryBudget;
  readonly #exchange: Exchange | undefined;
  #bytes = 0;
  #heldBytes = 0;

  /** Throws ApiError `overloaded` if the manager's memory budget is already exceeded by replies to earlier writes. */
  constructor(budget: MemoryBudget, exchange: Exchange | undefined) {
    budget.evictToFit(exchange, 0);
    this.#budget = budget;
    this.#exchange = exchange;
  }

  admitRead(bytes: number): void {
    if (bytes === 0) return;
    if (this.#bytes >= REPLIES_BYTES_MAX) {
      throw new MemDbError('batch-too-large', `${REPLIES_TOO_LARGE_MESSAGE}; ask for less at once.`);
    }
    try {
      if (this.#bytes + bytes >= RESERVATION_BYTES_MIN) this.#budget.evictToFit(this.#exchange, bytes);
    } catch (error) {
      throw new MemDbError('overloaded', (error as Error).message);
    }
    this.#addToReservation(bytes);
  }

  admitWrite(bytes: number): void {
    if (bytes >= RESERVATION_BYTES_MIN && this.#bytes >= REPLIES_BYTES_MAX) {
      const message = `${REPLIES_TOO_LARGE_MESSAGE}. This command was run, and its reply is left out.`;
      throw new MemDbError('batch-too-large', message, { outcome: 'unknown' });
    }
    this.#addToReservation(bytes);
  }

  /** Builds the JSON response, and grows the request's memory reservation to cover its size. */
  answer(body: object, status = 200): Response {
    const bytes = Buffer.from(JSON.stringify(body));
    this.#addToReservation(Math.max(0, bytes.length - this.#bytes));
    const type = status === 200 ? 'application/json' : 'application/problem+json';
    return new Response(bytes, { status, headers: { ...NO_STORE_HEADERS, 'Content-Type': type } });
  }

  /** Adds `bytes` to the total size of the replies, and reserves memory for that total once it is large enough. */
  #addToReservation(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < RESERVATION_BYTES_MIN) return;
    this.#budget.forceReserve(this.#exchange, this.#bytes - this.#heldBytes);
    this.#heldBytes = this.#bytes;
  }
}
