import { RESTORE_MARKER } from '../../model/database-prefix.js';
import { FLUSH, type KeyEvent } from '../../model/key-events.js';
import { type ClientMemory, Holding } from '../../server/admission/client-memory.js';
import type { Fields } from '../commands/core/command-context.js';
import type { Feed, FeedListener } from './feed.js';
import type { Feeds } from './feeds.js';
import type { TrackingOptions } from './tracking-options.js';

/** A connection with CLIENT TRACKING ON. */
export interface Tracker {
  readonly options: TrackingOptions;
  /** The `KeyEvent.origin` of its writes. */
  readonly token: string;
  /** The memory of its keys in the table. */
  trackedBytes: number;
  /** Sends one message. */
  invalidate(keys: readonly string[], database: number): void;
  invalidateAll(): void;
}

/** A place in the events of a database. Whoever holds it keeps all later ones. */
export interface EventLink {
  readonly events: readonly KeyEvent[];
  next: EventLink | undefined;
}

const TRACKED_BYTES_MAX: number = 128 * 1024 * 1024;
const KEY_OVERHEAD_BYTES = 256;

const isFor = ({ options, token }: Tracker, { origin }: KeyEvent): boolean =>
  !options.skipsOwnWrites || origin !== token;

/** Which connections of a node may have cached which keys of one database. */
export class TrackedDatabase implements FeedListener {
  readonly feed: Feed;
  readonly keysOf: Map<Tracker, Set<string>> = new Map();
  readonly readersOf: Map<string, Set<Tracker>> = new Map();
  readonly broadcasts: Set<Tracker> = new Set();
  latest: EventLink = { events: [], next: undefined };
  readonly #number: number;
  readonly #table: TrackingTable;

  constructor(number: number, table: TrackingTable, feeds: Feeds) {
    this.#number = number;
    this.#table = table;
    this.feed = feeds.join(number, this);
  }

  /** Call before the keys are read. Or else `since` is the `latest` from before. */
  track(tracker: Tracker, keys: Iterable<string>, since?: EventLink): void {
    const own = this.keysOf.get(tracker);
    if (own === undefined || this.broadcasts.has(tracker)) return;
    for (const key of keys) {
      if (own.has(key)) continue;
      own.add(key);
      this.readersOf.set(key, (this.readersOf.get(key) ?? new Set<Tracker>()).add(tracker));
      this.#table.count(tracker, key.length + KEY_OVERHEAD_BYTES);
    }
    const read = since?.next && new Set(keys);
    for (let link = since?.next; link !== undefined; link = link.next)
      for (const event of link.events) if (read?.has(event.key)) this.#tellReader(tracker, event);
    this.#table.keepWithinLimit();
  }

  forget(tracker: Tracker, key: string): boolean {
    if (this.keysOf.get(tracker)?.delete(key) !== true) return false;
    const readers = this.readersOf.get(key) as Set<Tracker>;
    readers.delete(tracker);
    if (readers.size === 0) this.readersOf.delete(key);
    this.#table.count(tracker, -key.length - KEY_OVERHEAD_BYTES);
    return true;
  }

  forgetAll(tracker: Tracker): void {
    for (const key of this.keysOf.get(tracker) ?? []) this.forget(tracker, key);
  }

  onEvents(events: readonly KeyEvent[]): void {
    this.latest = this.latest.next = { events, next: undefined };
    for (const event of events) {
      if (event.event === FLUSH) this.onGap();
      else for (const tracker of this.readersOf.get(event.key) ?? []) this.#tellReader(tracker, event);
    }
    for (const tracker of this.broadcasts) this.tell(tracker, events);
  }

  /** Tells one connection of those events that concern it. */
  tell(tracker: Tracker, events: readonly KeyEvent[]): void {
    if (!this.broadcasts.has(tracker)) for (const event of events) this.#tellReader(tracker, event);
    for (const prefix of tracker.options.prefixes) {
      const keys = new Set<string>();
      for (const one of events)
        if (one.key.startsWith(prefix) && one.event !== FLUSH && isFor(tracker, one)) keys.add(one.key);
      keys.delete(RESTORE_MARKER);
      if (keys.size !== 0) tracker.invalidate([...keys], this.#number);
    }
  }

  /** A key stays tracked after a write of which the client is not told, since it may have read the key again already. */
  #tellReader(tracker: Tracker, event: KeyEvent): void {
    if (isFor(tracker, event) && this.forget(tracker, event.key)) tracker.invalidate([event.key], this.#number);
  }

  onGap(): void {
    for (const tracker of this.keysOf.keys()) tracker.invalidateAll();
  }
}

/** The tracking connections of a node, and their keys (docs/design/messages.md#tracking). */
export class TrackingTable {
  readonly trackers: Set<Tracker> = new Set();
  readonly #feeds: Feeds;
  readonly #databases: Map<number, TrackedDatabase> = new Map();
  readonly #memory: ClientMemory;
  readonly #holding: Holding = new Holding(() => this.#dropLargestCache());
  #bytes = 0;

  constructor(feeds: Feeds, memory: ClientMemory) {
    this.#memory = memory;
    this.#feeds = feeds;
  }

  /** The fields of INFO. */
  get facts(): Fields {
    const databases = [...this.#databases.values()];
    const total = (all: readonly { readonly size: number }[]): number => all.reduce((sum, { size }) => sum + size, 0);
    return {
      tracking_total_keys: total(databases.map(({ readersOf }) => readersOf)),
      tracking_total_items: total(databases.flatMap(({ keysOf }) => [...keysOf.values()])),
      tracking_total_prefixes: new Set([...this.trackers].flatMap(({ options }) => options.prefixes)).size,
    };
  }

  join(number: number, tracker: Tracker): TrackedDatabase {
    const database = this.#databases.get(number) ?? new TrackedDatabase(number, this, this.#feeds);
    this.#databases.set(number, database);
    database.keysOf.set(tracker, new Set());
    if (tracker.options.mode === 'bcast') database.broadcasts.add(tracker);
    return database;
  }

  leave(number: number, tracker: Tracker): void {
    const database = this.#databases.get(number) as TrackedDatabase;
    database.forgetAll(tracker);
    database.keysOf.delete(tracker);
    database.broadcasts.delete(tracker);
    if (database.keysOf.size !== 0) return;
    this.#databases.delete(number);
    this.#feeds.leave(number, database);
  }

  /** A flush deletes one key after the other. The connections of its own node get one message instead. */
  onFlush(database: number | undefined): void {
    if (database !== undefined) this.#databases.get(database)?.onGap();
    else for (const tracker of this.trackers) tracker.invalidateAll();
  }

  count(tracker: Tracker, bytes: number): void {
    tracker.trackedBytes += bytes;
    this.#bytes += bytes;
    this.#memory.resize(this.#holding, this.#bytes);
  }

  keepWithinLimit(): void {
    if (this.#bytes > TRACKED_BYTES_MAX) this.#dropLargestCache();
  }

  #dropLargestCache(): void {
    [...this.trackers].reduce((most, one) => (one.trackedBytes > most.trackedBytes ? one : most)).invalidateAll();
  }
}
