import { textBytes } from '@memdb/protocol';
import { FORMAT_WHOLE_REDIS } from '../../model/cluster-format.js';
import { DATABASES, PARTITIONED_DATABASES, RESTORE_MARKER } from '../../model/database-prefix.js';
import { FLUSH, type KeyEvent, UNNAMED } from '../../model/key-events.js';
import type { Rights } from '../../model/rights.js';
import { literalPrefix, matchesGlob } from '../commands/core/glob.js';
import { Pushes } from '../commands/core/reply.js';
import type { FeedListener, FeedOptions, Gap } from './feed.js';
import type { Feeds } from './feeds.js';

/** A channel or pattern that hears the events of atomic databases. */
export interface AtomicSubscription {
  readonly name: string;
  readonly isPattern: boolean;
  readonly databases: readonly number[];
  readonly subscriber: {
    readonly rights?: Rights | undefined;
    push(messages: Pushes): void;
    end(reason: string): void;
  };
  /** Until then it is sent nothing. */
  isConfirmed: boolean;
}

const UPGRADE_CHECK_MS = 200;
const ATOMIC_DATABASES = Array.from(
  { length: DATABASES - PARTITIONED_DATABASES },
  (_, at) => PARTITIONED_DATABASES + at,
);

/** The atomic databases whose notifications a channel or pattern may hear. */
export function atomicDatabasesOf(name: string, isPattern: boolean): readonly number[] {
  const literal = isPattern ? literalPrefix(name) : name;
  // Notifications are always on, and a pattern such as `*` expects only what clients publish.
  if (!literal.startsWith('__key')) return [];
  const named = /^__key[^@]*@(\d+)__:/.exec(name)?.[1];
  const mayMatch = (start: string): boolean =>
    literal.startsWith(start) || (literal.length < name.length && start.startsWith(literal));
  return ATOMIC_DATABASES.filter((database) => named === undefined || named === `${database}`).filter(
    (database) => mayMatch(`__keyspace@${database}__:`) || mayMatch(`__keyevent@${database}__:`),
  );
}

/** The subscriptions of a node to one database, by their names. */
class Subscribers implements FeedListener {
  readonly channels: Map<string, Set<AtomicSubscription>> = new Map();
  readonly patterns: Map<string, Set<AtomicSubscription>> = new Map();

  get #all(): AtomicSubscription[] {
    return [...this.channels.values(), ...this.patterns.values()].flatMap((alike) => [...alike]);
  }

  get isOfAll(): boolean {
    return this.channels.size === 0 && this.#all.every(({ databases }) => databases.length > 1);
  }

  onEvents(events: readonly KeyEvent[], database: number): void {
    for (const { event, key } of events) {
      if (event === UNNAMED || event === FLUSH || key === RESTORE_MARKER) continue;
      this.#publish(`__keyspace@${database}__:${key}`, event, database, key);
      this.#publish(`__keyevent@${database}__:${event}`, key, database, key);
    }
  }

  #publish(channel: string, message: string, database: number, key: string): void {
    const send = ({ name, isPattern, isConfirmed, subscriber }: AtomicSubscription): void => {
      if (!isConfirmed || subscriber.rights?.allowsKeyIn('read', database, textBytes(key)) === false) return;
      subscriber.push(new Pushes([isPattern ? ['pmessage', name, channel, message] : ['message', channel, message]]));
    };
    this.channels.get(channel)?.forEach(send);
    for (const [pattern, alike] of this.patterns) if (matchesGlob(pattern, channel)) alike.forEach(send);
  }

  /** A closed connection is how Redis clients learn that messages were lost. They then subscribe again. */
  onGap(gap: Gap): void {
    for (const { isConfirmed, databases, subscriber } of this.#all)
      if (isConfirmed && (gap === 'missed' || (gap === 'unreachable' && databases.length === 1)))
        subscriber.end('keyspace notifications may have been missed');
  }
}

/** Sends the keyspace notifications of atomic databases to the subscribers of one node. */
export class AtomicNotifications {
  readonly #feeds: Feeds;
  readonly #options: FeedOptions;
  readonly #subscribers: Map<number, Subscribers> = new Map();
  #awaitsUpgrade = false;

  constructor(feeds: Feeds, options: FeedOptions) {
    this.#feeds = feeds;
    this.#options = options;
  }

  /** Resolves once all later events reach it. Rejects with a `MemDbError` if its only database cannot be read. */
  async add(subscription: AtomicSubscription): Promise<void> {
    const { name, isPattern, databases } = subscription;
    const hasEvents = this.#options.operations.format >= FORMAT_WHOLE_REDIS;
    const ready = databases.map((database) => {
      const subscribers = this.#subscribers.get(database) ?? new Subscribers();
      const byName = isPattern ? subscribers.patterns : subscribers.channels;
      this.#subscribers.set(database, subscribers);
      byName.set(name, (byName.get(name) ?? new Set<AtomicSubscription>()).add(subscription));
      return hasEvents ? this.#feeds.join(database, subscribers).whenReady() : undefined;
    });
    if (!hasEvents && !this.#awaitsUpgrade) this.#joinAfterUpgrade();
    await (ready.length === 1 ? ready[0] : Promise.allSettled(ready));
  }

  remove(subscription: AtomicSubscription): void {
    const { name, isPattern, databases } = subscription;
    for (const database of databases) {
      const subscribers = this.#subscribers.get(database);
      if (subscribers === undefined) continue;
      const byName = isPattern ? subscribers.patterns : subscribers.channels;
      byName.get(name)?.delete(subscription);
      if (byName.get(name)?.size === 0) byName.delete(name);
      if (subscribers.channels.size + subscribers.patterns.size !== 0) continue;
      this.#subscribers.delete(database);
      this.#feeds.leave(database, subscribers);
    }
  }

  readonly #joinAfterUpgrade = (): void => {
    const { operations, timers } = this.#options;
    this.#awaitsUpgrade = operations.format < FORMAT_WHOLE_REDIS && this.#subscribers.size !== 0;
    if (this.#awaitsUpgrade) timers.start(UPGRADE_CHECK_MS, this.#joinAfterUpgrade);
    else for (const [database, subscribers] of this.#subscribers) this.#feeds.join(database, subscribers);
  };
}
