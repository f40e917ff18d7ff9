import { capabilitiesOf, DATABASES } from '@memdb/protocol';
import type { DatabaseRange } from '../../model/database-range.js';
import type { FeedOptions } from './feed.js';
import type { Feeds } from './feeds.js';
import type { KeyspaceSubscription } from './keyspace-publisher.js';
import { KeyspacePublisher } from './keyspace-publisher.js';

const UPGRADE_CHECK_MS = 200;

/** A database has a publisher for each number by which subscribers call it. */
const placeOf = (database: number, range: DatabaseRange): number => range.numberOf(database) * DATABASES + database;

/** Sends the keyspace notifications of atomic databases to the subscribers of one node. */
export class AtomicNotifications {
  readonly #feeds: Feeds;
  readonly #options: FeedOptions;
  /** By `placeOf`. */
  readonly #publishers: Map<number, KeyspacePublisher> = new Map();
  #awaitsUpgrade = false;

  constructor(feeds: Feeds, options: FeedOptions) {
    this.#feeds = feeds;
    this.#options = options;
  }

  /** Resolves once all later events reach it. Rejects with a `MemDbError` if its only database cannot be read. */
  async add(subscription: KeyspaceSubscription): Promise<void> {
    const { databases, range } = subscription;
    const hasEvents = capabilitiesOf(this.#options.operations.format).databaseEvents;
    const ready = databases.map((database) => {
      const publisher = this.#publishers.get(placeOf(database, range)) ?? new KeyspacePublisher(range);

      this.#publishers.set(placeOf(database, range), publisher);
      publisher.add(subscription);
      return hasEvents ? this.#feeds.join(database, publisher).whenReady() : undefined;
    });
    if (!hasEvents && !this.#awaitsUpgrade) this.#joinAfterUpgrade();
    await (ready.length === 1 ? ready[0] : Promise.allSettled(ready));
  }

  remove(subscription: KeyspaceSubscription): void {
    const { databases, range } = subscription;
    for (const database of databases) {
      const publisher = this.#publishers.get(placeOf(database, range));
      if (publisher === undefined) continue;

      publisher.remove(subscription);
      if (!publisher.isEmpty) continue;
      this.#publishers.delete(placeOf(database, range));
      this.#feeds.leave(database, publisher);
    }
  }

  readonly #joinAfterUpgrade = (): void => {
    const { operations, timers } = this.#options;
    this.#awaitsUpgrade = !capabilitiesOf(operations.format).databaseEvents && this.#publishers.size !== 0;
    if (this.#awaitsUpgrade) timers.start(UPGRADE_CHECK_MS, this.#joinAfterUpgrade);
    else for (const [place, publisher] of this.#publishers) this.#feeds.join(place % DATABASES, publisher);
  };
}
