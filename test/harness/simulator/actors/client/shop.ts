import { type Database, MemDbError, type Transaction } from '@memdb/client';
import type { SimRandom } from '../../world/sim-random.js';

/** The transactions of a shop. Its stock is always what was delivered less what was ordered, each order has one job, and no cart is ordered twice. */
export class Shop {
  readonly #random: SimRandom;
  readonly #fail: (text: string) => void;
  #carts = 0;

  constructor(random: SimRandom, fail: (text: string) => void) {
    this.#random = random;
    this.#fail = fail;
  }

  deliver(tx: Transaction): void {
    tx.add('stock', 3);
    tx.hash('books').increment('delivered', 3n);
  }

  /** The name of a new cart, and the call that fills it. */
  newCart(store: Database): [string, Promise<unknown>] {
    const cart = `cart${++this.#carts}`;
    return [cart, store.hash(cart).set('tea', `${1 + this.#random.below(3)}`)];
  }

  /** False if the cart is empty. `id` is the cart's name, a slash, and anything. */
  async order(tx: Transaction, id: string): Promise<boolean> {
    const cart = tx.hash(id.split('/')[0]);
    const wanted = await cart.get('tea');
    if (wanted === undefined) return false;
    cart.clear();
    tx.sortedSet('orders').add(id, Number(wanted));
    tx.add('stock', -Number(wanted), { min: 0 });
    tx.list('jobs').pushLast(id);
    return true;
  }

  async ship(tx: Transaction): Promise<string | undefined> {
    const first = await tx.list('jobs').popFirst();
    if (first !== undefined) tx.list('shipped').pushLast(first);
    return first;
  }

  /** One step of a day's work. Returns the order, if it has made one. Throws MemDbError. */
  async serve(store: Database): Promise<string | undefined> {
    const kind = this.#random.pick(['deliver', 'ship', 'order', 'order'] as const);
    if (kind !== 'order') return void (await store.transaction<unknown>((tx) => this[kind](tx)));
    const [cart, filling] = this.newCart(store);
    await filling;
    try {
      return (await store.transaction((tx) => this.order(tx, `${cart}/0`))) ? `${cart}/0` : undefined;
    } catch (error) {
      if (error instanceof MemDbError && error.code === 'out-of-bounds') return undefined;
      throw error;
    }
  }

  /** Returns the orders. It may read in two requests. */
  async checkBooks(tx: Transaction): Promise<string[]> {
    const reading = tx.sortedSet('orders').range(0, -1);
    if (this.#random.chance(0.3)) await reading;
    const [orders, stock = '0', delivered = '0', jobs, shipped] = await Promise.all([
      reading,
      tx.get('stock'),
      tx.hash('books').get('delivered'),
      tx.list('jobs').range(0, -1),
      tx.list('shipped').range(0, -1),
    ]);
    const ids = orders.map(({ member }) => member).sort();
    const sold = orders.reduce((sum, { score }) => sum + score, 0);
    if (Number(stock) < 0 || Number(stock) !== Number(delivered) - sold)
      this.#fail(`the stock is ${stock}, after ${delivered} were delivered and ${sold} ordered`);
    if (`${[...jobs, ...shipped].sort()}` !== `${ids}`)
      this.#fail(`the orders ${ids} have the jobs ${jobs} and ${shipped}`);
    if (new Set(ids.map((id) => id.split('/')[0])).size < ids.length) this.#fail(`a cart is twice among ${ids}`);
    return ids;
  }

  /** Checks the books, which must have these orders. */
  async requireOrders(store: Database, orders: readonly string[]): Promise<void> {
    const ids = new Set(await store.transaction((tx) => this.checkBooks(tx)));
    const lost = orders.filter((id) => !ids.has(id));
    if (lost.length > 0) this.#fail(`the orders ${lost} are lost`);
  }
}
