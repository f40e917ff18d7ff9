import { randomUUID } from 'node:crypto';
import { type Client, type Database, keyOf, MemDbError, partsOf, prefixOf } from '@memdb/client';
import { z } from 'zod';

export interface Order {
  /** How many of each item. */
  readonly items: Record<string, number>;
  readonly cents: number;
}

export interface Report {
  readonly orders: number;
  readonly cents: number;
}

const PriceSchema = z.int().positive();
const OrderSchema = z.object({ items: z.record(z.string(), z.int().positive()), cents: z.int() });
const RatingSchema = z.object({ votes: z.int(), stars: z.int() });
export const RATINGS_PER_MINUTE = 5;

export class Shop {
  readonly #db: Client;
  /** Has all that a checkout touches. */
  readonly #store: Database;

  constructor(db: Client) {
    this.#db = db;
    this.#store = db.atomic();
  }

  restock(item: string, count: number, cents: number): Promise<void> {
    return this.#store.transaction(async (tx) => {
      await tx.json(PriceSchema).set(keyOf('price', item), cents);
      tx.add(keyOf('stock', item), count, { min: 0 });
    });
  }

  async addToCart(customer: string, item: string, count = 1): Promise<void> {
    await this.#store.hash(keyOf('cart', customer)).increment(item, BigInt(count));
  }

  /** Returns the key of the order. All of it happens or nothing, so after any error it can be repeated, and orders a cart once. */
  async checkOut(customer: string): Promise<string> {
    const key = keyOf('order', customer, new Date(), randomUUID());
    try {
      await this.#store.transaction(async (tx) => {
        const cart = tx.hash(keyOf('cart', customer));
        const items = Array.from(await cart.getAll(), ([item, count]) => [item, Number(count)] as const);
        if (items.length === 0) throw new Error('the cart is empty');
        const prices = await Promise.all(items.map(([item]) => tx.json(PriceSchema).get(keyOf('price', item))));
        const cents = items.reduce((sum, [, count], at) => sum + count * (prices[at] ?? 0), 0);
        // Nobody reads the stock or the queue, so buyers do not conflict.
        for (const [item, count] of items) tx.add(keyOf('stock', item), -count, { min: 0 });
        await tx.json(OrderSchema).set(key, { items: Object.fromEntries(items), cents });
        tx.list('jobs').pushLast(key);
        cart.clear();
      });
      return key;
    } catch (error) {
      if (!(error instanceof MemDbError && error.code === 'out-of-bounds')) throw error;
      throw new Error(`${partsOf(`${error.key}`)[1]} is sold out`, { cause: error });
    }
  }

  /** The key of the next order to be shipped. */
  takeJob(): Promise<string | undefined> {
    return this.#store.list('jobs').popFirst();
  }

  /** A customer's orders, the newest first, twenty at a time. Pass the `cursor` to get the next ones. */
  async ordersOf(customer: string, cursor?: string): Promise<{ orders: Order[]; cursor: string | undefined }> {
    const prefix = prefixOf('order', customer);
    const range = this.#store.json(OrderSchema).range({ prefix, reverse: true, limit: 20, cursor });
    const orders: Order[] = [];
    for await (const { value } of range) orders.push(value);
    return { orders, cursor: range.cursor };
  }

  /** Deletes a customer's orders from before that time, and returns their number. */
  forgetOrders(customer: string, before: Date): Promise<number> {
    return this.#store.deleteRange({ prefix: prefixOf('order', customer), end: keyOf('order', customer, before) });
  }

  /** Returns the item's average. Votes that arrive together share one write. */
  async rate(customer: string, item: string, stars: number): Promise<number> {
    const recent = this.#db.counter(keyOf('ratings', customer), { ttlMs: 60_000 });
    const { added, retryAfterMs = 0 } = await recent.tryAdd(1n, { max: BigInt(RATINGS_PER_MINUTE) });
    if (!added) throw new Error(`too many ratings; try again in ${Math.ceil(retryAfterMs / 1000)} s`);
    const rating = await this.#db.json(RatingSchema).update(keyOf('rating', item), (old = { votes: 0, stars: 0 }) => ({
      votes: old.votes + 1,
      stars: old.stars + stars,
    }));
    return rating.stars / rating.votes;
  }

  /** One process at a time sums up the orders, and stores the result. */
  async report(): Promise<Report> {
    const lock = await this.#db.lock('report-lock');
    return this.#writeReport(lock.signal).finally(() => lock.release());
  }

  async #writeReport(signal: AbortSignal): Promise<Report> {
    const report = { orders: 0, cents: 0 };
    for await (const { value } of this.#store.json(OrderSchema).range({ prefix: prefixOf('order'), signal })) {
      report.orders++;
      report.cents += value.cents;
    }
    await this.#db.json<Report>().set('report', report, { signal });
    return report;
  }
}
