import type { MemDbError } from '@memdb/client';
import { textBytes } from '@memdb/protocol';
import { CliError, messageOf } from '../../terminal/cli-error.js';
import { addressOfId, idOf } from '../key-address.js';
import type { RedisAddress } from '../source/redis-address.js';
import { pause, RedisConnection, type RedisPorts, SourceError } from '../source/redis-connection.js';
import { infoOf, ownsKeys, type Shard, shardsOf } from '../source/redis-servers.js';
import { withRetries } from '../target/attempt.js';
import { peekKeys } from '../target/peek-key.js';
import { scanSelection } from '../target/scan-database.js';
import { isPassing, settledRelay, untilAnswered } from '../target/settled-relay.js';
import { FollowedKeys, type FollowedKeysOptions } from './followed-keys.js';
import { requireKeptKeys } from './lost-source.js';
import { NotificationLink } from './notification-link.js';
import { EFFECTS_ON_SOURCE, PsyncRefused, ReplicaLink } from './replica-link.js';
import { LIMITS_OF_NOTIFICATIONS, ScanFollower } from './scan-follower.js';
import type { ShardCopy } from './shard-copy.js';
import { ShardFollower } from './shard-follower.js';
import { SlotsMoved, type SourceLink } from './source-link.js';
import type { SpoolOptions } from './spool.js';

export interface FollowerOptions extends Omit<FollowedKeysOptions, 'relay' | 'beforeRetry'>, RedisPorts, SpoolOptions {
  readonly address: RedisAddress;
  /** After the first copy, the selected keys that the source lacks are removed. */
  readonly mirrors: boolean;
  /** False to follow notifications even if the source takes replicas. */
  readonly triesPsync: boolean;
  /** Called often. */
  readonly onStatus: (status: FollowerStatus) => void;
}

export interface FollowerStatus {
  /** The keys that were copied, the writes that were applied, and the keys that were copied anew or removed. */
  readonly keys: number;
  readonly writes: number;
  readonly recopied: number;
  readonly removed: number;
  /** MemDB has every write that the source had this long ago. Undefined until it has all snapshots. */
  readonly lagMs: number | undefined;
  /** What has arrived and is not applied yet. */
  readonly waitingBytes: number;
  readonly isInStep: boolean;
  /** Why it is not in step; undefined if it is, or copies without a problem. */
  readonly hindrance: string | undefined;
}

/** The follower gets in step below the first lag, and stays so up to the second. */
const IN_STEP_MS = 1000;
const BEHIND_MS = 2000;
const IDLE_MS = 100;
const RETRY_MS = 200;
const SLOTS_STILL_MS = 1000;
const DOUBT_MS = 3000;
/** After `stop`, how long the follower waits for a source that is silent. */
const LAST_WAIT_MS = 2000;

/** Makes a cluster the replica of a Redis, or of all primaries of a Redis Cluster (docs/design/following.md). */
export class Follower {
  readonly #options: FollowerOptions;
  readonly #keys: FollowedKeys;
  #links: (ReplicaLink | NotificationLink)[] = [];
  /** The latest copy of each link. */
  readonly #shards: Map<SourceLink, ShardCopy> = new Map();
  /** The histories that the keys came from. A copy of another one begins only if its server still has them. */
  readonly #histories: Set<string> = new Set();
  #usesPsync: boolean;
  /** Why MemDB takes no writes. */
  #outage: string | undefined;
  /** The one whose snapshot is being stored. Their collections must not mix. */
  #copying: ShardCopy | undefined;
  #needsSweep = true;
  #hasMirrored = false;
  #removed = 0;
  #isInStep = false;
  #stopMs: number | undefined;
  #workedAtMs = 0;
  #doubtedAtMs = 0;
  #hasNews = false;
  #onNews: () => void = () => {};

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#usesPsync = options.triesPsync;
    const beforeRetry = (error: MemDbError): Promise<void> => this.#beforeRetry(error);
    this.#keys = new FollowedKeys({
      ...options,
      beforeRetry,
      relay: settledRelay(options.client, beforeRetry),
      call: (words) => untilAnswered(() => options.call(words), beforeRetry),
    });
  }

  /** Ends `run` once it has applied what the source has written up to now, or what has arrived of that. */
  stop(): void {
    this.#stopMs ??= this.#options.nowMs();
    for (const link of this.#links) link.poll();
    this.#wake();
  }

  /** Follows until `stop`. The status is in step if MemDB then has every write. Keys get their real expiries in any case. */
  async run(): Promise<FollowerStatus> {
    const { target } = this.#keys;
    try {
      this.#connect(await this.#findShards(this.#options.address));
      while (!(await this.#turn().catch((error: unknown) => this.#recover(error))));
      return { ...this.#status(), isInStep: this.#syncedAtMs() >= Number(this.#stopMs) };
    } finally {
      this.#stopMs = this.#options.nowMs();
      this.#connect([]);
      await target.abandonKeys();
      await target.release();
    }
  }

  readonly #wake = (): void => {
    this.#hasNews = true;
    this.#onNews();
  };

  async #beforeRetry(error: MemDbError): Promise<void> {
    const { nowMs, timeoutMs } = this.#options;
    if (nowMs() > Number(this.#stopMs) + timeoutMs) throw error;
    this.#outage = `MemDB does not answer, and the import waits for it: ${error.message}`;
    this.#keys.noteOnce(this.#outage, error.code);
    this.#report();
    await pause(this.#options, RETRY_MS);
  }

  async #findShards(address: RedisAddress): Promise<readonly Shard[]> {
    const redis = await RedisConnection.open(address, this.#options);
    try {
      return await shardsOf(redis, await infoOf(redis), this.#options);
    } finally {
      redis.close();
    }
  }

  #connect(shards: readonly Shard[]): void {
    for (const link of this.#links) link.close();
    this.#shards.clear();
    const options = { ...this.#options, wake: this.#wake };
    this.#links = shards.map((shard) =>
      this.#usesPsync ? new ReplicaLink(shard, options) : new NotificationLink(shard, options, options.selection),
    );
    for (const link of this.#links) void link.run();
  }

  /** Does one piece of work, or waits for some. Returns true at the end. */
  async #turn(): Promise<boolean> {
    this.#hasNews = false;
    this.#outage = undefined;

    const shards = await this.#currentShards();
    const isCopying = shards.length < this.#links.length || shards.some(({ isCopied }) => !isCopied);
    if (this.#copying !== undefined && !shards.includes(this.#copying)) await this.#keys.target.abandonKeys();
    if (!shards.some((shard) => shard === this.#copying && !shard.isCopied))
      this.#copying = shards.find(({ isCopied }) => !isCopied);
    if (isCopying && this.#stopMs !== undefined) return true;
    let hasWorked = false;
    this.#keys.target.setSerial(!isCopying);
    if (isCopying) {
      this.#needsSweep = true;
      this.#keys.lastOwner = this.#copying;
      hasWorked = (await this.#copying?.copy()) ?? false;
      await this.#keys.target.holdNear();
    } else {
      if (this.#needsSweep) await untilAnswered(() => this.#sweep(shards), this.#keys.options.beforeRetry);
      this.#checkDoubtful(shards);
      for (const shard of shards) {
        this.#keys.lastOwner = shard;
        hasWorked = (await shard.advance(this.#stopMs)) || hasWorked;
      }
      if (this.#stopMs !== undefined && this.#isDone(this.#stopMs, hasWorked)) return true;
    }
    this.#report();
    // Even with work to do, the links must get a turn.
    if (isCopying || !hasWorked) await this.#idle(hasWorked || this.#hasNews ? 0 : IDLE_MS);
    return false;
  }

  /** Throws the failure of a link. */
  async #currentShards(): Promise<ShardCopy[]> {
    for (const link of this.#links) {
      if (link.failure !== undefined) throw link.failure;
      const before = this.#shards.get(link);
      if (before?.history) this.#histories.add(before.history);
      const next = before?.isCurrent ? undefined : this.#newCopy(link);
      if (next === undefined) continue;
      try {
        if (!this.#histories.has(next.history)) await requireKeptKeys(link, this.#keys, this.#options);
        this.#keys.noteOnce(this.#usesPsync ? EFFECTS_ON_SOURCE : LIMITS_OF_NOTIFICATIONS);
        this.#shards.set(link, next);
      } catch (error) {
        if (!(error instanceof SourceError)) throw error;
        link.problem = error.message;
      }
    }
    return [...this.#shards.values()].filter(({ isCurrent }) => isCurrent);
  }

  /** Undefined while the link is down. */
  #newCopy(link: ReplicaLink | NotificationLink): ShardCopy | undefined {
    if (link instanceof ReplicaLink) return link.feed && new ShardFollower(link, link.feed, this.#keys);
    return link.subscription && link.control && new ScanFollower(link, link.subscription, link.control, this.#keys);
  }

  #idle(milliseconds: number): Promise<void> {
    const { timers } = this.#options;
    return new Promise((resolve) => {
      const timer = timers.start(milliseconds, resolve);
      this.#onNews = () => {
        timers.stop(timer);
        resolve();
      };
    });
  }

  /** Once all snapshots are stored, removes the keys of earlier ones that they lack. */
  async #sweep(shards: readonly ShardCopy[]): Promise<void> {
    const { client, selection, timeoutMs, mirrors } = this.#options;
    const keys = this.#keys;
    const isOutdated = (owner: object): boolean => !shards.some((shard) => shard === owner);
    this.#removed += await keys.removeWhere((_, owner) => isOutdated(owner));
    await keys.libraries.remove(isOutdated);
    if (mirrors && !this.#hasMirrored) {
      const others: string[] = [];
      for await (const address of scanSelection(client, selection, timeoutMs)) {
        if (!keys.isKnown(idOf(address))) others.push(idOf(address));
        await keys.target.holdNear();
      }
      await keys.remove(others);
      this.#removed += others.length;
      // A deletion does not end a space, so those are left.
      for await (const [{ key }, found] of peekKeys(this.#options, others.map(addressOfId))) {
        await keys.target.holdNear();
        if (found?.kind !== 'size') continue;
        await withRetries(() => client.space(key).drop({ timeoutMs }));
        this.#removed += found.keys - 1;
      }
      this.#hasMirrored = true;
    }
    this.#doubtedAtMs = 0;
    this.#needsSweep = false;
  }

  /** Copies the doubtful keys anew now and then, and once more at the end. */
  #checkDoubtful(shards: readonly ShardCopy[]): void {
    const nowMs = this.#options.nowMs();
    if (this.#stopMs === undefined ? nowMs < this.#doubtedAtMs + DOUBT_MS : this.#doubtedAtMs >= this.#stopMs) return;
    this.#doubtedAtMs = nowMs;
    for (const shard of shards) {
      const owns = ownsKeys(shard.link.shard);
      const sinceMs = Math.min(shard.syncedAtMs, (this.#stopMs ?? nowMs) - 1);
      for (const id of this.#keys.doubtful) if (owns(textBytes(id.slice(1)))) shard.markStale(id, sinceMs);
    }
  }

  #isDone(stopMs: number, hasWorked: boolean): boolean {
    if (this.#syncedAtMs() >= stopMs) return true;
    const nowMs = this.#options.nowMs();
    if (hasWorked) this.#workedAtMs = nowMs;
    return nowMs - Math.max(stopMs, this.#workedAtMs) > LAST_WAIT_MS;
  }

  #syncedAtMs(): number {
    const times = this.#links
      .map((link) => this.#shards.get(link))
      .map((shard) => (shard?.isCurrent ? shard.syncedAtMs : 0));
    return this.#needsSweep || times.length === 0 ? 0 : Math.min(...times);
  }

  #status(): FollowerStatus {
    const syncedAtMs = this.#syncedAtMs();
    const lagMs = syncedAtMs === 0 ? undefined : this.#options.nowMs() - syncedAtMs;
    const isLinked = this.#links.every(({ control }) => control !== undefined);
    this.#isInStep = isLinked && lagMs !== undefined && lagMs < (this.#isInStep ? BEHIND_MS : IN_STEP_MS);
    const shards = [...this.#shards.values()].filter(({ isCurrent }) => isCurrent);
    const waitingBytes = shards.reduce((sum, shard) => sum + shard.waitingBytes, 0);
    const hindrance = this.#isInStep ? undefined : this.#hindrance(shards);
    return { ...this.#keys.counts, removed: this.#removed, lagMs, waitingBytes, isInStep: this.#isInStep, hindrance };
  }

  #hindrance(shards: readonly ShardCopy[]): string | undefined {
    const outage = this.#outage ?? this.#links.find(({ problem }) => problem !== undefined)?.problem;
    if (outage !== undefined || this.#needsSweep) return outage;
    const hindrance = shards.map((shard) => shard.hindrance).find(Boolean);
    return (
      hindrance ??
      (shards.some(({ waitingBytes }) => waitingBytes > 0)
        ? 'the source has written faster than MemDB stores'
        : 'the source is slow to answer')
    );
  }

  #report(): void {
    this.#options.onStatus(this.#status());
  }

  /** Begins anew after an error that passes, and throws any other. Returns true at the end. */
  async #recover(error: unknown): Promise<boolean> {
    const { onNote } = this.#options;
    if (error instanceof PsyncRefused) {
      const rule = `ACL SETUSER ${this.#options.address.username ?? 'default'} +psync +replconf`;
      onNote(
        `the source refuses PSYNC: ${error.message}${error.message.startsWith('NOPERM') ? `. If you may, allow it with ${rule}` : ''}`,
      );
      this.#usesPsync = false;
      this.#connect(this.#links.map(({ shard, finder }) => ({ ...shard, address: finder.current })));
      return false;
    }
    const cause = error instanceof CliError ? error.cause : error;
    if (!(error instanceof SlotsMoved) && (!isPassing(cause) || this.#stopMs !== undefined)) throw error;
    await this.#keys.target.abandonKeys();
    this.#needsSweep = true;
    if (!(error instanceof SlotsMoved)) {
      onNote(`MemDB has failed (${messageOf(error)}), so all keys are copied anew`);
      for (const link of this.#links) link.restart();
      return false;
    }
    onNote('the Redis Cluster moves slots, so all keys are copied anew when it is done');
    const addresses = [this.#options.address, ...this.#links.flatMap(({ finder }) => finder.addresses)];
    this.#connect([]);
    const orNone = (failure: unknown): Promise<Shard[]> =>
      failure instanceof CliError ? Promise.resolve([]) : Promise.reject(failure);
    // Between two slots nothing shows that more will move.
    for (let [attempt, before] = [0, '']; this.#stopMs === undefined && this.#links.length === 0; attempt++) {
      this.#report();
      await this.#keys.target.holdNear();
      await pause(this.#options, SLOTS_STILL_MS);
      const shards = await this.#findShards(addresses[attempt % addresses.length]).catch(orNone);
      const slots = shards.map((shard) => shard.slots).join();
      if (slots === before) this.#connect(shards);
      before = slots;
    }
    return this.#stopMs !== undefined;
  }
}
