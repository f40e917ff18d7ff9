import { formatAddress } from '../../ports/address.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { RedisAddress } from '../source/redis-address.js';
import { pause, RedisConnection, type RedisPorts, SourceError } from '../source/redis-connection.js';
import { infoOf, ownSlots, type Shard } from '../source/redis-servers.js';
import type { Feed } from './feed.js';
import { PrimaryFinder } from './primary-finder.js';
import type { SpoolOptions } from './spool.js';
import { SyncReceiver, SyncRefusal } from './sync-receiver.js';

export interface LinkOptions extends RedisPorts, SpoolOptions {
  readonly onNote: (text: string) => void;
  /** Called when there is something new for the follower. */
  readonly wake: () => void;
}

/** How often the source is asked for its offset, and told ours. */
const POLL_MS = 200;
const RECONNECT_MS = 200;
/** A source sends a `PING` every ten seconds, and gives its replicas a minute. */
const SILENCE_MS = 60_000;
/** Valkey sends the expiries of hash fields only to a replica of its version 9. */
const VALKEY_VERSION = '9.1.0';
/** The errors after which a source may yet accept a replica. */
const PASSING_REFUSAL = /^(LOADING|NOMASTERLINK|MASTERDOWN|BUSY|TRYAGAIN|ERR (BGSAVE failed|max number of clients))/;

/** The slots of a Redis Cluster's shard are no longer those that its keys were copied for. */
export class SlotsMoved extends Error {}

/** Stays the replica of one server, or of its successors, and keeps what it sends. */
export class ReplicaLink {
  readonly finder: PrimaryFinder;
  readonly shard: Shard;
  readonly #options: LinkOptions;
  /** The latest full synchronization. */
  feed: Feed | undefined;
  /** An ordinary connection to the server, while the link is up. */
  control: RedisConnection | undefined;
  /** Why the link has ended for good. */
  failure: unknown;
  /** The source's offsets that were not applied yet, each with a time by which it had no later write. */
  #marks: { readonly atMs: number; readonly offset: number }[] = [];
  #syncedAtMs = 0;
  #sync: RedisConnection | undefined;
  /** The source has answered the `PSYNC` of `#sync`. */
  #isAccepted = false;
  #isClosed = false;
  #isLost = false;
  #pollNow: () => void = () => {};

  constructor(shard: Shard, options: LinkOptions) {
    this.shard = shard;
    this.#options = options;
    this.finder = new PrimaryFinder(shard.address, options);
    void this.#run();
  }

  get name(): string {
    return formatAddress(this.finder.current);
  }

  get isCluster(): boolean {
    return this.shard.slots !== undefined;
  }

  /** The feed is applied up to all that the source had written by this time. */
  get syncedAtMs(): number {
    const applied = this.feed?.applied ?? -1;
    while (this.#marks.length > 0 && this.#marks[0].offset <= applied)
      this.#syncedAtMs = this.#marks.splice(0, 1)[0].atMs;
    return this.#syncedAtMs;
  }

  /** Asks the source for its offset now. */
  poll(): void {
    this.#pollNow();
  }

  /**
   * Tells the source what is applied. It sends the stream only after the first of these. A Valkey cluster moves a slot
   * only if its replicas confirm that at once, so it is told what has arrived.
   */
  acknowledge(): void {
    const { feed } = this;
    if (this.#isAccepted && feed?.hasSnapshot)
      this.#sync?.send([['replconf', 'ack', this.isCluster ? feed.received : (feed.applied ?? 0)]]);
  }

  /** Gives up the feed, and asks for a new snapshot. */
  restart(): void {
    this.acknowledge();
    this.#setFeed(undefined);
    this.#isLost = true;
    this.#sync?.close();
  }

  close(): void {
    this.#isClosed = true;
    this.restart();
  }

  #setFeed(feed: Feed | undefined): void {
    this.feed?.close();
    this.feed = feed;
    this.#marks = [];
    this.#syncedAtMs = 0;
  }

  async #run(): Promise<void> {
    let history: string | undefined;
    while (!this.#isClosed) {
      try {
        if (history !== undefined) await this.finder.find(history);
        await this.#follow(this.finder.current, (feed) => {
          history = feed.history;
        });
      } catch (error) {
        const cause = error instanceof SourceError ? error.cause : undefined;
        const isPassing = error instanceof SourceError && PASSING_REFUSAL.test(error.reason);
        // A source that was never reached is not waited for.
        const isLasting =
          !(error instanceof SourceError) || history === undefined || /^(WRONGPASS|NOAUTH)/.test(error.reason);
        if (cause instanceof CliError) this.failure = cause;
        else if (cause instanceof SyncRefusal && !isPassing)
          this.failure = refusalError(this.finder.current, cause.message);
        else if (isLasting && !isPassing && !this.#isClosed) this.failure = error;
        else if (!this.#isLost)
          this.#options.onNote(
            `no link to the source ${this.name}, and trying again: ${(error as SourceError).reason}`,
          );
        this.#isLost = true;
      }
      if (this.feed?.hasSnapshot === false && this.failure === undefined) {
        this.#options.onNote(`the snapshot of ${this.name} is incomplete, so all keys are copied anew`);
        this.#setFeed(undefined);
      }
      this.#options.wake();
      if (this.failure !== undefined || this.#isClosed) return;
      await pause(this.#options, RECONNECT_MS);
    }
  }

  /** Throws when the link breaks. */
  async #follow(address: RedisAddress, onFeed: (feed: Feed) => void): Promise<void> {
    const options = this.#options;
    const sync = await RedisConnection.open(address, options);
    this.#sync = sync;
    this.#isAccepted = false;
    let broken: Error | undefined;
    try {
      // An older server refuses what it does not know, and goes on.
      await sync.pipeline([
        ['replconf', 'capa', 'eof', 'capa', 'psync2'],
        ['replconf', 'version', VALKEY_VERSION],
      ]);
      const asked = this.feed;
      const receiver = new SyncReceiver(asked, options, (feed) => {
        this.#onAccepted(feed);
        onFeed(feed);
        this.#isAccepted = true;
        this.poll();
      });
      const onData = (bytes: Buffer): void => {
        const hadSnapshot = this.feed?.hasSnapshot;
        receiver.push(bytes);
        if (hadSnapshot !== this.feed?.hasSnapshot) this.acknowledge();
        options.wake();
      };
      const onClose = (error?: Error): void => {
        broken = error;
        this.control?.close();
        this.poll();
      };
      if (this.#isClosed) return;
      sync.handOver({ onData, onClose }, Math.max(SILENCE_MS, address.timeoutMs));
      sync.send([asked === undefined ? ['psync', '?', -1] : ['psync', asked.history, asked.received + 1]]);
      for (let lastMs = 0; broken === undefined; ) {
        const next = new Promise<void>((resolve) => {
          this.#pollNow = resolve;
        });
        const beganMs = options.nowMs();
        if (this.#isAccepted)
          await this.#askOffset(address, lastMs).catch((error) => this.#onControlFailure(broken ?? error));
        lastMs = beganMs;
        const timer = options.timers.start(POLL_MS, () => this.poll());
        await next;
        options.timers.stop(timer);
      }
      throw broken;
    } finally {
      this.acknowledge();
      sync.close();
      this.control?.close();
      this.control = undefined;
    }
  }

  #onAccepted(feed: Feed): void {
    const { onNote } = this.#options;
    if (feed === this.feed) {
      // A successor may lack writes that its predecessor had.
      this.#marks = [];
      onNote(`the source ${this.name} goes on where the link broke`);
    } else {
      if (this.feed !== undefined)
        onNote(`the source ${this.name} cannot go on where the link broke, so all keys are copied anew`);
      this.#setFeed(feed);
    }
    this.#isLost = false;
  }

  /** A link that broke without a word shows here first. But the transfer of a snapshot is too costly to give up. */
  #onControlFailure(error: unknown): void {
    if (!(error instanceof SourceError) || this.feed?.hasSnapshot !== false) throw error;
  }

  async #askOffset(address: RedisAddress, lastMs: number): Promise<void> {
    const { nowMs, wake } = this.#options;
    if (this.control?.isClosed !== false) this.control = await RedisConnection.open(address, this.#options);
    const { control, feed } = this;
    this.acknowledge();
    const atMs = nowMs();
    const info = await infoOf(control, 'replication');
    const slots = this.isCluster ? await ownSlots(control) : undefined;
    if (slots !== undefined && slots !== this.shard.slots) throw new SlotsMoved();
    this.finder.learn(info);
    if (feed === undefined || feed !== this.feed || info.get('master_link_status') === 'down') return;
    // Without INFO, what the source had at the last poll is taken to have arrived.
    if (!info.has('master_replid')) this.#marks.push({ atMs: lastMs, offset: feed.received });
    else if (info.get('master_replid') === feed.history)
      this.#marks.push({ atMs, offset: Number(info.get('master_repl_offset')) });
    wake();
  }
}

function refusalError(address: RedisAddress, reply: string): CliError {
  const rule = `ACL SETUSER ${address.username ?? 'default'} +psync +replconf`;
  const allow = reply.startsWith('NOPERM')
    ? `If you may, allow it with ${rule}. Otherwise copy`
    : 'Managed services often do. Copy';
  const message = `the Redis at ${formatAddress(address)} refuses PSYNC, so it cannot be followed: ${reply}. ${allow} it without --follow, stop its writers, and copy what has changed with --mirror`;
  return new CliError('psync-refused', ExitCode.failed, message);
}
