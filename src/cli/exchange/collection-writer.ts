import { MemDbError } from '@memdb/client';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { latin1, showValue } from '../../terminal/value-text.js';
import { withRetries } from './attempt.js';
import { type BulkWriterOptions, ITEM_ERRORS } from './bulk-writer.js';
import type { CollectionPart } from './collection-part.js';
import type { StringEntry } from './entry.js';
import { type AtomicTarget, CollectionError, isTooLarge, type KeyCommand, KeyCommands } from './key-commands.js';
import { StagedCollection } from './staged-collection.js';
import { addCommands, expiryCommands, lastIdCommands } from './write-commands.js';

/** How many keys are written concurrently, if each takes one step. */
const KEYS_IN_FLIGHT = 32;

interface TypedKey {
  readonly key: Uint8Array;
  readonly type: string;
}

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
  #failure: unknown;
  written = 0;
  kept = 0;

  /** With `atomic`, all keys go into that atomic database. */
  constructor(options: BulkWriterOptions, atomic?: AtomicTarget) {
    this.#options = options;
    this.#commands = new KeyCommands(options.client, options.timeoutMs, atomic);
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
    await this.#makeRoomFor(part.key);
    if (part.hasMore) return this.#begin(part, place);
    this.#track(part.key, this.#begin(part, place));
  }

  /** Like `add`, for a string of an atomic database, which no plain write can reach. */
  async addString(entry: StringEntry, place: string): Promise<void> {
    await this.refuseUnfinished();
    await this.#makeRoomFor(entry.key);
    // The caller may reuse the entry's bytes.
    const own = { ...entry, key: Uint8Array.from(entry.key), value: Uint8Array.from(entry.value) };
    this.#track(own.key, this.#writeString(own, place));
  }

  async #makeRoomFor(key: Uint8Array): Promise<void> {
    await this.settle(key);
    while (this.#inFlight.size >= KEYS_IN_FLIGHT) await Promise.race(this.#inFlight.values());
    if (this.#failure !== undefined) throw this.#failure;
  }

  #track(key: Uint8Array, write: Promise<void>): void {
    const name = latin1(key);
    const work = write
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => this.#inFlight.delete(name));
    this.#inFlight.set(name, work);
  }

  async #writeString(entry: StringEntry, place: string): Promise<void> {
    const { keepsExisting, nowMs } = this.#options;
    const expiry = expiryCommands(entry, nowMs()).flatMap(([name, ms]) => [name === 'pexpire' ? 'px' : 'pxat', ms]);
    try {
      const set: KeyCommand = ['set', entry.value, ...expiry, ...(keepsExisting ? ['nx'] : [])];
      const [reply] = await this.#commands.write(entry.key, [set]);
      if (reply === null) this.kept++;
      else this.written++;
    } catch (error) {
      this.#refuseOrThrow({ last: { key: entry.key, type: 'string' }, place }, error);
    }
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
      await staged.append(last);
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
    if (keepsExisting && this.#commands.atomic !== undefined)
      return (await this.#commands.read(key, [['exists']]))[0] === 1;
    return keepsExisting && withRetries(() => client.contains(key, { timeoutMs, consistency: 'quorum' }));
  }

  /** Returns false, and changes nothing, if the elements are too many for one request. */
  async #writeInOneStep(part: CollectionPart): Promise<boolean> {
    const commands: KeyCommand[] = [
      ['del'],
      ...addCommands(part.type, part.elements),
      ...lastIdCommands(part),
      ...expiryCommands(part, this.#options.nowMs()),
    ];
    try {
      await this.#commands.write(part.key, commands, part.elements.length === 1);
      return true;
    } catch (error) {
      if (part.elements.length > 1 && isTooLarge(error)) return false;
      throw error;
    }
  }

  #refuseOrThrow({ last, place }: { readonly last: TypedKey; readonly place: string }, error: unknown): void {
    const isOfItem = error instanceof MemDbError && (ITEM_ERRORS.has(error.code) || isTooLarge(error));
    if (!isOfItem && !(error instanceof CollectionError)) throw error;
    this.#refuse(last, place, (error as Error).message);
  }

  #refuse({ key, type }: TypedKey, place: string, reason: string): void {
    const message = `the ${type} ${showValue(key)} is not stored: ${reason}`;
    if (this.#options.onRefused === undefined) throw new CliError('collection-refused', ExitCode.failed, message);
    this.#options.onRefused(place, message);
  }
}

function follows(part: CollectionPart, before: CollectionPart): boolean {
  return part.number === before.number + 1 && part.type === before.type && Buffer.compare(part.key, before.key) === 0;
}
