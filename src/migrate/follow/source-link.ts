import { CliError } from '../../terminal/cli-error.js';
import type { RedisAddress } from '../source/redis-address.js';
import { nameOfServer } from '../source/redis-address.js';
import { pause, type RedisConnection, type RedisPorts, SourceError } from '../source/redis-connection.js';
import type { Info, Shard } from '../source/redis-servers.js';
import { infoOf, ownSlots } from '../source/redis-servers.js';
import { PrimaryFinder } from './primary-finder.js';
import type { SpoolOptions } from './spool.js';

export interface LinkOptions extends RedisPorts, SpoolOptions {
  readonly onNote: (text: string) => void;
  /** Called when there is something new for the follower. */
  readonly wake: () => void;
}

/** How often the source is asked how far it has come. */
const POLL_MS = 200;
const RECONNECT_MS = 200;
/** The errors after which a source may yet serve the link. */
export const PASSING_REFUSAL: RegExp =
  /^(LOADING|NOMASTERLINK|MASTERDOWN|BUSY|TRYAGAIN|ERR (BGSAVE failed|max number of clients))/;

/** The slots of a Redis Cluster's shard are no longer those that its keys were copied for. */
export class SlotsMoved extends Error {}

/** Stays connected to one server, or to its successors, and hears of its writes. */
export abstract class SourceLink {
  readonly finder: PrimaryFinder;
  readonly shard: Shard;
  protected readonly options: LinkOptions;
  /** An ordinary connection to the server, while the link is up. */
  control: RedisConnection | undefined;
  /** Why the link has ended for good. */
  failure: unknown;
  /** Why it hears no writes at present. */
  problem: string | undefined;
  /** Undefined until the source has accepted the link once. */
  protected history: string | undefined;
  protected isClosed = false;
  #pollNow: () => void = () => {};

  constructor(shard: Shard, options: LinkOptions) {
    this.shard = shard;
    this.options = options;
    this.finder = new PrimaryFinder(shard.address, options);
  }

  /** Throws when the link breaks. */
  protected abstract follow(address: RedisAddress): Promise<void>;

  /** Gives up what the link has heard, so that all keys are copied anew. */
  abstract restart(): void;

  get name(): string {
    return nameOfServer(this.finder.current);
  }

  get isCluster(): boolean {
    return this.shard.slots !== undefined;
  }

  /** Asks the source now how far it has come. */
  poll(): void {
    this.#pollNow();
  }

  close(): void {
    this.isClosed = true;
    this.restart();
  }

  /** Keeps the link up until `close` or a `failure`. It never rejects. */
  async run(): Promise<void> {
    while (!this.isClosed) {
      try {
        if (this.history !== undefined) await this.finder.find(this.history);
        await this.follow(this.finder.current);
      } catch (error) {
        if (!this.isClosed) this.#onBroken(error);
      }
      this.control?.close();
      this.control = undefined;
      this.options.wake();
      if (this.failure !== undefined || this.isClosed) return;
      await pause(this.options, RECONNECT_MS);
    }
  }

  #onBroken(error: unknown): void {
    if (!(error instanceof SourceError)) this.failure = error;
    else if (error.cause instanceof CliError) this.failure = error.cause;
    else if (this.#isLasting(error)) this.failure = error;
    else {
      const problem = `no link to the source ${this.name}, and trying again: ${error.reason}`;
      if (this.problem === undefined) this.options.onNote(problem);
      this.problem = problem;
    }
  }

  /** A source that was never reached is not waited for. */
  #isLasting({ reason }: SourceError): boolean {
    return !PASSING_REFUSAL.test(reason) && (this.history === undefined || /^(WRONGPASS|NOAUTH)/.test(reason));
  }

  /** Calls `ask` at intervals and after each `poll`, until it throws. */
  protected async keepPolling(ask: () => Promise<void>): Promise<never> {
    const { timers } = this.options;
    for (;;) {
      const next = new Promise<void>((resolve) => {
        this.#pollNow = resolve;
      });
      await ask();
      const timer = timers.start(POLL_MS, () => this.poll());
      await next;
      timers.stop(timer);
    }
  }

  /** Reads these sections of `INFO` and that on replication. Throws SlotsMoved. */
  protected async inspect(control: RedisConnection, ...sections: readonly string[]): Promise<Info> {
    // Only from version 7 on does Redis take several sections at once.
    const parts = await Promise.all(['replication', ...sections].map((section) => infoOf(control, section)));
    const info = new Map(parts.flatMap((part) => [...part]));
    const slots = this.isCluster ? await ownSlots(control) : undefined;
    if (slots !== undefined && slots !== this.shard.slots) throw new SlotsMoved();
    this.finder.learn(info);
    const isOrphan = info.get('master_link_status') === 'down';
    this.problem = isOrphan ? `the source ${this.name} is a replica that has lost its primary` : undefined;
    return info;
  }
}
