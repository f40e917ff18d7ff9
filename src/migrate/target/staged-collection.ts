import { createHash } from 'node:crypto';
import { MemDbError } from '@memdb/client';
import { STAGING_PREFIX } from '@memdb/client/tools';
import { EXPIRES_AT_MS_MAX, type RespValue, SpaceCommand, TYPE_DESCRIPTORS } from '@memdb/protocol';
import { Adoption, type RootReply } from '../../redis/commands/keys/roots.js';
import { UNCHANGED } from '../../redis/proposer/sent-commands.js';
import type { CollectionPart } from '../collection-part.js';
import type { Part, SpacePart } from '../entry.js';
import { addressIn, type KeyAddress, placeOf } from '../key-address.js';
import type { Words } from '../replies.js';
import { withRetries } from './attempt.js';
import { CollectionError, isTooLarge, type KeyCommand, type KeyCommands, orThrow, withKey } from './key-commands.js';
import { ReplyLost } from './settled-relay.js';
import {
  addCommands,
  buildIndex,
  commitOf,
  expiryCommands,
  groupCommands,
  innerCommands,
  lastIdCommands,
  loadCommands,
} from './write-commands.js';
import type { WriteOptions } from './write-options.js';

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

/** The commands on a staging key as a whole. */
interface WholeKeyCommands {
  readonly remove: Words;
  readonly expire: (ttlMs: number) => Words;
  readonly readExpiry: Words;
  /** Negative if the key is absent. */
  readonly expiryOf: (reply: RespValue) => number;
}

const OF_SPACE: WholeKeyCommands = {
  remove: [SpaceCommand.drop],
  expire: (ttlMs) => [SpaceCommand.expire, 'px', ttlMs],
  readExpiry: [SpaceCommand.size],
  expiryOf: (reply) => Number((reply as RespValue[])[2]) || -1,
};

const ofCollection = (key: Uint8Array): WholeKeyCommands => ({
  remove: ['del', key],
  expire: (ttlMs) => ['pexpire', key, ttlMs],
  readExpiry: ['pexpiretime', key],
  expiryOf: Number,
});

/** Runs a write of a space. If its key has another value, it deletes that first, or without `replaces` returns undefined. */
export async function overOtherValue<Result>(
  key: Uint8Array,
  replaces: boolean,
  { client, timeoutMs }: WriteOptions,
  write: () => Promise<Result>,
): Promise<Result | undefined> {
  try {
    return await write();
  } catch (error) {
    if (!(error instanceof MemDbError && error.code === 'wrong-type')) throw error;
    if (!replaces) return undefined;
    await withRetries(() => client.delete(key, { timeoutMs, consistency: 'serial' }));
    return write();
  }
}

export type BeforeStoring = () => Promise<Words | undefined>;
/** Stands for the reply to a write whose guard did not hold. */
const CHANGED: RespValue = { status: 'changed' };

/**
 * A collection or a space that is built under a staging key, and then appears at its own key in one write. Each write gives the staging
 * key another expiry, and each run has a time to live of its own. So a run notices by the expiry that another one has written.
 */
export class StagedCollection {
  readonly #commands: KeyCommands;
  #head: Omit<Part, 'elements' | 'entries'>;
  readonly #options: WriteOptions;
  readonly #stagingKey: Uint8Array;
  readonly #whole: WholeKeyCommands;
  /** The most items in one request. It shrinks until the cluster's limits allow the requests. */
  #itemsMax: number = ITEMS_PER_REQUEST;
  /** When the staging key was last written; undefined before its first write. */
  #writtenAtMs: number | undefined;
  /** The expiry that the last write has given it, and in an atomic database its version. */
  #stagedUntilMs = 0;
  #version: number | undefined;
  readonly #ttlMs: number;

  constructor(commands: KeyCommands, head: Part, options: WriteOptions) {
    this.#commands = commands;
    this.#head = head;
    this.#options = options;
    this.#stagingKey = stagingAddressOf(head, options.stagingPrefix).key;
    this.#whole = commands.isInSpace ? OF_SPACE : ofCollection(this.#stagingKey);
    this.#ttlMs =
      STAGING_TTL_MS - (createHash('sha256').update(`${options.nowMs()}`).digest().readUInt32LE() % TTL_SPREAD_MS);
  }

  /**
   * Adds the next part. After the last one it stores the collection at its key, and returns true; or false if that key
   * exists and `replaces` is not set. After an error the collection is given up. `beforeStoring` is awaited just before
   * each attempt to store a space. It may throw, or return a guard for that attempt.
   */
  async add(part: Part, replaces: boolean, beforeStoring?: BeforeStoring): Promise<boolean | undefined> {
    if (part.kind === 'space') this.#head = part;
    try {
      await (part.kind === 'space' ? this.#addToSpace(part) : this.#addElements(this.#stagingKey, part));
      if (part.hasMore) return undefined;
      const isStored = await this.#publish(replaces, beforeStoring);
      await this.discard();
      return isStored;
    } catch (error) {
      // The first error says more. A staging key that stays expires by itself.
      await this.discard().catch(() => {});
      throw error;
    }
  }

  async #addElements(key: Uint8Array, part: CollectionPart): Promise<void> {
    const { type, elements, hasMore, groups = [] } = part;
    const named = (some: readonly KeyCommand[]): Words[] => withKey(key, some);
    if (TYPE_DESCRIPTORS[type].mayBeEmpty && elements.length === 0) await this.#write(named(addCommands(type, [])));
    await this.#writeAll(elements, (some) => named(addCommands(type, some)));
    if (hasMore) return;
    await this.#writeAll(lastIdCommands(part), named);
    await this.#writeAll(
      groups.flatMap((group) => [...groupCommands(group)]),
      named,
    );
  }

  async #addToSpace(part: SpacePart): Promise<void> {
    if (part.entries.length > 0) await this.#addKeys(part);
    await this.#writeAll(loadCommands(part.extras), (some) => [commitOf(some)]);
    for (const extra of part.extras)
      if (extra.kind === 'index') await buildIndex(extra, (commands) => this.#write(commands));
  }

  /** Keys share requests. A collection that is too large for one is written element by element. */
  async #addKeys({ entries }: Pick<SpacePart, 'entries'>): Promise<void> {
    const [first, { nowMs }] = [entries[0], this.#options];
    try {
      const commands = entries.flatMap((entry) => innerCommands(entry, nowMs()));
      await this.#write(commands, entries.length === 1 && first.kind === 'key');
      return;
    } catch (error) {
      if (!isTooLarge(error)) throw error;
      if (entries.length > 1) {
        await this.#addKeys({ entries: entries.slice(0, entries.length >> 1) });
        return this.#addKeys({ entries: entries.slice(entries.length >> 1) });
      }
      if (first.kind === 'key') throw error;
    }
    if (first.number === 1) await this.#write([['del', first.key]]);
    await this.#addElements(first.key, first);
    if (!first.hasMore) await this.#write(withKey(first.key, expiryCommands(first, nowMs())));
  }

  async #writeAll<Item>(
    items: readonly Item[],
    commandsOf: (some: readonly Item[]) => readonly Words[],
  ): Promise<void> {
    for (let at = 0; at < items.length;) {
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
    }
  }

  /** Returns the replies to the commands. */
  async #write(commands: readonly Words[], isIndivisible = false): Promise<RespValue[]> {
    const isFirst = this.#writtenAtMs === undefined;
    const { atomic } = this.#commands;
    const asksForVersion = atomic !== undefined && atomic.markerVersion === undefined;
    const { remove, expire, readExpiry, expiryOf } = this.#whole;
    const all: Words[] = [
      isFirst ? remove : readExpiry,
      ...commands,
      expire(this.#ttlMs),
      readExpiry,
      ...(asksForVersion ? [['memdb.versions', this.#stagingKey]] : []),
    ];
    const replies = orThrow(await this.#commands.attempt(this.#stagingKey, all, true, isIndivisible));
    if (!isFirst) this.#requireOwn(expiryOf(replies[0]));
    if (asksForVersion) this.#version = Number((replies.pop() as number[])[0]);
    this.#stagedUntilMs = expiryOf(replies[replies.length - 1]);
    // All that it has got so far may have expired.
    this.#writtenAtMs = this.#stagedUntilMs < 0 ? undefined : this.#options.nowMs();
    // The key keeps a reply for each command, which takes room until a short write tells it that they have arrived.
    if (commands.length > KEPT_REPLIES_MAX) await this.#write([]);
    return replies.slice(1, 1 + commands.length);
  }

  #requireOwn(stagedUntilMs: number): void {
    if (stagedUntilMs < 0) throw new CollectionError(STAGING_KEY_LOST);
    if (stagedUntilMs !== this.#stagedUntilMs) throw new CollectionError(STAGING_KEY_TAKEN);
  }

  /** Stores the collection at its key. Returns false if that key exists and must not be replaced. */
  async #publish(replaces: boolean, beforeStoring?: BeforeStoring): Promise<boolean> {
    const { key } = this.#head;
    // All fields of a hash, or all keys of a space, may have expired.
    while (this.#writtenAtMs === undefined) {
      const guard = await beforeStoring?.();
      const remove = this.#commands.isInSpace ? OF_SPACE.remove : ['del', key];
      const reply = replaces ? await this.#writeAtKey(remove, true, guard) : undefined;
      if (reply !== CHANGED) return reply !== undefined;
    }
    if (this.#commands.atomic !== undefined) return this.#copyWithinDatabase(replaces);
    // The key's replicas may have to pull the pages first. The expiry of the staging key limits the wait.
    for (;;) {
      const [reply] = await this.#commands.read(this.#stagingKey, [['memdb.root']]);
      const [root, hash, , , stagedUntilMs, seal] = reply as RootReply;
      if (root === undefined) throw new CollectionError(STAGING_KEY_LOST);
      this.#requireOwn(stagedUntilMs);
      const adopt = ['memdb.adopt', key, root, hash, this.#expiryMs(stagedUntilMs), Number(replaces)];
      const guard = await beforeStoring?.();
      const adoption = await this.#writeAtKey(seal === undefined ? adopt : [...adopt, seal], replaces, guard);
      if (adoption !== Adoption.pulling && adoption !== CHANGED) return adoption === Adoption.done;
    }
  }

  /** Undefined if the key of a space has another value, which stays. */
  async #writeAtKey(command: Words, replaces: boolean, guard: Words | undefined): Promise<RespValue | undefined> {
    const { key } = this.#head;
    const write = async (): Promise<RespValue> =>
      orThrow(await this.#commands.attempt(key, guard ? [guard, command] : [command], true))[0] ?? CHANGED;
    return this.#commands.isInSpace ? overOtherValue(key, replaces, this.#options, write) : write();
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
      orThrow(await this.#commands.attempt(this.#stagingKey, [this.#whole.remove], true));
    } catch (error) {
      // If it has stayed, it expires.
      if (!(error instanceof ReplyLost)) throw error;
    }
  }
}
