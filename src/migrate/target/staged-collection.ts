import { createHash } from 'node:crypto';
import { EXPIRES_AT_MS_MAX, TYPE_DESCRIPTORS } from '@memdb/protocol';
import { Adoption, type RootReply } from '../../redis/commands/keys/roots.js';
import type { CollectionHead, CollectionPart } from '../collection-part.js';
import { addressIn, placeOf } from '../key-address.js';
import { CollectionError, isTooLarge, type KeyCommand, type KeyCommands } from './key-commands.js';
import { ReplyLost } from './settled-relay.js';
import { addCommands, expiryCommands, groupCommands, lastIdCommands } from './write-commands.js';
import type { WriteOptions } from './write-options.js';

/** The names of staging keys begin so. */
export const STAGING_PREFIX = 'memdb-staging:';
/** A staging key expires this long after its last write, so that an interrupted run leaves nothing behind. */
const STAGING_TTL_MS: number = 10 * 60_000;
const ITEMS_PER_REQUEST = 10_000;
const STAGING_KEY_LOST = 'the key under which it was being built has expired, or was evicted or deleted; try again';

/** A collection that is built under a staging key, and then appears at its own key in one write. */
export class StagedCollection {
  readonly #commands: KeyCommands;
  readonly #head: CollectionHead;
  readonly #options: WriteOptions;
  readonly #stagingKey: Uint8Array;
  /** The most items in one request. It shrinks until the cluster's limits allow the requests. */
  #itemsMax: number = ITEMS_PER_REQUEST;
  /** When the staging key was last written; undefined before its first write. */
  #writtenAtMs: number | undefined;

  constructor(commands: KeyCommands, head: CollectionHead, options: WriteOptions) {
    this.#commands = commands;
    this.#head = head;
    this.#options = options;
    const name = createHash('sha256').update(`${options.nowMs()} `).update(head.key).digest('hex');
    const { stagingPrefix } = options;
    const staging = Buffer.from((stagingPrefix ?? '') + STAGING_PREFIX + name.slice(0, 16));
    this.#stagingKey = stagingPrefix === undefined ? staging : addressIn(placeOf(head).database, staging).key;
  }

  /**
   * Adds the next part. After the last one it stores the collection at its key, and returns true; or false if that key
   * exists and `replaces` is not set. After an error the collection is given up.
   */
  async add(part: CollectionPart, replaces: boolean): Promise<boolean | undefined> {
    const { type, elements, hasMore, groups = [] } = part;
    try {
      if (TYPE_DESCRIPTORS[type].mayBeEmpty && elements.length === 0) await this.#write(addCommands(type, []));
      await this.#writeAll(elements, (some) => addCommands(type, some));
      if (hasMore) return undefined;
      await this.#writeAll(lastIdCommands(part), (some) => some);
      await this.#writeAll(
        groups.flatMap((group) => [...groupCommands(group)]),
        (some) => some,
      );
      const isStored = await this.#publish(replaces);
      await this.discard();
      return isStored;
    } catch (error) {
      // The first error says more. A staging key that stays expires by itself.
      await this.discard().catch(() => {});
      throw error;
    }
  }

  async #writeAll<Item>(
    items: readonly Item[],
    commandsOf: (some: readonly Item[]) => readonly KeyCommand[],
  ): Promise<void> {
    for (let at = 0; at < items.length; ) {
      const some = items.slice(at, at + this.#itemsMax);
      try {
        await this.#write(commandsOf(some), some.length === 1);
        at += some.length;
      } catch (error) {
        if (some.length === 1 || !isTooLarge(error)) throw error;
        this.#itemsMax = Math.ceil(some.length / 2);
      }
    }
  }

  async #write(commands: readonly KeyCommand[], isIndivisible = false): Promise<void> {
    const isFirst = this.#writtenAtMs === undefined;
    const all: KeyCommand[] = [[isFirst ? 'del' : 'exists'], ...commands, ['pexpire', STAGING_TTL_MS]];
    const [existed] = await this.#commands.write(this.#stagingKey, all, isIndivisible);
    if (!isFirst && existed === 0) throw new CollectionError(STAGING_KEY_LOST);
    this.#writtenAtMs = this.#options.nowMs();
  }

  /** Stores the collection at its key. Returns false if that key exists and must not be replaced. */
  async #publish(replaces: boolean): Promise<boolean> {
    // All fields of a hash may have expired.
    if (this.#writtenAtMs === undefined)
      return replaces && (await this.#commands.write(this.#head.key, [['del']])).length > 0;
    if (this.#commands.atomic !== undefined) return this.#copyWithinDatabase(replaces);
    // The key's replicas may have to pull the pages first. The expiry of the staging key limits the wait.
    for (;;) {
      const [reply] = await this.#commands.read(this.#stagingKey, [['memdb.root']]);
      const [root, hash, , , stagedUntilMs, seal] = reply as RootReply;
      if (root === undefined) throw new CollectionError(STAGING_KEY_LOST);
      const adopt: KeyCommand = ['memdb.adopt', root, hash, this.#expiryMs(stagedUntilMs), Number(replaces)];
      const [adoption] = await this.#commands.write(this.#head.key, [seal === undefined ? adopt : [...adopt, seal]]);
      if (adoption !== Adoption.pulling) return adoption === Adoption.done;
    }
  }

  async #copyWithinDatabase(replaces: boolean): Promise<boolean> {
    const replies = await this.#commands.write(this.#stagingKey, [
      ['persist'],
      ...expiryCommands(this.#head, this.#options.nowMs()),
      ['copy', this.#head.key, ...(replaces ? ['replace'] : [])],
      ['del'],
    ]);
    if (replies[0] === 0) throw new CollectionError(STAGING_KEY_LOST);
    return replaces || replies.at(-2) === 1;
  }

  /** 0 for no expiry. A time to live is counted on the cluster's clock, which the staging key's expiry reveals. */
  #expiryMs(stagedUntilMs: number): number {
    const { expiresAtMs, isRelative } = this.#head;
    if (expiresAtMs === undefined) return 0;
    const skewMs = isRelative ? stagedUntilMs - STAGING_TTL_MS - (this.#writtenAtMs ?? 0) : 0;
    return Math.min(EXPIRES_AT_MS_MAX, Math.ceil(expiresAtMs + skewMs));
  }

  /** Deletes the staging key. */
  async discard(): Promise<void> {
    try {
      await this.#commands.write(this.#stagingKey, [['del']]);
    } catch (error) {
      // If it has stayed, it expires.
      if (!(error instanceof ReplyLost)) throw error;
    }
  }
}
