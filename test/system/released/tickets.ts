import type { Client } from '@memdb/client';

/**
 * Draws numbers from a serial key, a hash, an atomic database and a space, so that nodes of two releases must agree on their
 * proposers. No call may fail, and no number may be left out or drawn twice.
 */
export class Tickets {
  drawn = 0;
  problem: unknown;
  readonly #done: Promise<void>;
  #isStopping = false;

  constructor(db: Client, name = 'ticket') {
    this.#done = this.#draw(db, name).catch((error) => {
      this.problem = error;
    });
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#done;
  }

  async #draw(db: Client, name: string): Promise<void> {
    for (; !this.#isStopping; this.drawn++) {
      const numbers = await Promise.all([
        db.change(name, { then: { add: 1 } }).then(({ sum }) => sum),
        db.hash(`${name}s`).increment('last', 1n),
        db.database(16).hash(`${name}s`).increment('last', 1n),
        db
          .space(`${name} space`)
          .transaction((tx) => tx.add('last', 1))
          .then(({ sum }) => sum),
      ]);
      if (numbers.some((one) => Number(one) !== this.drawn + 1)) throw new Error(`${numbers} follow ${this.drawn}`);
    }
  }
}
