import type { RespValue } from '@memdb/protocol';
import { Scan, stuckCursorError } from '../calls/scan.js';
import { expiryOf } from '../calls/settings.js';
import type { Duration, Instant, OperationOptions } from '../options.js';
import { badArgument } from '../request/failures.js';
import { refuseAsText } from '../request/no-text.js';
import type { Command, Commands } from './collection-commands.js';
import { arrayOf, type ReadReply, readBoolean, readNumber, readText } from './replies.js';

/** How many elements a scan asks for at a time. */
export const SCAN_PAGE_ELEMENTS = 512;

/** An async iterator over a collection, one page at a time. After an error, `next()` continues where it stopped. */
export type CollectionScan<Item> = Scan<Item, number>;

/** When a collection or a space expires. Give either `ttlMs` or `expiresAt`. */
export interface ExpireOptions extends OperationOptions {
  /** Milliseconds from now, 1 to 315,360,000,000 (10 years). */
  readonly ttlMs?: number | Duration;
  /** A time in the past deletes it. */
  readonly expiresAt?: Date | Instant;
}

/** Takes the options of `expire` apart. Throws MemDbError unless they have one valid expiry. */
export function checkedExpireOptions(options: ExpireOptions): { ms: number; isTtl: boolean; others: OperationOptions } {
  const { ttlMs, expiresAtMs } = expiryOf(options);
  if (ttlMs === 0 && expiresAtMs === 0) throw badArgument('expire takes { ttlMs } or { expiresAt }.');
  const { ttlMs: _ttlMs, expiresAt: _expiresAt, ...others } = options;
  return { ms: ttlMs || expiresAtMs, isTtl: ttlMs !== 0, others };
}

/**
 * What hashes, sets, sorted sets and lists share. A collection exists while it has elements: an absent key is an empty
 * one. Every call is atomic and linearizable, and a write takes effect once, however often it had to be sent.
 *
 * Calls take strings and `Uint8Array`s alike. They return elements as `Element`: as text, or as bytes after `asBytes()`.
 * `clear` and the calls about expiry work on the key whatever it holds; all others fail with `wrong-type`.
 *
 * A write fails with `operation-forgotten` and the outcome `unknown` if its reply was lost, and the replicas no
 * longer remember it. They never remember a reply that is larger than `limits.max_value`.
 */
export abstract class Collection<Element> {
  protected readonly commands: Commands;
  protected readonly readElement: ReadReply<Element>;
  protected abstract readonly sizeCommand: string;

  static {
    refuseAsText(Collection.prototype, 'a collection', 'await one of its reads');
  }

  constructor(commands: Commands, readElement: ReadReply<Element>) {
    this.commands = commands;
    this.readElement = readElement;
  }

  /** Returns the number of elements. */
  size(options?: OperationOptions): Promise<number> {
    return this.commands.query([this.sizeCommand], readNumber, options);
  }

  /** Deletes the key with all elements, and returns whether it existed. */
  clear(options?: OperationOptions): Promise<boolean> {
    return this.commands.execute(['del'], readBoolean, options);
  }

  /**
   * Sets when the whole collection expires; later writes keep that time. Returns false if the key is absent.
   *
   * @example await db.hash('session:9').expire({ ttlMs: 30 * 60_000 });
   */
  async expire(options: ExpireOptions): Promise<boolean> {
    const { ms, isTtl, others } = checkedExpireOptions(options);
    const command: Command = [isTtl ? 'pexpire' : 'pexpireat', `${ms}`];
    return this.commands.execute(command, readBoolean, others);
  }

  /** Removes the expiry, and returns whether there was one. */
  persist(options?: OperationOptions): Promise<boolean> {
    return this.commands.execute(['persist'], readBoolean, options);
  }

  /** Returns when the collection expires; undefined if it never does, or is absent. */
  async expiresAt(options?: OperationOptions): Promise<Date | undefined> {
    const ms = await this.commands.query(['pexpiretime'], readNumber, options);
    return ms < 0 ? undefined : new Date(ms);
  }

  /** Runs a write that counts elements. Redis refuses one without any, so that is not sent. */
  protected async executeUnlessEmpty(command: Command, options: OperationOptions | undefined): Promise<number> {
    return command.length === 1 ? 0 : this.commands.execute(command, readNumber, options);
  }

  /** Iterates with HSCAN, SSCAN or ZSCAN, whose cursors only grow. */
  protected scanMembers<Item>(
    name: string,
    readItems: ReadReply<Item[]>,
    options: OperationOptions | undefined,
  ): CollectionScan<Item> {
    const query = this.commands.createSeries(options);
    const readPage = (reply: RespValue): readonly [number, Item[]] => {
      const [cursor = null, items = null] = arrayOf((part) => part)(reply);
      return [Number(readText(cursor)), readItems(items)];
    };
    return new Scan(0, async (cursor) => {
      const [next, items] = await query([name, `${cursor}`, 'count', `${SCAN_PAGE_ELEMENTS}`], readPage);
      if (next !== 0 && !(next > cursor)) throw stuckCursorError();
      return { items, next: next === 0 ? undefined : next };
    });
  }
}
