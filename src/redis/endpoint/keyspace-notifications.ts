import {
  byteText,
  type ElementsTypeName,
  MemDbError,
  Namespace,
  TYPE_DESCRIPTORS,
  textBytes,
  type WatchNews,
  WatchState,
} from '@memdb/protocol';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import type { Rights } from '../../model/rights.js';
import type { Timers } from '../../ports/timers.js';
import { databaseOfKey, prefixOfDatabase } from '../commands/core/database-prefix.js';
import { literalPrefix, matchesGlob } from '../commands/core/glob.js';
import { Pushes, type Reply, type Status } from '../commands/core/reply.js';
import type { NodeDatabase } from './node-database.js';

/** The parts of a connection that its subscriptions use. */
export interface Subscriber {
  readonly closed: boolean;
  readonly rights?: Rights | undefined;
  /** Sends messages. A client that is too far behind is disconnected instead. */
  push(messages: Pushes | Status): void;
  /** Resolves once the client has read enough of its output, or is gone. */
  drained(): Promise<void>;
  /** Closes the connection. */
  end(reason: string): void;
}

/** A channel or pattern that hears of changed keys. */
export interface KeyspaceSubscription {
  readonly name: string;
  readonly isPattern: boolean;
  readonly watch: WatchState;
}

const KEYSPACE = '__keyspace@';
const KEYEVENT = '__keyevent@';
const RETRY_MS = 200;
/** The change feed says what a key holds, not which command wrote it. So one event stands for all writes of a type. */
const writeEventOf = (type: ElementsTypeName | undefined): string =>
  type === undefined ? 'set' : TYPE_DESCRIPTORS[type].event;

/** Whether a channel, or every channel that a pattern matches, is one of keyspace notifications. */
export function isKeyspaceName(name: string): boolean {
  return /^__key(?:space|event)@/.test(name);
}

/** The subscription to the change feed that a channel or pattern needs; undefined if it hears of no key. */
export function keyspaceSubscriptionOf(name: string, isPattern: boolean): KeyspaceSubscription | undefined {
  const prefix = watchedPrefix(name, isPattern);
  return prefix && { name, isPattern, watch: new WatchState(Namespace.key, prefix, 'now', true) };
}

function watchedPrefix(name: string, isPattern: boolean): Uint8Array | undefined {
  const literal = isPattern ? literalPrefix(name) : name;
  // Notifications are always on, and a pattern such as `*` expects only what clients publish.
  if (!literal.startsWith('__key')) return undefined;
  const [, kind, database, key] = /^__(keyspace|keyevent)@(\d{1,3})__:(.*)$/s.exec(literal) ?? [];
  if (kind !== undefined && isAtomicDatabase(Number(database))) return undefined;
  if (kind !== undefined)
    return textBytes(byteText(prefixOfDatabase(BigInt(database))) + (kind === 'keyspace' ? key : ''));
  const isOpen = isPattern && literal.length < name.length;
  const mayMatch = [KEYSPACE, KEYEVENT].some((start) => start.startsWith(literal) || literal.startsWith(start));
  return isOpen && mayMatch ? textBytes('') : undefined;
}

export interface NotificationRoute {
  readonly database: NodeDatabase;
  readonly subscriber: Subscriber;
  readonly timers: Timers;
}

/** Follows the cluster's change feed while `isActive`, and polls for more only when the client has read the last. */
export async function forwardNotifications(
  subscription: KeyspaceSubscription,
  { database, subscriber, timers }: NotificationRoute,
  isActive: () => boolean,
): Promise<void> {
  const { watch } = subscription;
  while (isActive()) {
    try {
      const reply = await database.watch(watch.request());
      if (!isActive()) return;
      // A closed connection is how Redis clients learn that messages were lost. They then subscribe again.
      if (reply.isGap) subscriber.end('keyspace notifications may have been missed');
      else subscriber.push(new Pushes(watch.take(reply).flatMap((news) => keyspaceMessagesFor(subscription, news))));
      await subscriber.drained();
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      if (!error.retryable) subscriber.end(error.message);
      await new Promise<void>((resolve) => timers.start(RETRY_MS, resolve));
    }
  }
}

function keyspaceMessagesFor({ name, isPattern }: KeyspaceSubscription, news: WatchNews): Reply[][] {
  if (!('key' in news)) return [];
  const { database, key } = databaseOfKey(news.key);
  if (isAtomicDatabase(database) || news.collection === 'database') return [];
  const removal = news.expiresAtMs === 0 ? 'del' : 'expired';
  const event = news.kind === 'put' ? writeEventOf(news.collection) : removal;
  const notifications = [
    [`${KEYSPACE}${database}__:${byteText(key)}`, event],
    [`${KEYEVENT}${database}__:${event}`, key],
  ] as const;
  return notifications.flatMap(([channel, message]) => {
    if (isPattern) return matchesGlob(name, channel) ? [['pmessage', name, channel, message]] : [];
    return name === channel ? [['message', channel, message]] : [];
  });
}
