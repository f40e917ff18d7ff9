import { MemDbError } from '@memdb/client';
import { lifetimeUntil } from '@memdb/protocol';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { latin1, showValue } from '../../terminal/value-text.js';
import { withRetries } from './attempt.js';
import { type BulkWriterOptions, ITEM_ERRORS } from './bulk-writer.js';
import type { CollectionPart } from './collection-part.js';
import { CollectionError, type KeyCommand, KeyCommands } from './key-commands.js';
import { addCommand, isTooLarge, STAGING_PREFIX, StagedCollection } from './staged-collection.js';

/** How many collections of one part are written concurrently. */
const COLLECTIONS_IN_FLIGHT = 32;

/** A collection whose last part has not come yet. */
interface OpenCollection {
  last: CollectionPart;
  readonly place: string;
  /** Undefined if its parts are skipped, because the key is kept or the collection was refused. */
  staged: StagedCollection | undefined;
}

/** Writes collections so that each appears at its key whole, with its expiry, or not at all. */
export class CollectionWriter {
  readonly #options: BulkWriterOptions;
  readonly #commands: KeyCommands;
  readonly #inFlight: Map<string, Promise<void>> = new Map();
  #open: OpenCollection | undefined;
  #stagedCount = 0;
  /** The length of the longest argument that the cluster is known to accept. */
  #acceptedBytes = 0;
  #failure: unknown;
  written = 0;
  kept = 0;

  constructor(options: BulkWriterOptions) {
    this.#options = options;
    this.#commands = new KeyCommands(options.client, options.timeoutMs);
  }

  /** Takes the next part. Waits while too much is in flight; rejects once any write has failed permanently. */
  async add(part: CollectionPart, place: string): Promise<void> {
    const open = this.#open;
    if (open !== undefined && follows(part, open.last)) return this.#continue(open, part);
    await this.refuseUnfinished();
    if (part.number !== 1) {
      this.#refuse(part, place, `its part ${part.number} does not follow part ${part.number - 1}`);
      this.#open = part.hasMore ? { last: part, place, staged: undefined } : undefined;
      return;
    }
    await this.settle(part.key);
    while (this.#inFlight.size >= COLLECTIONS_IN_FLIGHT) await Promise.race(this.#inFlight.values());
    if (this.#failure !== undefined) throw this.#failure;
    if (part.hasMore) return this.#begin(part, place);
    const name = latin1(part.key);
    const work = this.#begin(part, place)
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => this.#inFlight.delete(name));
    this.#inFlight.set(name, work);
  }

  /** Whether no collection is being written, or waits for a part. */
  get isIdle(): boolean {
    return this.#open === undefined && this.#inFlight.size === 0;
  }

  /** Waits until no write of this key is in flight. */
  async settle(key: Uint8Array): Promise<void> {
    await this.#inFlight.get(latin1(key));
  }

  /** Gives up the collection that waits for its next part, if there is one. */
  async refuseUnfinished(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    if (open?.staged === undefined) return;
    await open.staged.discard();
    this.#refuse(open.last, open.place, `its part ${open.last.number + 1} is missing`);
  }

  async finish(): Promise<void> {
    await this.refuseUnfinished();
    await Promise.all(this.#inFlight.values());
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #begin(part: CollectionPart, place: string): Promise<void> {
    const open: OpenCollection = { last: part, place, staged: undefined };
    try {
      if (await this.#isKept(part.key)) this.kept++;
      else if (!part.hasMore && (await this.#writeInOneStep(part))) this.written++;
      else open.staged = new StagedCollection(this.#commands, part, ++this.#stagedCount, this.#options.nowMs);
    } catch (error) {
      this.#refuseOrThrow(open, error);
    }
    if (part.hasMore) this.#open = open;
    await this.#stage(open);
  }

  #continue(open: OpenCollection, part: CollectionPart): Promise<void> {
    open.last = part;
    if (!part.hasMore) this.#open = undefined;
    return this.#stage(open);
  }

  /** Adds the latest part to the staging key, and publishes the collection after its last part. */
  async #stage(open: OpenCollection): Promise<void> {
    const { staged, last } = open;
    if (staged === undefined) return;
    try {
      await staged.append(last.elements);
      if (last.hasMore) return;
      if (await staged.publish(!this.#options.keepsExisting)) this.written++;
      else this.kept++;
    } catch (error) {
      open.staged = undefined;
      // The first error says more. A staging key that stays expires by itself.
      await staged.discard().catch(() => {});
      this.#refuseOrThrow(open, error);
      return;
    }
    await staged.discard();
  }

  async #isKept(key: Uint8Array): Promise<boolean> {
    const { client, keepsExisting, timeoutMs } = this.#options;
    return keepsExisting && withRetries(() => client.contains(key, { timeoutMs, consistency: 'quorum' }));
  }

  /** Returns false, and changes nothing, if the elements are too many for one request. */
  async #writeInOneStep(part: CollectionPart): Promise<boolean> {
    const commands: KeyCommand[] = [['del'], addCommand(part.type, part.elements), ...this.#expiryCommands(part)];
    await this.#requireAccepted(commands);
    try {
      await this.#commands.write(part.key, commands);
      return true;
    } catch (error) {
      if (part.elements.length > 1 && isTooLarge(error)) return false;
      throw error;
    }
  }

  #expiryCommands({ expiresAtMs, isRelative }: CollectionPart): KeyCommand[] {
    if (expiresAtMs === undefined) return [];
    const lifetime = lifetimeUntil(expiresAtMs, !isRelative, this.#options.nowMs());
    return ['ttlMs' in lifetime ? ['pexpire', lifetime.ttlMs] : ['pexpireat', lifetime.expiresAt.getTime()]];
  }

  /** Tries the longest argument in a read. In the write, it would be refused only after the key was deleted. */
  async #requireAccepted(commands: readonly KeyCommand[]): Promise<void> {
    let longest = '';
    for (const word of commands.flat()) if (`${word}`.length > longest.length) longest = `${word}`;
    if (longest.length <= this.#acceptedBytes) return;
    await this.#commands.read(Buffer.from(STAGING_PREFIX), [['sismember', longest]]);
    this.#acceptedBytes = Math.max(this.#acceptedBytes, longest.length);
  }

  #refuseOrThrow({ last, place }: OpenCollection, error: unknown): void {
    const isOfItem = error instanceof MemDbError && (ITEM_ERRORS.has(error.code) || isTooLarge(error));
    if (!isOfItem && !(error instanceof CollectionError)) throw error;
    this.#refuse(last, place, (error as Error).message);
  }

  #refuse({ key, type }: CollectionPart, place: string, reason: string): void {
    const message = `the ${type} ${showValue(key)} is not stored: ${reason}`;
    if (this.#options.onRefused === undefined) throw new CliError('collection-refused', ExitCode.failed, message);
    this.#options.onRefused(place, message);
  }
}

function follows(part: CollectionPart, before: CollectionPart): boolean {
  return part.number === before.number + 1 && part.type === before.type && Buffer.compare(part.key, before.key) === 0;
}
