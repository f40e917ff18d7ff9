import { beginsKey, type SpacePart } from '../../migrate/entry.js';
import type { KeyAddress } from '../../migrate/key-address.js';
import { hasEmptySpaces } from '../../migrate/target/empty-spaces.js';
import { CollectionError } from '../../migrate/target/key-commands.js';
import { KeyWriter } from '../../migrate/target/key-writer.js';
import type { PartWriter, WriteOptions } from '../../migrate/target/write-options.js';

export interface SpaceOptions extends WriteOptions {
  /** A space that is kept gets the keys that it lacks. */
  readonly mergesSpaces?: boolean | undefined;
  /** Called for each key of a merge that the cluster refuses. */
  readonly onRefusedKey: (space: SpacePart, key: Uint8Array, reason: string) => void;
  /** Gets the numbers of keys that are written, and that stay as they are. */
  readonly onDone: (written: number, kept: number) => void;
}

/** Writes one space of a backup as a whole, or else merges it into the one that the cluster has. */
export class RestoredSpace implements PartWriter {
  readonly #options: SpaceOptions;
  readonly #whole: KeyWriter;
  #merging: KeyWriter | undefined;
  #keys = 0;

  constructor(options: SpaceOptions) {
    this.#options = options;
    this.#whole = new KeyWriter(options);
  }

  async add(part: SpacePart): Promise<undefined> {
    if (part.entries.length === 0 && !hasEmptySpaces(this.#options))
      throw new CollectionError('it has an expiry and no key, which needs cluster format 10');
    const whole = this.#whole;
    this.#keys += part.entries.filter(beginsKey).length;
    await whole.add(part);
    if (!part.hasMore) await whole.finish();
    if (this.#options.mergesSpaces && part.number === 1 && whole.kept > 0) this.#merging = this.#writerInto(part);
    const merging = this.#merging;
    if (merging !== undefined) for (const entry of part.entries) await merging.add(entry);
    if (part.hasMore) return;
    await merging?.finish();
    this.#options.onDone(merging?.written ?? whole.written * this.#keys, merging?.kept ?? whole.kept * this.#keys);
  }

  async discard(): Promise<void> {
    await Promise.all([this.#whole.abandon(), this.#merging?.abandon()]);
  }

  /** Each of its writes is on the condition that its keys are absent. */
  #writerInto(space: SpacePart): KeyWriter {
    return new KeyWriter({
      ...this.#options,
      space: space.key,
      unchanged: undefined,
      onKept: () => {},
      onRefused: (_place, reason, address) => this.#options.onRefusedKey(space, (address as KeyAddress).key, reason),
    });
  }
}
