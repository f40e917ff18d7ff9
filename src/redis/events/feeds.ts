import { isAtomicDatabase } from '../../model/database-prefix.js';
import { AtomicFeed } from './atomic-feed.js';
import type { Feed, FeedListener, FeedOptions } from './feed.js';
import { WatchedFeed } from './watched-feed.js';

/** The feeds of a node. Each exists while it has a listener. */
export class Feeds {
  readonly #options: FeedOptions;
  readonly #feeds: Map<number, Feed> = new Map();

  constructor(options: FeedOptions) {
    this.#options = options;
  }

  join(database: number, listener: FeedListener): Feed {
    const Kind = isAtomicDatabase(database) ? AtomicFeed : WatchedFeed;
    const feed = this.#feeds.getOrInsertComputed(database, () => new Kind(database, this.#options));
    feed.listeners.add(listener);
    return feed;
  }

  leave(database: number, listener: FeedListener): void {
    const feed = this.#feeds.get(database);
    if (feed?.listeners.delete(listener) !== true || feed.listeners.size !== 0) return;
    this.#feeds.delete(database);
    feed.close();
  }
}
