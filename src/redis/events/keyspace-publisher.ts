/** What a channel or pattern of keyspace notifications hears, and the messages for an event, whichever feed it comes from. */

import { byteText, isAtomicDatabase, textBytes } from '@memdb/protocol';
import { RESTORE_MARKER } from '../../model/database-prefix.js';
import type { DatabaseRange } from '../../model/database-range.js';
import type { KeyEvent } from '../../model/key-events.js';
import { FLUSH, UNNAMED } from '../../model/key-events.js';
import type { Rights } from '../../model/rights.js';
import type { FailingSession } from '../../requests/replies.js';
import { prefixOfDatabase } from '../commands/core/database-prefix.js';
import { literalPrefix, matchesGlob } from '../commands/core/glob.js';
import { Pushes, type Status } from '../commands/core/reply.js';
import type { Gap } from './feed.js';

/** The parts of a connection that its subscriptions use. */
export interface Subscriber extends FailingSession {
  readonly closed: boolean;
  readonly rights?: Rights | undefined;
  /** Channels name these databases by the subscriber's numbers. */
  readonly range: DatabaseRange;
  /** Sends messages. A client that is too far behind is disconnected instead. */
  push(messages: Pushes | Status): void;
  /** Resolves once the client has read enough of its output, or is gone. */
  drained(): Promise<void>;
  /** Closes the connection. */
  end(reason: string): void;
}

export interface KeyspaceSubscription {
  readonly name: string;
  readonly isPattern: boolean;
  readonly subscriber: Subscriber;
  readonly range: DatabaseRange;
  /** What the stored keys begin with that it may hear of in the databases 0 to 15; undefined if it hears of none. */
  readonly prefix: Uint8Array | undefined;
  /** The atomic databases that it may hear of. */
  readonly databases: readonly number[];
  /** Whether it is sent messages: from its confirmation to its end. */
  isActive: boolean;
}

const [KEYSPACE, KEYEVENT] = ['__keyspace@', '__keyevent@'];

/** Whether a channel, or every channel that a pattern matches, is one of keyspace notifications. */
export function isKeyspaceName(name: string): boolean {
  return name.startsWith(KEYSPACE) || name.startsWith(KEYEVENT);
}

/** Undefined if the channel or pattern hears of no key. Throws RedisError for a database that does not exist. */
export function keyspaceSubscriptionOf(
  name: string,
  isPattern: boolean,
  subscriber: Subscriber,
): KeyspaceSubscription | undefined {
  const literal = isPattern ? literalPrefix(name) : name;
  // Notifications are always on, and a pattern such as `*` expects only what clients publish.
  if (!literal.startsWith('__key')) return undefined;
  const isOpen = literal.length < name.length;
  const mayMatch = (rest: string): boolean =>
    [KEYSPACE + rest, KEYEVENT + rest].some(
      (start) => literal.startsWith(start) || (isOpen && start.startsWith(literal)),
    );
  const named = /^__key[^@]*@(\d+)__:/.exec(name)?.[1];
  const { range } = subscriber;
  const databases = range.databases.filter(isAtomicDatabase).filter((one) => {
    const number = `${range.numberOf(one)}`;
    return (named ?? number) === number && mayMatch(`${number}__:`);
  });
  const [, kind, database, key] = /^__(keyspace|keyevent)@(\d{1,3})__:(.*)$/s.exec(literal) ?? [];
  let prefix = range.isAll && kind === undefined && isOpen && mayMatch('') ? textBytes('') : undefined;
  if (range.isAll && kind !== undefined && !isAtomicDatabase(Number(database)))
    prefix = textBytes(byteText(prefixOfDatabase(BigInt(database))) + (kind === 'keyspace' ? key : ''));
  return prefix === undefined && databases.length === 0
    ? undefined
    : { name, isPattern, subscriber, range, prefix, databases, isActive: false };
}

/** Sends the events of one feed to its subscriptions, which all number the databases alike. */
export class KeyspacePublisher {
  readonly #channels: Map<string, Set<KeyspaceSubscription>> = new Map();
  readonly #patterns: Map<string, Set<KeyspaceSubscription>> = new Map();
  readonly #range: DatabaseRange;

  constructor(range: DatabaseRange) {
    this.#range = range;
  }

  get #all(): KeyspaceSubscription[] {
    return [...this.#channels.values(), ...this.#patterns.values()].flatMap((alike) => [...alike]);
  }

  get isEmpty(): boolean {
    return this.#channels.size + this.#patterns.size === 0;
  }

  get isOfAll(): boolean {
    return this.#channels.size === 0 && this.#all.every(({ databases }) => databases.length > 1);
  }

  add(subscription: KeyspaceSubscription): void {
    const byName = subscription.isPattern ? this.#patterns : this.#channels;
    byName.set(subscription.name, (byName.get(subscription.name) ?? new Set<KeyspaceSubscription>()).add(subscription));
  }

  remove(subscription: KeyspaceSubscription): void {
    const byName = subscription.isPattern ? this.#patterns : this.#channels;
    byName.get(subscription.name)?.delete(subscription);
    if (byName.get(subscription.name)?.size === 0) byName.delete(subscription.name);
  }

  onEvents(events: readonly KeyEvent[], database: number): void {
    for (const { event, key } of events)
      if (event !== UNNAMED && event !== FLUSH && key !== RESTORE_MARKER) this.publish(database, key, event);
  }

  publish(database: number, key: string, event: string): void {
    const number = this.#range.numberOf(database);
    this.#send(`${KEYSPACE}${number}__:${key}`, event, database, key);
    this.#send(`${KEYEVENT}${number}__:${event}`, key, database, key);
  }

  #send(channel: string, message: string, database: number, key: string): void {
    const send = ({ name, isPattern, isActive, subscriber }: KeyspaceSubscription): void => {
      if (!isActive || subscriber.rights?.allowsKeyIn('read', database, textBytes(key)) === false) return;
      subscriber.push(new Pushes([isPattern ? ['pmessage', name, channel, message] : ['message', channel, message]]));
    };
    this.#channels.get(channel)?.forEach(send);
    for (const [pattern, alike] of this.#patterns) if (matchesGlob(pattern, channel)) alike.forEach(send);
  }

  /** A closed connection is how Redis clients learn that messages were lost. They then subscribe again. */
  onGap(gap: Gap): void {
    for (const { isActive, databases, subscriber } of this.#all)
      if (isActive && (gap === 'missed' || (gap === 'unreachable' && databases.length === 1)))
        subscriber.end('keyspace notifications may have been missed');
  }
}
