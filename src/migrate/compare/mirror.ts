import { deleteKeys } from '@memdb/client/tools';
import { partsOf } from '../collection-part.js';
import type { EntryOrRejection, KeyEntry } from '../entry.js';
import { idOf, type KeyAddress, placeOf } from '../key-address.js';
import { KeyMap } from '../key-map.js';
import type { Selection } from '../selection.js';
import { partsOfSpace } from '../space-part.js';
import { withRetries } from '../target/attempt.js';
import { surplusKeys } from '../target/held-locks.js';
import { CollectionError } from '../target/key-commands.js';
import type { ReadOptions } from '../target/read-options.js';
import { besideStored, keyEntryOf } from '../target/whole-keys.js';
import { differenceOf, hasSameDeliveries } from './key-difference.js';

const DELETIONS_PER_REQUEST = 256;

const inParts = (entry: KeyEntry): KeyEntry[] => (entry.kind === 'key' ? [entry] : [...partsOf(entry, entry.elements)]);

/** Makes the chosen keys of the cluster equal to those of a source. */
export class Mirror {
  readonly #options: ReadOptions;
  /** The keys that the source has. */
  readonly #seen: KeyMap<true> = new KeyMap();
  /** False until the source was read to its end, and if a key of it is unknown. */
  isComplete = false;
  unchanged = 0;

  constructor(options: ReadOptions) {
    this.#options = options;
  }

  /** Passes on all lines but the keys that the cluster has as they are. */
  async *changes(lines: AsyncIterable<EntryOrRejection>): AsyncGenerator<EntryOrRejection, void, undefined> {
    let isComplete = true;
    for await (const [line, stored] of besideStored(this.#options, lines)) {
      const entry = keyEntryOf(line);
      if (entry === undefined) {
        if ('address' in line && line.address !== undefined) this.#seen.set(idOf(line.address), true);
        isComplete &&= !('reason' in line);
        yield line;
        continue;
      }
      const id = idOf(entry);
      // The write of an earlier line may be under way.
      const isFirst = this.#seen.get(id) === undefined;
      if (entry.expiresAtMs === undefined || entry.expiresAtMs > this.#options.nowMs()) this.#seen.set(id, true);
      const isKnown = isFirst && !(stored instanceof CollectionError);
      if (isKnown && differenceOf(entry, stored) === undefined && hasSameDeliveries(entry, stored)) this.unchanged++;
      else
        for (const part of entry.kind === 'space'
          ? partsOfSpace(entry, entry.entries.flatMap(inParts))
          : inParts(entry))
          yield { place: line.place, entry: part };
    }
    this.isComplete = isComplete;
  }

  /** Deletes the chosen keys that the source lacks, and returns their number. The source must be complete. */
  async removeOthers(selection: Selection): Promise<number> {
    const { client, timeoutMs } = this.#options;
    let removed = 0;
    const waiting = new Map<number, Uint8Array[]>();
    const remove = async (database: number, names: Uint8Array[]): Promise<void> => {
      removed += await withRetries(() => deleteKeys(client, database, names, { timeoutMs }));
      names.length = 0;
    };
    const isInSource = (address: KeyAddress): boolean => this.#seen.get(idOf(address)) !== undefined;
    for await (const address of surplusKeys(this.#options, selection, selection.mirrored, isInSource)) {
      const { database, name } = placeOf(address);
      const names = waiting.get(database) ?? [];
      waiting.set(database, names);
      if (names.push(name) === DELETIONS_PER_REQUEST) await remove(database, names);
    }
    for (const [database, names] of waiting) await remove(database, names);
    return removed;
  }
}
