import type { Client } from '@memdb/client';
import type { SimRandom } from '../../world/sim-random.js';
import { Shop } from './shop.js';

const [ONE, SERIAL] = [{ consistency: 'one' }, { consistency: 'serial' }] as const;
const LATER = new Date('2100-01-01T00:00:00Z');
const COUNTERS = Array.from({ length: 24 }, (_, at) => `counter${at}`);
/** More than one line of an export holds. */
const LONG_LIST = Array.from({ length: 2500 }, (_, at) => `${at}`);
/** The keys of each space. One is only a root, one has pages, and one is staged. */
const SPACES = Object.entries({ small: 3, medium: 150, large: 2100 });

/** An application with counters of both kinds of add, locks, collections, spaces and a shop, and the programs that run on it and its copy. */
export class CopiedApplication {
  /** The shop's acknowledged orders. */
  readonly orders: string[] = [];
  readonly shop: Shop;
  readonly #random: SimRandom;

  constructor(random: SimRandom, fail: (text: string) => void) {
    this.#random = random;
    this.shop = new Shop(random, fail);
  }

  async fill(db: Client): Promise<void> {
    await Promise.all(COUNTERS.map((name) => this.#fillCounter(db, name)));
    await db.setMany(Array.from({ length: 100 }, (_, at) => [`session${at}`, 'x'.repeat(1000)]));
    await db.cas('serial', undefined, 'first');
    await db.hash('hash').set('name', 'Ada');
    for (const store of [db, db.atomic(1)]) await store.list('list').pushLast(LONG_LIST);
    for (const [name, keys] of SPACES) {
      await db.space(name).setMany(LONG_LIST.slice(0, keys).map((key) => [key, 'v']));
      await db.space(name).expire({ expiresAt: LATER });
    }
  }

  /** The spaces that are neither absent nor whole with their expiry. */
  async tornSpaces(db: Client, prefix: string): Promise<string[]> {
    const torn: string[] = [];
    for (const [name, whole] of SPACES) {
      const { keys } = await db.space(prefix + name).size();
      const isWhole = keys === whole && Number(await db.space(prefix + name).expiresAt()) === Number(LATER);
      if (keys !== 0 && !isWhole) torn.push(`${name} with ${keys} keys`);
    }
    return torn;
  }

  async #fillCounter(db: Client, name: string): Promise<void> {
    const random = this.#random;
    for (let left = 1 + random.below(4); left > 0; left--) {
      const counter = db.counter(name, random.chance(0.25) ? { expiresAt: LATER } : {});
      await counter.add(BigInt(random.pick([-5, 1, 5, 7])), random.pick([ONE, SERIAL]));
    }
    // This leaves the adds at `one` at a majority.
    await db.counter(name).get();
  }

  /** Three customers at once take so many steps each. */
  async trade(db: Client, steps: number): Promise<void> {
    const customer = async (): Promise<void> => {
      for (let left = steps; left > 0; left--) {
        const order = await this.shop.serve(db.atomic());
        if (order !== undefined) this.orders.push(order);
      }
    };
    await Promise.all([customer(), customer(), customer()]);
  }

  async takeToken(db: Client): Promise<number> {
    const lock = await db.lock('lock');
    await lock.release();
    return lock.token;
  }

  /** Changes all but the shop, and returns each answer as text. */
  async answers(db: Client): Promise<string[]> {
    const ofCounter = async (name: string): Promise<string> => {
      const counter = db.counter(name);
      // A sum of 0 equals none, and is not copied.
      const sums = (await counter.parts()).filter(({ value }) => value !== 0n);
      const parts = sums.map(({ value, expiresAt }) => `${value} until ${expiresAt?.getTime()}`);
      const serial = await counter.add(1n, SERIAL);
      const { added, remaining } = await counter.tryAdd(1n, { max: 6n });
      return `${name} has ${parts}, then ${serial}, and tryAdd gives ${added} with ${remaining} left`;
    };
    const answers = await Promise.all(COUNTERS.map(ofCounter));
    for (const store of [db, db.atomic(1)])
      answers.push(`the list is whole: ${`${await store.list('list').range(0, -1)}` === `${LONG_LIST}`}`);
    for (const [name] of SPACES) {
      const space = db.space(name);
      answers.push(`${name} has ${(await space.size()).keys} keys until ${Number(await space.expiresAt())}`);
      answers.push(`cas in ${name}: ${await space.cas('2', 'v', 'w')}`);
    }
    answers.push(`cas: ${await db.cas('serial', 'first', 'second')}`, `hash: ${await db.hash('hash').get('name')}`);
    return answers;
  }
}
