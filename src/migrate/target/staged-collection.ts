import { createHash } from 'node:crypto';
import { EXPIRES_AT_MS_MAX, TYPE_DESCRIPTORS } from '@memdb/protocol';
import { Adoption, type RootReply } from '../../redis/commands/keys/roots.js';
import { UNCHANGED } from '../../redis/proposer/sent-commands.js';
import type { CollectionHead, CollectionPart } from '../collection-part.js';
import { addressIn, type KeyAddress, placeOf } from '../key-address.js';
import { CollectionError, isTooLarge, type KeyCommand, type KeyCommands } from './key-commands.js';
import { ReplyLost } from './settled-relay.js';
import { addCommands, expiryCommands, groupCommands, lastIdCommands } from './write-commands.js';
import type { WriteOptions } from './write-options.js';

/** The names of staging keys begin so. */
export const STAGING_PREFIX = 'memdb-staging:';
/** A staging key expires at most this long after its last write, so that an interrupted run leaves nothing behind. */
const STAGING_TTL_MS: number = 10 * 60_000;
const TTL_SPREAD_MS = 60_000;
const ITEMS_PER_REQUEST = 10_000;
const KEPT_REPLIES_MAX = 100;
const STAGING_KEY_LOST = 'the key under which it was being built has expired, or was evicted or deleted; try again';
const STAGING_KEY_TAKEN = 'another import or restore has been writing the same key; try again';

/** Where a collection is built. The name depends only on its key, so a repeated run replaces what an interrupted one has left. */
export function stagingAddressOf(address: KeyAddress, prefix: string | undefined): KeyAddress {
  const hash = createHash('sha256').update(address.key).digest('hex');
  const key = Buffer.from((prefix ?? '') + STAGING_PREFIX + hash.slice(0, 16));
  return prefix === undefined ? { key, database: address.database } : addressIn(placeOf(address).database, key);
}

/**
 * A collection that is built under a staging key, and then appears at its own key in one write. Each write gives the staging
 * key another expiry, and each run has a time to live of its own. So a run notices by the expiry that another one has written.
 */
export class StagedCollection {
  readonly #commands: KeyCommands;
  readonly #head: CollectionHead;
  readonly #options: WriteOptions;
  readonly #stagingKey: Uint8Array;
  /** The most items in one request. It shrinks until the cluster's limits allow the requests. */
  #itemsMax: number = ITEMS_PER_REQUEST;
  /** When the staging key was last written; undefined before its first write. */
  #writtenAtMs: number | undefined;
  /** The expiry that the last write has given it, and in an atomic database its version. */
  #stagedUntilMs = 0;
  #version: number | undefined;
  readonly #ttlMs: number;

  constructor(commands: KeyCommands, head: CollectionHead, options: WriteOptions) {
    this.#commands = commands;
    this.#head = head;
    this.#options = options;
    this.#stagingKey = stagingAddressOf(head, options.stagingPrefix).key;
    this.#ttlMs =
      STAGING_TTL_MS - (createHash('sha256').update(`${options.nowMs()}`).digest().readUInt32LE() % TTL_SPREAD_MS);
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
      const commands = commandsOf(some);
      try {
        await this.#write(commands, some.length === 1);
      } catch (error) {
        if (some.length === 1 || !isTooLarge(error)) throw error;
        this.#itemsMax = Math.ceil(some.length / 2);
        continue;
      }
      at += some.length;
      // The key keeps a reply for each command, which takes room until a short write tells it that they have arrived.
      if (commands.length > KEPT_REPLIES_MAX) await this.#write([]);
    }
  }

  async #write(commands: readonly KeyCommand[], isIndivisible = false): Promise<void> {
    const isFirst = this.#writtenAtMs === undefined;
    const { atomic } = this.#commands;
    const asksForVersion = atomic !== undefined && atomic.markerVersion === undefined;
    const all: KeyCommand[] = [
      [isFirst ? 'del' : 'pexpiretime'],
      ...commands,
      ['pexpire', this.#ttlMs],
      ['pexpiretime'],
      ...(asksForVersion ? [['memdb.versions'] as const] : []),
    ];
    const replies = await this.#commands.write(this.#stagingKey, all, isIndivisible);
    if (!isFirst) this.#requireOwn(Number(replies[0]));
    if (asksForVersion) this.#version = Number((replies.pop() as number[])[0]);
    this.#stagedUntilMs = Number(replies.at(-1));
    this.#writtenAtMs = this.#options.nowMs();
  }

  #requireOwn(stagedUntilMs: number): void {
    if (stagedUntilMs < 0) throw new CollectionError(STAGING_KEY_LOST);
    if (stagedUntilMs !== this.#stagedUntilMs) throw new CollectionError(STAGING_KEY_TAKEN);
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
      this.#requireOwn(stagedUntilMs);
      const adopt: KeyCommand = ['memdb.adopt', root, hash, this.#expiryMs(stagedUntilMs), Number(replaces)];
      const [adoption] = await this.#commands.write(this.#head.key, [seal === undefined ? adopt : [...adopt, seal]]);
      if (adoption !== Adoption.pulling) return adoption === Adoption.done;
    }
  }

  async #copyWithinDatabase(replaces: boolean): Promise<boolean> {
    const replies = await this.#commands.write(this.#stagingKey, [
      ...(this.#version === undefined ? [] : [[UNCHANGED, this.#version] as const]),
      ['persist'],
      ...expiryCommands(this.#head, this.#options.nowMs()),
      ['copy', this.#head.key, ...(replaces ? ['replace'] : [])],
      ['del'],
    ]);
    if (replies.length === 0 || replies[0] === 0) throw new CollectionError(STAGING_KEY_LOST);
    return replaces || replies.at(-2) === 1;
  }

  /** 0 for no expiry. A time to live is counted on the cluster's clock, which the staging key's expiry reveals. */
  #expiryMs(stagedUntilMs: number): number {
    const { expiresAtMs, isRelative } = this.#head;
    if (expiresAtMs === undefined) return 0;
    const skewMs = isRelative ? stagedUntilMs - this.#ttlMs - (this.#writtenAtMs ?? 0) : 0;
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
