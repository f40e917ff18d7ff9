import { showValue } from '../../terminal/value-text.js';
import { beginsKey, type SpacePart } from '../entry.js';
import { idOf } from '../key-address.js';
import { type Contents, ExtraCounts } from '../space-extras.js';
import { commitSpace } from './commit-space.js';
import { ExtrasMerge } from './extras-merge.js';
import { CollectionError, KeyCommands } from './key-commands.js';
import { KeyWriter } from './key-writer.js';
import { hasEnded, requireFormat } from './space-formats.js';
import { type GuardOptions, SpaceGuard } from './space-guard.js';
import { StagedCollection } from './staged-collection.js';
import { isItemError, type PartWriter, refusalOf, type WriteOptions } from './write-options.js';

export interface SpaceImportOptions extends Omit<WriteOptions, 'onRefused'>, GuardOptions {
  /** Called for a space with the number of its keys, or for one key of a merge. */
  readonly onRefusedKeys: (place: string, reason: string, keys: number) => void;
  /** Only asks the guard, and counts what would be removed. */
  readonly isDryRun?: true;
}

/** What an import has done with spaces. All numbers but the first count keys in them. */
export class SpaceCounts {
  spaces = 0;
  stored = 0;
  kept = 0;
  expired = 0;
  removed = 0;
  readonly extras: ImportedExtras = { stored: new ExtraCounts(), kept: new ExtraCounts(), removed: new ExtraCounts() };

  addRemoved(contents: Contents): void {
    this.removed += contents.keys ?? 0;
    this.extras.removed.add(contents);
  }
}

export type ImportedExtras = Readonly<Record<'stored' | 'kept' | 'removed', ExtraCounts>>;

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
  readonly #extras: ExtraCounts = new ExtraCounts();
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
    this.#extras.add(ExtraCounts.of(part.extras));
    const isExpired = hasEnded(part, this.#options);
    try {
      if (isExpired) await this.discard();
      else if (this.#problem === undefined) await this.#take(part);
    } catch (error) {
      if (!isItemError(error)) throw error;
      this.#problem = refusalOf(part, error.message).message;
      await this.discard();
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
    requireFormat(part, options, action !== 'merge' && action !== 'keep');
    const removed = part.hasMore ? {} : await guard.check(part);
    if (options.isDryRun) this.#counts.addRemoved(removed);
    else if (action === 'merge') await this.#merge(part);
    else if (action !== 'keep') {
      if (await this.#writeWhole(part, action, guard)) this.#countStored(part, removed);
    } else if (!part.hasMore) {
      this.#counts.kept += this.#keys;
      this.#counts.extras.kept.add(this.#extras);
    }
  }

  /** Returns true once the space is stored. */
  async #writeWhole(part: SpacePart, action: 'create' | 'overwrite' | 'replace', guard: SpaceGuard): Promise<boolean> {
    const options = this.#options;
    if (options.unchanged?.has(idOf(part))) return !part.hasMore;
    // A space that is staged or has extras can only take the place of the old one, with all that has been written there since the check.
    const confirm = action === 'overwrite' ? () => guard.confirm(part) : undefined;
    let isStored = await commitSpace(
      this.#commands,
      part,
      action,
      options,
      part.extras.length > 0 ? confirm : undefined,
    );
    if (isStored === undefined) {
      this.#staged ??= new StagedCollection(this.#commands, part, options);
      isStored = await this.#staged.add(part, action !== 'create', confirm).catch((error: unknown) => {
        this.#staged = undefined;
        throw error;
      });
    }
    if (isStored === false) throw new CollectionError('its name has been taken meanwhile; try again');
    return isStored === true;
  }

  #countStored({ unchangedKeys = 0 }: SpacePart, removed: Contents): void {
    this.#counts.spaces += Number(this.#keys > unchangedKeys || this.#keys === 0 || this.#extras.total > 0);
    this.#counts.stored += this.#keys - unchangedKeys;
    this.#counts.extras.stored.add(this.#extras);
    this.#counts.addRemoved(removed);
  }

  /** Writes the keys into the space in batches, as into an atomic database, and then the extras that it lacks. The file's expiry would end its other keys too. */
  async #merge(part: SpacePart): Promise<void> {
    this.#waiting.push(part);
    if (part.hasMore) return;
    const { onRefusedKeys } = this.#options;
    const onRefused = (place: string, reason: string): void => onRefusedKeys(place, reason, 1);
    const writer = new KeyWriter({ ...this.#options, space: part.key, unchanged: undefined, onRefused });
    const place = `${this.#place}, in the space ${showValue(part.key)}`;
    for (const { entries } of this.#waiting) for (const entry of entries) await writer.add(entry, place);
    await writer.finish();
    const extras = new ExtrasMerge(this.#options, part.key, (subject, reason) =>
      onRefused(place, `${subject} is not stored: ${reason}`),
    );
    for (const waiting of this.#waiting) await extras.add(waiting.extras);
    this.#counts.extras.stored.add(extras.written);
    this.#counts.extras.kept.add(extras.kept);
    this.#counts.spaces += Number(writer.written + extras.written.total > 0);
    this.#counts.stored += writer.written;
    this.#counts.kept += writer.kept;
  }
}
