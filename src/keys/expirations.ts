import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { DatabaseRange } from '../model/database-range.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import type { Turn } from '../ports/turn.js';
import { databaseOfRecord } from '../storage/index/key-census.js';
import type { Store } from '../storage/store.js';

export interface ExpirationsOptions {
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly turn: Turn;
  readonly telemetry: Telemetry;
}

/**
 * Counts the keys that have expired, each at one node, so that the counts of a cluster add up. That is the proposer of
 * an atomic database, and for other keys the replica with the lowest number, when it purges or overwrites the value.
 */
export class Expirations {
  readonly #telemetry: Telemetry;
  readonly #byDatabase: Map<number, Counter> = new Map();
  /** What the counter of a database showed when that got its present application. */
  readonly #earlier: Map<number, number> = new Map();

  constructor({ sets, store, turn, telemetry }: ExpirationsOptions) {
    this.#telemetry = telemetry;
    this.add(0, 0);
    store.expired.watchEnds((partition, expiresAtMs, view, offset) => {
      if (expiresAtMs <= turn.wallMs && sets.ofPartition(partition).selfIndex === 0)
        this.add(databaseOfRecord(view, offset), 1);
    });
  }

  add(database: number, keys: number): void {
    let counter = this.#byDatabase.get(database);
    if (counter === undefined) {
      const help =
        'Keys that have expired. Only one node counts each. In databases 0 to 15 it does so when the key is purged or overwritten.';
      counter = this.#telemetry.counter('expirations_total', help, { database });
      this.#byDatabase.set(database, counter);
    }
    counter.value += keys;
  }

  /** `totalOf` counts from zero for these databases, which a new application has got. The metrics go on. */
  restart(range: DatabaseRange): void {
    for (const [database, { value }] of this.#byDatabase) if (range.has(database)) this.#earlier.set(database, value);
  }

  totalOf(range: DatabaseRange): number {
    let total = 0;
    for (const [database, { value }] of this.#byDatabase)
      if (range.has(database)) total += value - (this.#earlier.get(database) ?? 0);
    return total;
  }
}
