import { CliError } from '../../terminal/cli-error.js';
import type { RedisAddress } from '../source/redis-address.js';
import { CLOSED_BY_SERVER, RedisConnection, SourceError } from '../source/redis-connection.js';
import type { Feed } from './feed.js';
import { PASSING_REFUSAL, SourceLink } from './source-link.js';
import { SyncReceiver, SyncRefusal } from './sync-receiver.js';

/** A source sends a `PING` every ten seconds, and gives its replicas a minute. */
const SILENCE_MS = 60_000;
/** Valkey sends the expiries of hash fields only to a replica of its version 9. */
const VALKEY_VERSION = '9.1.0';

/** What a source does because of a replica, whatever that tells it. */
export const EFFECTS_ON_SOURCE = `the source counts the import as a replica, which --no-psync avoids:
  - it forks for the snapshot, and needs memory for the writes meanwhile
  - min-replicas-to-write counts the import, and so does WAIT in a Valkey cluster
  - FAILOVER without a real replica holds all writes until its TIMEOUT or FAILOVER ABORT
  - a Sentinel lists a replica with port 0 as down, until SENTINEL RESET`;

/** The source takes no replica. The message is its reply. */
export class PsyncRefused extends Error {}

/** Stays the replica of one server, or of its successors, and keeps what it sends. */
export class ReplicaLink extends SourceLink {
  /** The latest full synchronization. */
  feed: Feed | undefined;
  /** The source's offsets that were not applied yet, each with a time by which it had no later write. */
  #marks: { readonly atMs: number; readonly offset: number }[] = [];
  #syncedAtMs = 0;
  #sync: RedisConnection | undefined;
  /** The source has answered the `PSYNC` of `#sync`. */
  #isAccepted = false;
  /** The source waits for its replicas, and cannot choose a successor by their offsets. */
  #isAwaited = false;

  /** The feed is applied up to all that the source had written by this time. */
  get syncedAtMs(): number {
    const applied = this.feed?.applied ?? -1;
    while (this.#marks.length > 0 && this.#marks[0].offset <= applied)
      this.#syncedAtMs = this.#marks.splice(0, 1)[0].atMs;
    return this.#syncedAtMs;
  }

  /**
   * Shows the source that the link lives; it sends the stream only after the first of these. The offset is 0, since `FAILOVER`
   * promotes the first replica that has confirmed all writes, and `WAIT` counts it. But a server that shuts down waits for
   * that confirmation, and so does a Valkey cluster before it moves a slot.
   */
  acknowledge(): void {
    const { feed } = this;
    if (this.#isAccepted && feed?.hasSnapshot)
      this.#sync?.send([['replconf', 'ack', this.#isAwaited ? feed.received : 0]]);
  }

  restart(): void {
    this.acknowledge();
    this.#setFeed(undefined);
    this.problem = `waiting for a new snapshot of ${this.name}`;
    this.#sync?.close();
  }

  #setFeed(feed: Feed | undefined): void {
    this.feed?.close();
    this.feed = feed;
    this.#marks = [];
    this.#syncedAtMs = 0;
  }

  protected async follow(address: RedisAddress): Promise<void> {
    const { options } = this;
    const sync = await RedisConnection.open(address, options);
    this.#sync = sync;
    this.#isAccepted = false;
    this.#isAwaited = false;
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
        this.history = feed.history;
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
      if (this.isClosed) return;
      sync.handOver({ onData, onClose }, Math.max(SILENCE_MS, address.timeoutMs));
      sync.send([asked === undefined ? ['psync', '?', -1] : ['psync', asked.history, asked.received + 1]]);
      let lastMs = 0;
      await this.keepPolling(async () => {
        if (broken !== undefined) throw broken;
        const beganMs = options.nowMs();
        if (this.#isAccepted)
          await this.#askOffset(address, lastMs).catch((error) => this.#onControlFailure(broken ?? error));
        lastMs = beganMs;
      });
    } catch (error) {
      const cause = error instanceof SourceError ? error.cause : undefined;
      if (cause instanceof SyncRefusal && !PASSING_REFUSAL.test(cause.message)) throw new PsyncRefused(cause.message);
      // Some proxies hang up on a command that they do not know.
      if (error instanceof SourceError && this.history === undefined && error.reason === CLOSED_BY_SERVER)
        throw new PsyncRefused(error.reason);
      if (this.feed?.hasSnapshot === false && !(cause instanceof CliError)) {
        options.onNote(`the snapshot of ${this.name} is incomplete, so all keys are copied anew`);
        this.#setFeed(undefined);
      }
      throw error;
    } finally {
      this.acknowledge();
      sync.close();
    }
  }

  #onAccepted(feed: Feed): void {
    const { onNote } = this.options;
    if (feed === this.feed) {
      // A successor may lack writes that its predecessor had.
      this.#marks = [];
      onNote(`the source ${this.name} goes on where the link broke`);
    } else {
      if (this.feed !== undefined)
        onNote(`the source ${this.name} cannot go on where the link broke, so all keys are copied anew`);
      this.#setFeed(feed);
    }
    this.problem = undefined;
  }

  /** A link that broke without a word shows here first. But the transfer of a snapshot is too costly to give up. */
  #onControlFailure(error: unknown): void {
    if (!(error instanceof SourceError) || this.feed?.hasSnapshot !== false) throw error;
  }

  async #askOffset(address: RedisAddress, lastMs: number): Promise<void> {
    const { nowMs, wake } = this.options;
    if (this.control?.isClosed !== false) this.control = await RedisConnection.open(address, this.options);
    const { control, feed } = this;
    const atMs = nowMs();
    const info = await this.inspect(control, 'server');
    const mayBeValkey = info.has('valkey_version') || !info.has('redis_version');
    this.#isAwaited = info.has('shutdown_in_milliseconds') || (this.isCluster && mayBeValkey);
    this.acknowledge();
    if (feed === undefined || feed !== this.feed || this.problem !== undefined) return;
    // Without INFO, what the source had at the last poll is taken to have arrived.
    if (!info.has('master_replid')) this.#marks.push({ atMs: lastMs, offset: feed.received });
    else if (info.get('master_replid') === feed.history)
      this.#marks.push({ atMs, offset: Number(info.get('master_repl_offset')) });
    wake();
  }
}
