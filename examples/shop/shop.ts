import { type Client, MemDbError } from '@memdb/client';
import { z } from 'zod';

export interface Order {
  readonly customer: string;
  readonly item: string;
  readonly cents: number;
}

export interface Report {
  readonly orders: number;
  readonly cents: number;
}

const StockSchema = z.object({ left: z.int().min(0), cents: z.int().positive() });
const OrderSchema = z.object({ customer: z.string(), item: z.string(), cents: z.int() });
export const ORDERS_PER_MINUTE = 5;

const ordersPrefix = (customer: string): string => `orders-of:${encodeURIComponent(customer)}:`;

export class Shop {
  readonly #db: Client;

  constructor(db: Client) {
    this.#db = db;
  }

  /** Returns how many there are afterwards. */
  async restock(item: string, count: number, cents: number): Promise<number> {
    const { left } = await this.#db
      .json(StockSchema)
      .update(`stock:${item}`, (stock) => ({ left: (stock?.left ?? 0) + count, cents }));
    return left;
  }

  /** Returns the number of the order. A crash between its two steps leaves an item unsold, and never sells one twice. */
  async order(customer: string, item: string): Promise<number> {
    const recent = this.#db.counter(`orders:${customer}`, { ttlMs: 60_000 });
    const { added, retryAfterMs = 0 } = await recent.tryAdd(1n, { max: BigInt(ORDERS_PER_MINUTE) });
    if (!added) throw new Error(`too many orders; try again in ${Math.ceil(retryAfterMs / 1000)} s`);
    const { cents } = await this.#db.json(StockSchema).update(`stock:${item}`, (stock) => {
      if (!stock?.left) throw new Error(`${item} is sold out`);
      return { ...stock, left: stock.left - 1 };
    });
    try {
      return await this.#record({ customer, item, cents });
    } catch (error) {
      if (error instanceof MemDbError && error.outcome === 'not-applied') await this.restock(item, 1, cents);
      throw error;
    }
  }

  /** The numbers of orders have no gaps. */
  #record(order: Order): Promise<number> {
    return this.#db.atomic().transaction(async (tx) => {
      const numbers = tx.json(z.int());
      const number = ((await numbers.get('last-order')) ?? 0) + 1;
      await numbers.set('last-order', number);
      await tx.json(OrderSchema).set(`order:${number}`, order);
      await tx.json(OrderSchema).set(ordersPrefix(order.customer) + `${number}`.padStart(12, '0'), order);
      return number;
    });
  }

  /** A customer's orders, the newest first, twenty at a time. Pass the `cursor` to get the next ones. */
  async ordersOf(customer: string, cursor?: string): Promise<{ orders: Order[]; cursor: string | undefined }> {
    const range = this.#db
      .atomic()
      .json(OrderSchema)
      .range({ prefix: ordersPrefix(customer), reverse: true, limit: 20, cursor });
    const orders: Order[] = [];
    for await (const { value } of range) orders.push(value);
    return { orders, cursor: range.cursor };
  }

  /** One process at a time sums up the orders, and stores the result. */
  async report(): Promise<Report> {
    const lock = await this.#db.lock('report-lock');
    return this.#writeReport(lock.signal).finally(() => lock.release());
  }

  async #writeReport(signal: AbortSignal): Promise<Report> {
    const report = { orders: 0, cents: 0 };
    for await (const { value } of this.#db.atomic().entries({ prefix: 'order:', signal })) {
      report.orders++;
      report.cents += OrderSchema.parse(JSON.parse(value)).cents;
    }
    await this.#db.json<Report>().set('report', report, { signal });
    return report;
  }
}
