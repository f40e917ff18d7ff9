import {
  byteText,
  isAtomicDatabase,
  MemDbError,
  TYPE_DESCRIPTORS,
  type WatchNews,
  type WatchState,
} from '@memdb/protocol';
import type { Timers } from '../../ports/timers.js';
import { databaseOfKey } from '../commands/core/database-prefix.js';
import type { KeyspaceSubscription } from '../events/keyspace-publisher.js';
import { KeyspacePublisher } from '../events/keyspace-publisher.js';
import type { NodeDatabase } from './node-database.js';

const RETRY_MS = 200;

export interface NotificationRoute {
  readonly database: NodeDatabase;
  readonly timers: Timers;
}

/**
 * Publishes the changes in the databases 0 to 15 while a subscription is active. Each has a watch of its own, which reads only its
 * prefix, and polls for more only when the client has read the last.
 */
export async function forwardNotifications(
  subscription: KeyspaceSubscription,
  watch: WatchState,
  { database, timers }: NotificationRoute,
): Promise<void> {
  const { subscriber } = subscription;
  const publisher = new KeyspacePublisher(subscription.range);
  publisher.add(subscription);
  while (subscription.isActive && !subscriber.closed) {
    try {
      const reply = await database.watch(watch.request());
      if (reply.isGap) publisher.onGap('missed');
      else for (const news of watch.take(reply)) publishNews(publisher, news);
      await subscriber.drained();
    } catch (error) {
      if (!(error instanceof MemDbError)) return subscriber.fail(error);
      if (!error.retryable) subscriber.end(error.message);
      await new Promise<void>((resolve) => timers.start(RETRY_MS, resolve));
    }
  }
}

/** The change feed says what a key holds, not which command wrote it. So one event stands for all writes of a type. */
function publishNews(publisher: KeyspacePublisher, news: WatchNews): void {
  if (!('key' in news)) return;
  const { database, key } = databaseOfKey(news.key);
  if (isAtomicDatabase(database) || news.collection === 'database' || news.collection === 'space') return;
  const write = news.collection === undefined ? 'set' : TYPE_DESCRIPTORS[news.collection].event;
  const removal = news.expiresAtMs === 0 ? 'del' : 'expired';
  publisher.publish(database, byteText(key), news.kind === 'put' ? write : removal);
}
