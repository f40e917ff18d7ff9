import { byteText, MemDbError, Namespace, type WatchNews, type WatchReply, WatchState } from '@memdb/protocol';
import { Deadlines } from '../../collections/deadlines.js';
import type { Listener } from '../../messages/broker.js';
import { databaseKeyPrefix } from '../../model/database-prefix.js';
import { UNNAMED } from '../../model/key-events.js';
import { isHiddenKey } from '../../model/libraries-key.js';
import { eventsTopic } from '../../model/notices.js';
import { Holding } from '../../server/admission/client-memory.js';
import { LocalClient, type ResultReceiver } from '../../server/local-client.js';
import { databaseOfKey } from '../commands/core/database-prefix.js';
import type { Feed, FeedListener, FeedOptions, Gap } from './feed.js';

const RETRY_MS = 200;
const EXPIRY_CHECK_MS = 20;
const EXPIRY_BYTES_MAX: number = 64 * 1024 * 1024;
const EXPIRY_OVERHEAD_BYTES = 96;

/** The changed keys of one of the databases 0 to 15, from the cluster's change feed. It knows no events' names. */
export class WatchedFeed implements Feed, Listener {
  readonly listeners: Set<FeedListener> = new Set();
  isReady = false;
  readonly #database: number;
  readonly #options: FeedOptions;
  readonly #session = { closed: false, saturation: undefined };
  readonly #client: LocalClient;
  readonly #awaiting: ResultReceiver<void>[] = [];
  /** The earliest time in `#deadlines` for each key. */
  readonly #expiries: Map<string, number> = new Map();
  #deadlines: Deadlines = new Deadlines();
  #expiryBytes = 0;
  readonly #holding: Holding = new Holding(() => this.#forgetExpiries());
  #checksExpiries = false;

  constructor(database: number, options: FeedOptions) {
    const { operations, lamport, broker, timers } = options;
    this.#database = database;
    this.#options = options;
    this.#client = new LocalClient(operations, this.#session, () => lamport.current);
    // Nothing is sent there. But a watch only waits while its node is cut off, and the broker says when that begins.
    broker.listen(eventsTopic(database), this);
    broker.whenKnown(() => timers.start(0, () => this.#poll(undefined, false)));
  }

  whenReady(): Promise<void> {
    if (this.isReady) return Promise.resolve();
    return new Promise((resolve, reject) => this.#awaiting.push({ resolve, reject }));
  }

  close(): void {
    this.#session.closed = true;
    this.#options.broker.unlisten(eventsTopic(this.#database), this);
    for (const { resolve } of this.#awaiting.splice(0)) resolve();
  }

  onMessage(): void {}

  onGap(): void {
    this.#report('link');
  }

  #report(gap: Gap): void {
    for (const listener of this.listeners) listener.onGap(gap);
  }

  #reportKeys(keys: readonly string[]): void {
    const events = keys.map((key) => ({ event: UNNAMED, key, origin: '' }));
    if (events.length !== 0) for (const listener of this.listeners) listener.onEvents(events, this.#database);
  }

  #poll(running: WatchState | undefined, followsGap: boolean): void {
    if (this.#session.closed) return;
    const { timers, turn } = this.#options;
    const watch = running ?? new WatchState(Namespace.key, databaseKeyPrefix(this.#database), 'now', true);
    const reject = (error: MemDbError): void => {
      if (this.isReady) this.#report('unreachable');
      this.isReady = false;
      for (const { reject } of this.#awaiting.splice(0)) reject(error);
      timers.start(RETRY_MS, () => this.#poll(undefined, true));
    };
    const resolve = (reply: WatchReply): void => {
      if (reply.isGap) {
        reject(new MemDbError('unavailable', 'the change feed has a gap'));
        return;
      }
      if (followsGap) this.#report('missed');
      this.isReady = true;
      for (const { resolve } of this.#awaiting.splice(0)) resolve();
      this.#reportKeys(watch.take(reply).flatMap((news) => this.#keysOf(news)));
      timers.endOfTurn(() => this.#poll(watch, false));
    };
    turn.wake();
    this.#client.watch(watch.request(), { resolve, reject });
  }

  #keysOf(news: WatchNews): string[] {
    if (!('key' in news) || isHiddenKey(news.key)) return [];
    const { database, key } = databaseOfKey(news.key);
    return database === this.#database ? [byteText(key)] : [];
  }

  /** Reports a key at that time. A plain value expires without a record, so the change feed does not. */
  reportAt(atMs: number, key: string): void {
    if ((this.#expiries.get(key) ?? Number.POSITIVE_INFINITY) <= atMs) return;
    this.#expiries.set(key, atMs);
    this.#deadlines.add(atMs, key);
    this.#expiryBytes += key.length + EXPIRY_OVERHEAD_BYTES;
    if (!this.#checksExpiries) this.#checkExpiries();
  }

  #forgetExpiries(): void {
    [this.#deadlines, this.#expiryBytes] = [new Deadlines(), 0];
    this.#expiries.clear();
    this.#report('missed');
  }

  readonly #checkExpiries = (): void => {
    const { timers, turn } = this.#options;
    const due: string[] = [];
    while (this.#deadlines.firstMs <= turn.wallMs) {
      const key = this.#deadlines.takeFirst();
      this.#expiryBytes -= key.length + EXPIRY_OVERHEAD_BYTES;
      if (this.#expiries.delete(key)) due.push(key);
    }
    this.#reportKeys(due);
    if (this.#expiryBytes > EXPIRY_BYTES_MAX) this.#forgetExpiries();
    this.#checksExpiries = this.#expiryBytes !== 0 && !this.#session.closed;
    this.#options.memory.resize(this.#holding, this.#checksExpiries ? this.#expiryBytes : 0);
    if (this.#checksExpiries) timers.start(EXPIRY_CHECK_MS, this.#checkExpiries);
  };
}
