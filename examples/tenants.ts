/**
 * Metered billing for many tenants. Each tenant has a space, so each of these calls is one transaction on three nodes, however large
 * the cluster is. All of them are safe to repeat after any error.
 */
import { type Client, keyOf, partsOf, prefixOf, type Space, type Transaction } from '@memdb/client';
import { z } from 'zod';

export interface Plan {
  readonly centsPerUnit: number;
  readonly unitsPerDay: number;
}

export interface Books {
  /** The cents that were paid in, and are not spent yet. */
  readonly credit: number;
  /** The units that no invoice has yet. */
  readonly unbilled: number;
  /** The cents of invoice 1, 2 and so on. */
  readonly invoices: number[];
}

const PlanSchema = z.object({ centsPerUnit: z.int().positive(), unitsPerDay: z.int().positive() });
const DAY_MS = 24 * 60 * 60_000;

export class Tenants {
  readonly #db: Client;

  constructor(db: Client) {
    this.#db = db;
  }

  /** Returns false if the name is taken. */
  signUp(tenant: string, plan: Plan): Promise<boolean> {
    return this.#spaceOf(tenant).json(PlanSchema).setIfAbsent('plan', plan);
  }

  /** Counts an event once. It fails with `out-of-bounds` beyond the quota, whose day begins with its first event. */
  meter(tenant: string, event: string, units: number): Promise<void> {
    return this.#once(tenant, keyOf('event', event), (tx, { unitsPerDay }) => {
      tx.add('today', units, { max: unitsPerDay, ttlMs: DAY_MS });
      tx.add('unbilled', units);
    });
  }

  payIn(tenant: string, payment: string, cents: number): Promise<void> {
    return this.#once(tenant, keyOf('payment', payment), (tx) => tx.add('credit', cents));
  }

  /** Pays for the unbilled units, and returns the number of the invoice, if there is one. Too little credit is `out-of-bounds`. */
  async bill(tenant: string): Promise<number | undefined> {
    const invoice = await this.#spaceOf(tenant).transaction(async (tx) => {
      const [{ centsPerUnit }, units] = await Promise.all([planOf(tx), tx.get('unbilled')]);
      if (units === undefined) return undefined;
      const cents = Number(units) * centsPerUnit;
      tx.delete('unbilled');
      tx.add('credit', -cents, { min: 0 });
      tx.list('invoices').pushLast(`${cents}`);
      return tx.add('last invoice', 1);
    });
    return invoice && Number(invoice.sum);
  }

  booksOf(tenant: string): Promise<Books> {
    return this.#spaceOf(tenant).transaction(async (tx) => {
      const [, credit, unbilled, invoices] = await Promise.all([
        planOf(tx),
        tx.get('credit'),
        tx.get('unbilled'),
        tx.list('invoices').range(0, -1),
      ]);
      return { credit: Number(credit ?? 0), unbilled: Number(unbilled ?? 0), invoices: invoices.map(Number) };
    });
  }

  async *names(): AsyncGenerator<string> {
    for await (const name of this.#db.spaces({ prefix: prefixOf('tenant') })) yield `${partsOf(name)[1]}`;
  }

  /** Every transaction reads the plan, so none that is under way can bring a part of the tenant back. */
  erase(tenant: string): Promise<boolean> {
    return this.#spaceOf(tenant).drop();
  }

  #spaceOf(tenant: string): Space {
    return this.#db.space(keyOf('tenant', tenant));
  }

  /** Writes only if there is no such receipt yet. */
  #once(tenant: string, receipt: string, write: (tx: Transaction, plan: Plan) => unknown): Promise<void> {
    return this.#spaceOf(tenant).transaction(async (tx) => {
      const [plan, seen] = await Promise.all([planOf(tx), tx.get(receipt)]);
      if (seen !== undefined) return;
      write(tx, plan);
      tx.set(receipt, '', { ttlMs: 7 * DAY_MS });
    });
  }
}

async function planOf(tx: Transaction): Promise<Plan> {
  const plan = await tx.json(PlanSchema).get('plan');
  if (plan === undefined) throw new Error('there is no such tenant');
  return plan;
}
