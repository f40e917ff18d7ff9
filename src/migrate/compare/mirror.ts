import { deleteKeys } from '@memdb/client/tools';
import { byteText } from '@memdb/protocol';
import { showValue } from '../../terminal/value-text.js';
import { partsOf } from '../collection-part.js';
import { beginsKey, type EntryOrRejection, type KeyEntry, type SpacePart } from '../entry.js';
import { idOf, type KeyAddress, placeOf } from '../key-address.js';
import { KeyMap } from '../key-map.js';
import type { Selection } from '../selection.js';
import type { Contents } from '../space-extras.js';
import { partsOfSpace } from '../space-part.js';
import { withRetries } from '../target/attempt.js';
import { surplusKeys } from '../target/held-locks.js';
import { CollectionError } from '../target/key-commands.js';
import type { ReadOptions } from '../target/read-options.js';
import { hasEnded } from '../target/space-formats.js';
import { besideStored, keyEntryOf, type StoredKey } from '../target/whole-keys.js';
import { HeldParts } from './held-parts.js';
import { differencesOfExtras, extrasById, isUnchanged, keysByName, outerDifference } from './key-difference.js';

const DELETIONS_PER_REQUEST = 256;

const UNKNOWN = new CollectionError('an earlier line has the same key');

const inParts = (entry: KeyEntry): KeyEntry[] => (entry.kind === 'key' ? [entry] : [...partsOf(entry, entry.elements)]);

/** Makes the chosen keys of the cluster equal to those of a source. Each key in a space counts as a key. */
export class Mirror {
  readonly #options: ReadOptions;
  /** The keys that the source has. */
  readonly #seen: KeyMap<true> = new KeyMap();
  /** The spaces whose write would remove keys or extras. Like any removal, that waits until the whole source is read. */
  readonly #held: HeldParts;
  /** False until the source was read to its end, and if a key of it is unknown. */
  isComplete = false;
  unchanged = 0;

  constructor(options: ReadOptions) {
    this.#options = options;
    this.#held = new HeldParts(options.spool);
  }

  /** Passes on all lines but the keys that the cluster has as they are. Its spaces must replace those of the cluster. */
  async *changes(lines: AsyncIterable<EntryOrRejection>): AsyncGenerator<EntryOrRejection, void, undefined> {
    let isComplete = true;
    for await (const [line, found] of besideStored(this.#options, lines)) {
      const [{ place }, entry] = [line, keyEntryOf(line)];
      if (entry === undefined) {
        if ('address' in line && line.address !== undefined) this.#seen.set(idOf(line.address), true);
        isComplete &&= !('reason' in line);
        yield line;
        continue;
      }
      const id = idOf(entry);
      // The write of an earlier line may be under way.
      const stored = this.#seen.get(id) ? UNKNOWN : found;
      const isExpired = hasEnded(entry, this.#options);
      if (!isExpired) this.#seen.set(id, true);
      if (entry.kind === 'space') yield* isExpired ? [line] : this.#changesOfSpace(place, entry, stored);
      else if (!(stored instanceof CollectionError) && isUnchanged(entry, stored)) this.unchanged++;
      else for (const part of inParts(entry)) yield { place, entry: part };
    }
    this.isComplete = isComplete;
    yield* isComplete ? this.#releaseHeld() : this.#refuseHeld();
  }

  *#changesOfSpace(place: string, space: SpacePart, found: StoredKey): Generator<EntryOrRejection, void> {
    const isKnown = !(found instanceof CollectionError);
    const stored = isKnown ? found : undefined;
    const others = keysByName(stored);
    const unchangedKeys = space.entries.filter((entry) => isUnchanged(entry, others.get(byteText(entry.key)))).length;
    const shared = space.entries.filter(({ key }) => others.has(byteText(key))).length;
    const extras = extrasById(space);
    const losesExtras = extrasById(stored)
      .keys()
      .some((id) => !extras.has(id));
    const removes =
      !isKnown || others.size > shared || losesExtras || (stored !== undefined && stored.kind !== 'space');
    if (!removes) this.unchanged += unchangedKeys;
    const hasSameKeys = !removes && unchangedKeys === space.entries.length;
    if (hasSameKeys && (outerDifference(space, stored) ?? differencesOfExtras(space, stored)[0]) === undefined) {
      // The keys that have expired are still to be counted.
      if (space.expiredKeys) yield { place, entry: { ...space, expiresAtMs: undefined, entries: [], extras: [] } };
      return;
    }
    for (const part of partsOfSpace(space, space.entries.flatMap(inParts), space.extras)) {
      const line = { place, entry: { ...part, unchangedKeys } };
      if (removes) this.#held.add(line);
      else yield line;
    }
  }

  *#releaseHeld(): Generator<EntryOrRejection, void> {
    for (const line of this.#held) {
      if (!line.entry.hasMore) this.unchanged += line.entry.unchangedKeys ?? 0;
      yield line;
    }
  }

  *#refuseHeld(): Generator<EntryOrRejection, void> {
    let keys = 0;
    for (const { place, entry } of this.#held) {
      keys = (entry.number === 1 ? 0 : keys) + entry.entries.filter(beginsKey).length;
      const reason = `the space ${showValue(entry.key)} is not stored: that would remove keys, jobs or indexes, and the source was not read completely`;
      if (!entry.hasMore) yield { place, reason, keys };
    }
  }

  /** Tells `onRemoved` what `removeOthers` would remove. */
  async countOthers(selection: Selection, onRemoved: (contents: Contents) => void): Promise<void> {
    for await (const { size } of this.#others(selection)) onRemoved(size ?? { keys: 1 });
  }

  /** Deletes the chosen keys and spaces that the source lacks, and tells `onRemoved`. The source must be complete. */
  async removeOthers(selection: Selection, onRemoved: (contents: Contents) => void): Promise<void> {
    const { client, timeoutMs } = this.#options;
    const waiting = new Map<number, Uint8Array[]>();
    const remove = async (database: number, names: Uint8Array[]): Promise<void> => {
      onRemoved({ keys: await withRetries(() => deleteKeys(client, database, names, { timeoutMs })) });
      names.length = 0;
    };
    for await (const address of this.#others(selection)) {
      const { database, name } = placeOf(address);
      // The deletion counts a space as one key.
      if (address.size !== undefined) onRemoved({ ...address.size, keys: address.size.keys - 1 });
      const names = waiting.getOrInsert(database, []);
      if (names.push(name) === DELETIONS_PER_REQUEST) await remove(database, names);
    }
    for (const [database, names] of waiting) await remove(database, names);
  }

  #others(selection: Selection): ReturnType<typeof surplusKeys> {
    const isInSource = (address: KeyAddress): boolean => this.#seen.get(idOf(address)) !== undefined;
    return surplusKeys(this.#options, selection, selection.mirrored, isInSource);
  }
}
