import { MemDbError } from '@memdb/client';
import { UNCHANGED } from '../../redis/proposer/sent-commands.js';
import { latin1 } from '../../terminal/value-text.js';
import type { CollectionPart } from '../collection-part.js';
import type { SpacePart } from '../entry.js';
import { follows, type Part } from '../entry.js';
import { idOf, type KeyAddress } from '../key-address.js';
import type { Words } from '../replies.js';
import { ATTEMPTS_MAX, withRetries } from './attempt.js';
import { commitSpace } from './commit-space.js';
import { isTooLarge, type KeyCommands } from './key-commands.js';
import { isPassing, ReplyLost } from './settled-relay.js';
import { StagedCollection } from './staged-collection.js';
import { isOneTransaction, replaceCommands } from './write-commands.js';
import { isItemError, type PartWriter, refusalOf, reportRefusal, type WriteOptions } from './write-options.js';
import { WriteWindow } from './write-window.js';

/** How many keys are written concurrently, if each has one part. */
const KEYS_IN_FLIGHT = 64;

/** A collection whose last part has not come yet. */
interface OpenCollection {
  last: Part;
  readonly place: string;
  /** Undefined if its parts are skipped, because the key is kept or the collection was refused. */
  staged: PartWriter | undefined;
}

/** Writes collections, or spaces if its commands run in those, so that each appears at its key whole, with its expiry, or not at all. */
export class CollectionWriter {
  readonly #options: WriteOptions;
  readonly #commands: KeyCommands;
  readonly #inFlight: Map<string, Promise<void>> = new Map();
  #open: OpenCollection | undefined;
  readonly #window: WriteWindow;
  #failure: unknown;
  written = 0;
  kept = 0;

  constructor(commands: KeyCommands, options: WriteOptions) {
    this.#options = options;
    this.#commands = commands;
    this.#window = new WriteWindow(KEYS_IN_FLIGHT, options);
  }

  /** Takes the next part. Waits while too much is in flight; rejects once any write has failed permanently. */
  async add(part: Part, place: string): Promise<void> {
    const open = this.#open;
    if (open !== undefined && follows(part, open.last)) {
      open.last = part;
      if (!part.hasMore) this.#open = undefined;
      return this.#stage(open);
    }
    await this.refuseUnfinished();
    if (part.number !== 1) {
      this.#refuse(part, place, `its part ${part.number} does not follow part ${part.number - 1}`);
      this.#open = part.hasMore ? { last: part, place, staged: undefined } : undefined;
      return;
    }
    await this.settle(part.key);
    while (this.#inFlight.size >= this.#window.size) await Promise.race(this.#inFlight.values());
    if (this.#failure !== undefined) throw this.#failure;
    if (part.hasMore) return this.#begin(part, place);
    const name = latin1(part.key);
    const work = this.#window
      .measure(() => this.#begin(part, place))
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => this.#inFlight.delete(name));
    this.#inFlight.set(name, work);
  }

  /** Whether no write is in flight. */
  get isIdle(): boolean {
    return this.#inFlight.size === 0;
  }

  /** Waits until no write of this key is in flight. */
  async settle(key: Uint8Array): Promise<void> {
    await this.#inFlight.get(latin1(key));
  }

  /** Gives up the collection that waits for its next part, if there is one. */
  async refuseUnfinished(): Promise<void> {
    const open = this.#open;
    await this.abandon();
    // The reader of a file has said why a space lacks its end.
    if (open?.staged !== undefined && open.last.kind !== 'space')
      this.#refuse(open.last, open.place, `its part ${open.last.number + 1} is missing`);
  }

  /** Like `refuseUnfinished`, without a word. */
  async abandon(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.staged?.discard();
  }

  /** Waits for all writes in flight. */
  async flush(): Promise<void> {
    await Promise.all(this.#inFlight.values());
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #begin(part: Part, place: string): Promise<void> {
    const open: OpenCollection = { last: part, place, staged: undefined };
    try {
      if (part.kind === 'space' && this.#options.beginSpace) open.staged = this.#options.beginSpace(place);
      else if (this.#options.unchanged?.has(idOf(part))) this.written++;
      else if (await this.#isKept(part.key)) {
        this.#keep(part);
        // An earlier run may have ended before it deleted its staging key.
        if (part.hasMore) await new StagedCollection(this.#commands, part, this.#options).discard();
      } else if (!(await this.#writeAtOnce(part)))
        open.staged = new StagedCollection(this.#commands, part, this.#options);
    } catch (error) {
      this.#refuseOrThrow(open, error);
    }
    if (part.hasMore) this.#open = open;
    await this.#stage(open);
  }

  async #stage(open: OpenCollection): Promise<void> {
    try {
      const isStored = await open.staged?.add(open.last, !this.#options.keepsExisting);
      if (isStored === true) this.written++;
      if (isStored === false) this.#keep(open.last);
    } catch (error) {
      open.staged = undefined;
      this.#refuseOrThrow(open, error);
    }
  }

  async #isKept(key: Uint8Array): Promise<boolean> {
    const { client, keepsExisting, timeoutMs } = this.#options;
    if (keepsExisting && this.#commands.atomic !== undefined)
      return (await this.#commands.read(key, [['exists']]))[0] === 1;
    return keepsExisting && withRetries(() => client.contains(key, { timeoutMs, consistency: 'quorum' }));
  }

  /** The guard that holds while a key of the databases 0 to 15 stays absent; undefined if it exists. */
  async #guardOfAbsent(key: Uint8Array): Promise<Words | undefined> {
    const { client, timeoutMs } = this.#options;
    try {
      const { bytes, stamp } = await withRetries(() => client.getVersion(key, { timeoutMs, consistency: 'serial' }));
      return bytes === undefined ? [UNCHANGED, stamp.counter, stamp.node, 0] : undefined;
    } catch (error) {
      if (error instanceof MemDbError && error.code === 'wrong-type') return undefined;
      throw error;
    }
  }

  /** Returns false, and changes nothing, if the key must be staged. */
  async #writeAtOnce(part: Part): Promise<boolean> {
    if (part.kind === 'space') return this.#commitSpace(part);
    const isWritten = isOneTransaction(part) && (await this.#writeInOneTransaction(part));
    if (isWritten) this.written++;
    return isWritten;
  }

  async #commitSpace(part: SpacePart): Promise<boolean> {
    const action = this.#options.keepsExisting ? 'create' : 'replace';
    const isStored = await commitSpace(this.#commands, part, action, this.#options);
    if (isStored === true) this.written++;
    if (isStored === false) this.#keep(part);
    return isStored !== undefined;
  }

  /** Returns false, and changes nothing, if the elements are too many for one request, or a key that must be kept has changed. */
  async #writeInOneTransaction(part: CollectionPart, attempt = 1): Promise<boolean> {
    const { keepsExisting, nowMs } = this.#options;
    try {
      const guard = keepsExisting ? await this.#guardOfAbsent(part.key) : undefined;
      if (keepsExisting && guard === undefined) return false;
      const replies = await this.#commands.writeIf(guard, part.key, replaceCommands(part, nowMs()));
      if (replies.length === 0) return attempt < ATTEMPTS_MAX && (await this.#writeInOneTransaction(part, attempt + 1));
      return true;
    } catch (error) {
      if (isTooLarge(error)) return false;
      if (isPassing(error) && attempt < ATTEMPTS_MAX) return this.#writeInOneTransaction(part, attempt + 1);
      throw error;
    }
  }

  #keep(address: KeyAddress): void {
    this.kept++;
    this.#options.onKept?.(address);
  }

  #refuseOrThrow({ last, place }: OpenCollection, error: unknown): void {
    const { onInDoubt } = this.#options;
    if (error instanceof ReplyLost && onInDoubt !== undefined) onInDoubt(last);
    else if (isItemError(error)) this.#refuse(last, place, error.message);
    else throw error;
  }

  #refuse(part: Part, place: string, reason: string): void {
    reportRefusal(this.#options, place, refusalOf(part, reason), part);
  }
}
