import type { Client } from '@memdb/client';

/**
 * Draws numbers from a serial key, a hash and an atomic database, so that nodes of two releases must agree on their
 * proposers. No call may fail, and no number may be left out or drawn twice.
 */
export class Tickets {
  drawn = 0;
  problem: unknown;
  readonly #done: Promise<void>;
  #isStopping = false;

  constructor(db: Client) {
    this.#done = this.#draw(db).catch((error) => {
      this.problem = error;
    });
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#done;
  }

  async #draw(db: Client): Promise<void> {
    for (; !this.#isStopping; this.drawn++) {
      const numbers = await Promise.all([
        db.change('ticket', { then: { add: 1 } }).then(({ sum }) => sum),
        db.hash('tickets').increment('last', 1n),
        db.database(16).hash('tickets').increment('last', 1n),
      ]);
      if (numbers.some((one) => Number(one) !== this.drawn + 1)) throw new Error(`${numbers} follow ${this.drawn}`);
    }
  }
}
