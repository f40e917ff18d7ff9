import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { idOf } from '../key-address.js';
import { errorOf, isUnavailable, listOf, textOf } from '../replies.js';
import type { Selection } from '../selection.js';
import type { RedisAddress } from '../source/redis-address.js';
import { RedisConnection, SourceError } from '../source/redis-connection.js';
import type { Info, Shard } from '../source/redis-servers.js';
import { isReplica } from '../source/redis-servers.js';
import { announcesAll, NOTIFICATION_SETTING, NotificationAudit } from './notification-audit.js';
import type { LinkOptions } from './source-link.js';
import { SourceLink } from './source-link.js';

/** A source sends one kind of channel, or both, and may change that at any time. */
const [BY_KEY, BY_EVENT] = ['__keyspace@*__:*', '__keyevent@*__:*'];
const CHANNEL = /^__key(space|event)@(\d+)__:/;

/** What one unbroken subscription has heard. */
export class Subscription {
  /** The id of the source's history; empty if the source does not tell it. */
  readonly history: string;
  readonly audit: NotificationAudit = new NotificationAudit();
  /** The keys that have changed since they were read, the oldest first. Each has the time up to which it had all writes. */
  readonly changed: Map<string, number> = new Map();
  /** All notifications of the writes up to this time have arrived. */
  heardUntilMs = 0;
  /** Their number, for the selected keys. */
  writes = 0;

  constructor(history: string) {
    this.history = history;
  }

  onChanged(id: string, sinceMs: number = this.heardUntilMs): void {
    if (!this.changed.has(id)) this.changed.set(id, sinceMs);
  }
}

/** Stays subscribed to the keyspace notifications of one server, or of its successors. It writes nothing there. */
export class NotificationLink extends SourceLink {
  readonly #selection: Selection;
  /** Undefined while the link is down. */
  subscription: Subscription | undefined;
  #subscriber: RedisConnection | undefined;
  /** False once the source has refused, since it may log each refusal. */
  #showsSetting = true;

  constructor(shard: Shard, options: LinkOptions, selection: Selection) {
    super(shard, options);
    this.#selection = selection;
  }

  restart(): void {
    this.subscription = undefined;
    this.#subscriber?.close();
    this.poll();
  }

  protected async follow(address: RedisAddress): Promise<void> {
    const { options } = this;
    const control = await RedisConnection.open(address, options);
    this.control = control;
    // This fails while the source loads its files, or has lost its primary.
    await control.call('scan', 0, 'count', 1);
    const subscription = new Subscription(historyOf(await this.inspect(control)));
    const subscriber = await RedisConnection.open(address, options);
    this.#subscriber = subscriber;
    try {
      await this.#subscribe(subscriber, subscription);
      await this.#ask(control, subscriber, subscription);
      if (this.isClosed) return;
      if (this.history !== undefined)
        options.onNote(`notifications of ${this.name} may have been missed, so all keys are copied anew`);
      this.history = subscription.history;
      this.subscription = subscription;
      await this.keepPolling(() => this.#ask(control, subscriber, subscription));
    } finally {
      this.restart();
    }
  }

  async #subscribe(subscriber: RedisConnection, subscription: Subscription): Promise<void> {
    /** The last notification, if it came by key. A source that sends both kinds repeats it by event right away. */
    let byKey: string | undefined;
    subscriber.onMessage = (channel, payload) => {
      const [head = '', kind, database] = CHANNEL.exec(textOf(channel)) ?? [];
      if (head === '') return;
      const rest = channel.subarray(head.length);
      const [key, event] = kind === 'space' ? [rest, payload] : [payload, rest];
      const notification = `${database} ${textOf(event)} ${textOf(key)}`;
      const isRepeated = kind === 'event' && notification === byKey;
      byKey = kind === 'space' ? notification : undefined;
      // Reading an absent key would announce it again.
      if (textOf(event) === 'keymiss') return;
      if (!isRepeated) subscription.audit.onEvent(textOf(event));
      const place = this.#selection.addressOf(Number(database), key);
      if (typeof place !== 'object') return;
      if (!isRepeated) subscription.writes++;
      subscription.onChanged(idOf(place));
      this.options.wake();
    };
    const replies = await subscriber.pipeline([['psubscribe', BY_KEY], ['psubscribe', BY_EVENT], ['ping']]);
    const error = replies.map(errorOf).find(isUnavailable);
    if (error !== undefined) {
      const rule = `ACL SETUSER ${subscriber.address.username ?? 'default'} &* +psubscribe +ping`;
      throw this.#unfollowable(`refuses a subscription (${error}). Allow it with ${rule}`);
    }
    for (const reply of replies) subscriber.orThrow(reply);
  }

  async #ask(control: RedisConnection, subscriber: RedisConnection, subscription: Subscription): Promise<void> {
    const atMs = this.options.nowMs();
    const info = await this.inspect(control, 'server', 'commandstats', 'persistence');
    // A replica that loads a snapshot announces none of its keys.
    if (this.problem !== undefined || (isReplica(info) && historyOf(info) !== subscription.history))
      throw new SourceError(control.address, 'it has lost or changed its primary');
    const [, setting] = this.#showsSetting
      ? listOf(await control.attempt(['config', 'get', NOTIFICATION_SETTING]))
      : [];
    this.#showsSetting = setting !== undefined;
    // The answer comes after all earlier notifications.
    await subscriber.call('ping');
    subscription.audit.check(info, this.#showsSetting);
    if (this.#showsSetting ? !announcesAll(textOf(setting)) : subscription.audit.isSilent)
      throw this.#unfollowable(
        `does not announce its writes. Add the letters EA to its setting ${NOTIFICATION_SETTING}, at a managed service among its parameters`,
      );
    subscription.heardUntilMs = atMs;
    this.options.wake();
  }

  #unfollowable(problem: string): CliError {
    const message = `without PSYNC the import follows keyspace notifications, and the Redis at ${this.name} ${problem}. Or copy it without --follow, stop its writers, and copy what has changed with --mirror`;
    return new CliError('psync-refused', ExitCode.failed, message);
  }
}

function historyOf(info: Info): string {
  return info.get('master_replid') ?? '';
}
