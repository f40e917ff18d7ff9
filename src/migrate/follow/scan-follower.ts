import { createHash } from 'node:crypto';
import { byteText, textBytes } from '@memdb/protocol';
import type { ConsumerGroup } from '../../rdb/values.js';
import { addressIn, idOf } from '../key-address.js';
import { firstOf } from '../key-map.js';
import { listLibraries } from '../libraries.js';
import { type RedisConnection, SourceError } from '../source/redis-connection.js';
import { RedisKeyReader } from '../source/redis-keys.js';
import { scanKeys, selectEach, unlistedLibrariesNote } from '../source/redis-source.js';
import { keyEntryOf } from '../target/whole-keys.js';
import type { FollowedKeys } from './followed-keys.js';
import { NOTIFICATION_SETTING } from './notification-audit.js';
import type { NotificationLink, Subscription } from './notification-link.js';
import type { ShardCopy } from './shard-copy.js';
import { SlotsMoved } from './source-link.js';

const KEYS_PER_READ = 1000;
/** The pause between two looks at consumer groups and libraries. */
const UNANNOUNCED_MS = 3000;

export const LIMITS_OF_NOTIFICATIONS: string = `copying by SCAN, and following keyspace notifications:
  - the source needs the letters EA in its setting ${NOTIFICATION_SETTING}; the import changes no setting
  - each key that changes is read whole, and the keys of a transaction arrive one by one
  - no notification shows FLUSHALL, FLUSHDB or SWAPDB; when INFO counts one, all keys are read again
  - none shows the progress of consumer groups, or function libraries; they are compared every few seconds and at the end`;

/** Keys that are read from the source, a batch at a time. Until the last is stored, MemDB has only the writes up to `sinceMs`. */
interface Pass {
  readonly batches: AsyncIterator<readonly string[], void>;
  readonly sinceMs: number;
}

/** Copies a server by `SCAN`, and reads each key again after a notification has named it. */
export class ScanFollower implements ShardCopy {
  readonly link: NotificationLink;
  readonly waitingBytes: number = 0;
  isCopied = false;
  syncedAtMs = 0;
  readonly #subscription: Subscription;
  readonly #redis: RedisConnection;
  readonly #keys: FollowedKeys;
  #pass: Pass | undefined;

  /** For each stream with consumer groups, the digest of those that were stored. */
  readonly #groups: Map<string, string> = new Map();
  #libraries: ReadonlyMap<string, string> = new Map();
  #lookedAtMs = 0;
  #hasBegunLastPass = false;

  constructor(link: NotificationLink, subscription: Subscription, redis: RedisConnection, keys: FollowedKeys) {
    this.link = link;
    this.#subscription = subscription;
    this.#redis = redis;
    this.#keys = keys;
    this.#pass = { batches: this.#newKeys(), sinceMs: 0 };
  }

  get history(): string {
    return this.#subscription.history;
  }

  get isCurrent(): boolean {
    return this.link.subscription === this.#subscription;
  }

  get stale(): ReadonlyMap<string, number> {
    return this.#subscription.changed;
  }

  get hindrance(): string | undefined {
    return this.#pass === undefined ? this.#keys.describeStale(this.stale) : 'keys are read again';
  }

  markStale(id: string, sinceMs: number = this.syncedAtMs): void {
    this.#subscription.onChanged(id, sinceMs);
  }

  copy(): Promise<boolean> {
    return this.#whileLinked(async () => {
      const batch = await this.#nextOfPass();
      this.#keys.counts.keys += await this.#read(batch);
      if (this.#pass !== undefined) return true;
      await this.#copyLibraries();
      await this.#keys.target.settle();
      this.isCopied = true;
      return true;
    });
  }

  advance(stopMs: number | undefined): Promise<boolean> {
    return this.#whileLinked(async () => {
      const subscription = this.#subscription;
      const { heardUntilMs, changed } = subscription;
      this.#planPass(stopMs);
      const isInPass = this.#pass !== undefined;
      const batch = isInPass ? await this.#nextOfPass() : firstOf(changed.keys(), KEYS_PER_READ);
      await this.#read(batch);
      await this.#keys.target.settle();
      this.#keys.counts.writes += subscription.writes;
      subscription.writes = 0;
      let syncedAtMs = Math.min(heardUntilMs, this.#pass?.sinceMs ?? heardUntilMs);
      if (stopMs !== undefined && !this.#hasBegunLastPass) syncedAtMs = Math.min(syncedAtMs, stopMs - 1);
      for (const sinceMs of changed.values()) {
        syncedAtMs = Math.min(syncedAtMs, sinceMs);
        if (syncedAtMs <= this.syncedAtMs) break;
      }
      this.syncedAtMs = syncedAtMs;
      return isInPass || batch.length > 0;
    });
  }

  /** Keys that were being read when the connection failed are forgotten, so the link begins anew. */
  async #whileLinked(work: () => Promise<boolean>): Promise<boolean> {
    try {
      return this.isCurrent && (await work());
    } catch (error) {
      if (error instanceof SourceError && /^(MOVED|ASK)/.test(error.reason)) throw new SlotsMoved();
      if (!(error instanceof SourceError) || /^(NOPERM|ERR)/.test(error.reason)) throw error;
      await this.#keys.target.abandonKeys();
      if (this.isCurrent) this.link.restart();
      return false;
    }
  }

  #planPass(stopMs: number | undefined): void {
    const { audit, heardUntilMs } = this.#subscription;
    const { onNote, nowMs } = this.#keys.options;
    const [reason, sinceMs] = [audit.takePassReason(), this.syncedAtMs];
    if (audit.doubt !== undefined)
      this.#keys.noteOnce(`${audit.doubt}. While that holds, Ctrl-C reads all keys once more`);
    if (reason !== undefined) {
      onNote(`${reason}, so all keys are read again`);
      this.#pass = { batches: this.#allKeys(), sinceMs };
    }
    if (this.#pass !== undefined || this.#hasBegunLastPass) return;
    this.#hasBegunLastPass = stopMs !== undefined && heardUntilMs >= stopMs;
    if (this.#hasBegunLastPass && audit.doubt !== undefined) this.#pass = { batches: this.#allKeys(), sinceMs };
    else if (this.#hasBegunLastPass || nowMs() > this.#lookedAtMs + UNANNOUNCED_MS)
      this.#pass = { batches: this.#unannounced(), sinceMs };
  }

  async #nextOfPass(): Promise<readonly string[]> {
    const next = await this.#pass?.batches.next();
    if (next?.done === false) return next.value;
    this.#pass = undefined;
    return [];
  }

  /** The keys of the source that this copy lacks. */
  async *#newKeys(): AsyncGenerator<readonly string[], void> {
    const { selection } = this.#keys.options;

    for await (const database of selectEach(this.#redis, selection)) {
      const target = String.fromCharCode(selection.requireTarget(database));
      for await (const names of scanKeys(this.#redis, selection))
        yield names.map((name) => target + byteText(name)).filter((id) => this.#keys.ownerOf(id) !== this);
    }
  }

  async *#allKeys(): AsyncGenerator<readonly string[], void> {
    const known = this.#keys.idsWhere((_, owner) => owner === this);
    while (known.length > 0) yield known.splice(-KEYS_PER_READ);
    yield* this.#newKeys();
    await this.#copyLibraries();
  }

  /** Copies the libraries that have changed, and yields the streams whose groups have. */
  async *#unannounced(): AsyncGenerator<readonly string[], void> {
    await this.#copyLibraries();
    for (const streams = [...this.#groups.keys()]; streams.length > 0;) {
      const differing: string[] = [];
      for await (const [reader, ids] of this.#byDatabase(streams.splice(-KEYS_PER_READ))) {
        const groups = await Promise.all(ids.map((id) => reader.groupsOf(textBytes(id.slice(1)))));
        differing.push(...ids.filter((id, at) => digestOf(groups[at]) !== this.#groups.get(id)));
      }
      yield differing;
    }
    this.#lookedAtMs = this.#keys.options.nowMs();
  }

  async #copyLibraries(): Promise<void> {
    const { libraries } = this.#keys;
    const found = await listLibraries(this.#redis.attempt);
    if (typeof found === 'string') {
      if (found.startsWith('NOPERM')) this.#keys.noteOnce(unlistedLibrariesNote(this.#redis.address));
      return;
    }
    await libraries.remove((origin, name) => origin === this && !found.has(name));
    for (const [name, code] of found) if (this.#libraries.get(name) !== code) await libraries.load(code, this);
    this.#libraries = found;
  }

  async *#byDatabase(ids: readonly string[]): AsyncGenerator<readonly [RedisKeyReader, readonly string[]], void> {
    const { selection, nowMs } = this.#keys.options;
    for (const target of new Set(ids.map((id) => id.charCodeAt(0)))) {
      this.#redis.orThrow(await this.#redis.select(selection.sourceOf(target)));
      const reader = new RedisKeyReader(this.#redis, {
        nowMs,
        addressOf: (key) => addressIn(target, key),
        isAbsolute: true,
      });
      yield [reader, ids.filter((id) => id.charCodeAt(0) === target)];
    }
  }

  /** Begins to store keys as the source has them now, and removes those that it lacks. Returns how many it has. */
  async #read(batch: readonly string[]): Promise<number> {
    const keys = this.#keys;
    const absent = new Set(batch);
    const { size } = absent;
    // A write during the read names its key again.
    for (const id of batch) this.#subscription.changed.delete(id);
    for (const id of batch) this.#groups.delete(id);
    for await (const [reader, ids] of this.#byDatabase([...absent])) {
      for await (const line of reader.read(ids.map((id) => textBytes(id.slice(1))))) {
        if ('reason' in line && line.hasChanged && line.address !== undefined) {
          await keys.target.abandonCollection();
          absent.delete(idOf(line.address));
          this.markStale(idOf(line.address));
          continue;
        }
        await keys.store(line, this);
        const entry = keyEntryOf(line);
        if (entry !== undefined) absent.delete(idOf(entry));
        if (entry?.kind === 'collection' && entry.groups?.length) this.#groups.set(idOf(entry), digestOf(entry.groups));
      }
    }
    await keys.remove([...absent].filter((id) => keys.isKnown(id)));
    return size - absent.size;
  }
}

function digestOf(groups: readonly ConsumerGroup[]): string {
  return createHash('sha1')
    .update(JSON.stringify(groups, (name, value) => (name === 'deliveredAtMs' ? 0 : value)))
    .digest('base64');
}
