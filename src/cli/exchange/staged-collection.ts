import { createHash } from 'node:crypto';
import { EXPIRES_AT_MS_MAX } from '@memdb/protocol';
import { Adoption, type RootReply } from '../../redis/commands/roots.js';
import type { CollectionHead, CollectionPart } from './collection-part.js';
import { CollectionError, isTooLarge, type KeyCommand, type KeyCommands } from './key-commands.js';
import { addCommands, expiryCommands, lastIdCommands } from './write-commands.js';

/** The names of staging keys begin so. */
const STAGING_PREFIX = 'memdb-staging:';
/** A staging key expires this long after its last write, so that an interrupted run leaves nothing behind. */
const STAGING_TTL_MS: number = 10 * 60_000;
const STAGING_KEY_LOST = 'the key under which it was being built has expired, or was evicted or deleted; try again';

/** A collection that is built under a staging key, and then appears at its own key in one write. */
export class StagedCollection {
  readonly #commands: KeyCommands;
  readonly #head: CollectionHead;
  readonly #nowMs: () => number;
  readonly #stagingKey: Uint8Array;
  /** The most elements in one request. It shrinks until the cluster's limits allow the requests. */
  #elementsMax: number = Number.POSITIVE_INFINITY;
  /** When the staging key was last written; undefined before its first write. */
  #writtenAtMs: number | undefined;

  /** `sequence` tells apart the collections of one run. */
  constructor(commands: KeyCommands, head: CollectionHead, sequence: number, nowMs: () => number) {
    this.#commands = commands;
    this.#head = head;
    this.#nowMs = nowMs;
    const name = createHash('sha256').update(`${nowMs()} ${sequence} `).update(head.key).digest('hex');
    this.#stagingKey = Buffer.from(STAGING_PREFIX + name.slice(0, 16));
  }

  async append(part: CollectionPart): Promise<void> {
    const { type, elements, hasMore } = part;
    for (let at = 0; at < elements.length; ) {
      const some = elements.slice(at, at + this.#elementsMax);
      try {
        await this.#write(addCommands(type, some), some.length === 1);
        at += some.length;
      } catch (error) {
        if (some.length === 1 || !isTooLarge(error)) throw error;
        this.#elementsMax = Math.ceil(some.length / 2);
      }
    }
    if (!hasMore && part.lastId !== undefined) await this.#write(lastIdCommands(part));
  }

  async #write(commands: readonly KeyCommand[], isIndivisible = false): Promise<void> {
    const isFirst = this.#writtenAtMs === undefined;
    const [existed] = await this.#commands.write(
      this.#stagingKey,
      [[isFirst ? 'del' : 'exists'], ...commands, ['pexpire', STAGING_TTL_MS]],
      isIndivisible,
    );
    if (!isFirst && existed === 0) throw new CollectionError(STAGING_KEY_LOST);
    this.#writtenAtMs = this.#nowMs();
  }

  /** Stores the collection at its key. Returns false if that key exists and must not be replaced. */
  async publish(replaces: boolean): Promise<boolean> {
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
      ...expiryCommands(this.#head, this.#nowMs()),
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
    await this.#commands.write(this.#stagingKey, [['del']]);
  }
}
