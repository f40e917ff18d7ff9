import { byteText, MemDbError, Namespace, textBytes, type WatchNews, WatchState } from '@memdb/protocol';
import type { Timers } from '../../ports/timers.js';
import { type Arguments, printableArgument } from '../commands/arguments.js';
import { databaseOfKey, prefixOfDatabase } from '../commands/database-prefix.js';
import { checkedPattern, literalPrefix, matchesGlob } from '../commands/glob.js';
import { Pushes, RedisError, type Reply } from '../commands/reply.js';
import { errorText } from './error-text.js';
import type { NodeDatabase } from './node-database.js';

/** The parts of a connection that its subscriptions use. */
export interface Subscriber {
  readonly closed: boolean;
  /** Sends messages. Resolves once the client has read enough of its output, or is gone. */
  push(messages: Pushes): Promise<void>;
  /** Closes the connection. */
  end(reason: string): void;
}

/** A channel, or a pattern of channels. */
interface Subscription {
  readonly name: Uint8Array;
  readonly isPattern: boolean;
  readonly watch: WatchState;
}

const KEYSPACE = '__keyspace@';
const KEYEVENT = '__keyevent@';
/** Maximum number of subscriptions per connection, since each one polls the cluster's change feed separately. */
const SUBSCRIPTIONS_MAX = 1024;
const RETRY_MS = 200;

/**
 * The keyspace notifications that one connection has subscribed to. Each subscription follows the cluster's change
 * feed, and polls for more changes only when the client has read the previous ones.
 */
export class Subscriptions {
  readonly #database: NodeDatabase;
  readonly #subscriber: Subscriber;
  readonly #timers: Timers;
  /** The subscriptions to single channels, keyed by channel name. */
  readonly #channels: Map<string, Subscription> = new Map();
  readonly #patterns: Map<string, Subscription> = new Map();

  constructor(database: NodeDatabase, subscriber: Subscriber, timers: Timers) {
    this.#database = database;
    this.#subscriber = subscriber;
    this.#timers = timers;
  }

  get channels(): number {
    return this.#channels.size;
  }

  get patterns(): number {
    return this.#patterns.size;
  }

  get count(): number {
    return this.#channels.size + this.#patterns.size;
  }

  /**
   * Implements SUBSCRIBE and PSUBSCRIBE. Replies only once the subscriptions are active, so that the client is notified
   * of every later write. Throws RedisError.
   */
  async subscribe(names: Arguments, isPattern: boolean): Promise<Reply> {
    if (this.count + names.length > SUBSCRIPTIONS_MAX) {
      throw new RedisError(
        `ERR a connection has at most ${SUBSCRIPTIONS_MAX} subscriptions; a pattern covers many keys`,
      );
    }
    const wanted = names.map((name) => {
      return { name, isPattern, watch: new WatchState(Namespace.key, watchedPrefix(name, isPattern), 'now') };
    });
    try {
      await Promise.all(wanted.map(async ({ watch }) => watch.take(await this.#database.watch(watch.request()))));
    } catch (error) {
      throw error instanceof MemDbError ? new RedisError(errorText(error, false)) : error;
    }
    const known = this.#subscriptionsOf(isPattern);
    const confirmations = wanted.map((subscription): Reply[] => {
      const text = byteText(subscription.name);
      if (!known.has(text)) {
        known.set(text, subscription);
        void this.#forwardNotifications(subscription);
      }
      return [isPattern ? 'psubscribe' : 'subscribe', subscription.name, this.count];
    });
    return new Pushes(confirmations);
  }

  /** Implements UNSUBSCRIBE, or PUNSUBSCRIBE if `isPattern`. Without names, it ends all subscriptions of that kind. */
  unsubscribe(names: Arguments, isPattern: boolean): Reply {
    const known = this.#subscriptionsOf(isPattern);
    const kind = isPattern ? 'punsubscribe' : 'unsubscribe';
    const ended = names.length === 0 ? [...known.values()].map(({ name }) => name) : names;
    if (ended.length === 0) return new Pushes([[kind, null, this.count]]);
    return new Pushes(
      ended.map((name) => {
        known.delete(byteText(name));
        return [kind, name, this.count];
      }),
    );
  }

  clear(): void {
    this.#channels.clear();
    this.#patterns.clear();
  }

  #subscriptionsOf(isPattern: boolean): Map<string, Subscription> {
    return isPattern ? this.#patterns : this.#channels;
  }

  async #forwardNotifications(subscription: Subscription): Promise<void> {
    const { name, isPattern, watch } = subscription;
    const isActive = (): boolean =>
      !this.#subscriber.closed && this.#subscriptionsOf(isPattern).get(byteText(name)) === subscription;
    while (isActive()) {
      try {
        const reply = await this.#database.watch(watch.request());
        if (!isActive()) return;
        // A closed connection is how Redis clients learn that messages were lost. They then subscribe again.
        if (reply.isGap) this.#subscriber.end('keyspace notifications may have been missed');
        else
          await this.#subscriber.push(
            new Pushes(watch.take(reply).flatMap((news) => keyspaceMessagesFor(subscription, news))),
          );
      } catch (error) {
        if (!(error instanceof MemDbError)) throw error;
        if (!error.retryable) this.#subscriber.end(error.message);
        await new Promise<void>((resolve) => this.#timers.start(RETRY_MS, resolve));
      }
    }
  }
}

/** The key prefix to watch for a channel or pattern. Throws RedisError unless it is about keyspace notifications. */
function watchedPrefix(name: Uint8Array, isPattern: boolean): Uint8Array {
  const literal = byteText(isPattern ? literalPrefix(checkedPattern(name)) : name);
  const [, kind, database, key] = /^__(keyspace|keyevent)@(\d{1,2})__:(.*)$/s.exec(literal) ?? [];
  if (kind !== undefined)
    return textBytes(byteText(prefixOfDatabase(BigInt(database))) + (kind === 'keyspace' ? key : ''));
  const isOpen = isPattern && literal.length < name.length;
  if (isOpen && [KEYSPACE, KEYEVENT].some((start) => start.startsWith(literal) || literal.startsWith(start)))
    return textBytes('');
  throw new RedisError(
    `ERR MemDB has no PUBLISH, so nothing comes on '${printableArgument(name)}'; its channels are ${KEYSPACE}0__:KEY and ${KEYEVENT}0__:EVENT`,
  );
}

function keyspaceMessagesFor({ name, isPattern }: Subscription, news: WatchNews): Reply[][] {
  if (!('key' in news)) return [];
  const event = news.kind === 'put' ? 'set' : news.expiresAtMs === 0 ? 'del' : 'expired';
  const { database, key } = databaseOfKey(news.key);
  const notifications = [
    [textBytes(`${KEYSPACE}${database}__:${byteText(key)}`), event],
    [textBytes(`${KEYEVENT}${database}__:${event}`), key],
  ] as const;
  return notifications.flatMap(([channel, message]) => {
    if (isPattern) return matchesGlob(name, channel) ? [['pmessage', name, channel, message]] : [];
    return byteText(name) === byteText(channel) ? [['message', channel, message]] : [];
  });
}
