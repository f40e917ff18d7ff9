import { showValue } from '../../terminal/value-text.js';
import { beginsKey, type SpacePart } from '../entry.js';
import { idOf } from '../key-address.js';
import { commitSpace } from './commit-space.js';
import { hasEmptySpaces, hasEnded } from './empty-spaces.js';
import { CollectionError, KeyCommands, orThrow } from './key-commands.js';
import { KeyWriter } from './key-writer.js';
import { type GuardOptions, SpaceGuard } from './space-guard.js';
import { StagedCollection } from './staged-collection.js';
import { spaceExpiryCommands } from './write-commands.js';
import { isItemError, type PartWriter, refusalOf, type WriteOptions } from './write-options.js';

export interface SpaceImportOptions extends Omit<WriteOptions, 'onRefused'>, GuardOptions {
  /** Called for a space with the number of its keys, or for one key of a merge. */
  readonly onRefusedKeys: (place: string, reason: string, keys: number) => void;
  /** Only asks the guard, and counts the keys that would be removed. */
  readonly isDryRun?: true;
}

/** What an import has done with spaces. All figures but the first count keys in them. */
export class SpaceCounts {
  spaces = 0;
  stored = 0;
  kept = 0;
  expired = 0;
  removed = 0;
}

/** Imports one space as its `SpaceGuard` decides, and counts its keys. A space that is refused stays as it was. */
export class SpaceImport implements PartWriter {
  readonly #options: SpaceImportOptions;
  readonly #counts: SpaceCounts;
  readonly #place: string;
  readonly #commands: KeyCommands;
  #guard: SpaceGuard | undefined;
  #staged: StagedCollection | undefined;
  /** The parts of a merge. They wait for the last, since a later line may cause the space to be left out. */
  readonly #waiting: SpacePart[] = [];
  #keys = 0;
  /** Why the space is refused. */
  #problem: string | undefined;

  constructor(options: SpaceImportOptions, counts: SpaceCounts, place: string) {
    this.#options = options;
    this.#counts = counts;
    this.#place = place;
    this.#commands = new KeyCommands(options.client, options.timeoutMs, 'space');
  }

  async add(part: SpacePart): Promise<undefined> {
    this.#keys += part.entries.filter(beginsKey).length;
    const isExpired = hasEnded(part, this.#options);
    try {
      if (isExpired) await this.discard();
      else if (this.#problem === undefined) await this.#take(part);
    } catch (error) {
      if (!isItemError(error)) throw error;
      this.#problem = refusalOf(part, error.message).message;
    }
    if (part.hasMore) return;
    this.#counts.expired += (part.expiredKeys ?? 0) + (isExpired ? this.#keys : 0);
    if (this.#problem !== undefined && !isExpired) this.#options.onRefusedKeys(this.#place, this.#problem, this.#keys);
  }

  async discard(): Promise<void> {
    const staged = this.#staged;
    this.#staged = undefined;
    await staged?.discard();
  }

  async #take(part: SpacePart): Promise<void> {
    const options = this.#options;
    const guard = this.#guard ?? (await SpaceGuard.open(options, part.key));
    this.#guard = guard;
    guard.add(part);
    const { action } = guard;
    if (part.entries.length === 0 && action !== 'merge' && action !== 'keep' && !hasEmptySpaces(options))
      throw new CollectionError('it has an expiry and no key, which needs cluster format 10');
    const removed = part.hasMore ? 0 : await guard.check(part).catch((error: unknown) => this.#giveUp(error));
    if (options.isDryRun) this.#counts.removed += removed;
    else if (action === 'keep') this.#counts.kept += part.hasMore ? 0 : this.#keys;
    else if (action === 'merge') await this.#merge(part);
    else if (await this.#writeWhole(part, action, guard)) this.#countStored(part, removed);
  }

  async #giveUp(error: unknown): Promise<never> {
    if (isItemError(error)) await this.discard();
    throw error;
  }

  /** Returns true once the space is stored. */
  async #writeWhole(part: SpacePart, action: 'create' | 'overwrite' | 'replace', guard: SpaceGuard): Promise<boolean> {
    const options = this.#options;
    if (options.unchanged?.has(idOf(part))) return !part.hasMore;
    let isStored = await commitSpace(this.#commands, part, action, options);
    if (isStored === undefined) {
      this.#staged ??= new StagedCollection(this.#commands, part, options);
      // A staged space can only take the place of the old one, with all that has been written there since the check.
      const confirm = action === 'overwrite' ? () => guard.confirm(part) : undefined;
      isStored = await this.#staged.add(part, action !== 'create', confirm);
    }
    if (isStored === false) throw new CollectionError('its name has been taken meanwhile; try again');
    return isStored === true;
  }

  #countStored({ unchangedKeys = 0 }: SpacePart, removed = 0): void {
    this.#counts.spaces += Number(this.#keys > unchangedKeys || this.#keys === 0);
    this.#counts.stored += this.#keys - unchangedKeys;
    this.#counts.removed += removed;
  }

  /** Writes the keys into the space in batches, as into an atomic database. */
  async #merge(part: SpacePart): Promise<void> {
    this.#waiting.push(part);
    if (part.hasMore) return;
    const { keepsExisting, nowMs, onRefusedKeys } = this.#options;
    const onRefused = (place: string, reason: string): void => onRefusedKeys(place, reason, 1);
    const writer = new KeyWriter({ ...this.#options, space: part.key, unchanged: undefined, onRefused });
    const place = `${this.#place}, in the space ${showValue(part.key)}`;
    for (const { entries } of this.#waiting) for (const entry of entries) await writer.add(entry, place);
    await writer.finish();
    const expiry = keepsExisting ? [] : spaceExpiryCommands(part, nowMs());
    if (expiry.length > 0) orThrow(await this.#commands.attempt(part.key, expiry, true));
    this.#counts.spaces += Number(writer.written > 0);
    this.#counts.stored += writer.written;
    this.#counts.kept += writer.kept;
  }
}
