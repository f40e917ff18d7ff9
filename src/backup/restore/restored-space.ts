import { beginsKey, type SpacePart } from '../../migrate/entry.js';
import type { KeyAddress } from '../../migrate/key-address.js';
import { ExtraCounts } from '../../migrate/space-extras.js';
import { ExtrasMerge } from '../../migrate/target/extras-merge.js';
import { KeyWriter } from '../../migrate/target/key-writer.js';
import { requireFormat } from '../../migrate/target/space-formats.js';
import type { PartWriter, WriteOptions } from '../../migrate/target/write-options.js';
import { showValue } from '../../terminal/value-text.js';

export interface SpaceOptions extends WriteOptions {
  /** A space that is kept gets the keys and extras that it lacks. */
  readonly mergesSpaces?: boolean | undefined;
  /** Called for each key or extra of a merge that the cluster refuses. */
  readonly onRefusedInSpace: (space: SpacePart, subject: string, reason: string) => void;
  /** Gets the numbers of keys that are written, and that stay as they are, and the extras that are written. */
  readonly onDone: (written: number, kept: number, extras: ExtraCounts) => void;
}

/** Writes one space of a backup as a whole, or else merges it into the one that the cluster has. */
export class RestoredSpace implements PartWriter {
  readonly #options: SpaceOptions;
  readonly #whole: KeyWriter;
  #merging: { readonly keys: KeyWriter; readonly extras: ExtrasMerge } | undefined;
  #keys = 0;
  readonly #extras: ExtraCounts = new ExtraCounts();

  constructor(options: SpaceOptions) {
    this.#options = options;
    this.#whole = new KeyWriter(options);
  }

  async add(part: SpacePart): Promise<undefined> {
    try {
      await this.#take(part);
    } catch (error) {
      await this.discard();
      throw error;
    }
  }

  async #take(part: SpacePart): Promise<void> {
    const { mergesSpaces, onDone } = this.#options;
    const whole = this.#whole;
    requireFormat(part, this.#options, true);
    this.#keys += part.entries.filter(beginsKey).length;
    this.#extras.add(ExtraCounts.of(part.extras));
    await whole.add(part);
    if (!part.hasMore) await whole.finish();
    if (mergesSpaces && part.number === 1 && whole.kept > 0) this.#beginMerge(part);
    if (this.#merging !== undefined) {
      const { keys, extras } = this.#merging;
      for (const entry of part.entries) await keys.add(entry);
      // The extras of a backup follow all its keys.
      if (!part.hasMore || part.extras.length > 0) await keys.finish();
      await extras.add(part.extras);
      if (!part.hasMore) onDone(keys.written, keys.kept, extras.written);
    } else if (!part.hasMore)
      onDone(whole.written * this.#keys, whole.kept * this.#keys, whole.written > 0 ? this.#extras : new ExtraCounts());
  }

  async discard(): Promise<void> {
    await Promise.all([this.#whole.abandon(), this.#merging?.keys.abandon()]);
  }

  /** Each write of keys is on the condition that they are absent. */
  #beginMerge(space: SpacePart): void {
    const refuse = (subject: string, reason: string): void => this.#options.onRefusedInSpace(space, subject, reason);
    const keys = new KeyWriter({
      ...this.#options,
      space: space.key,
      unchanged: undefined,
      onKept: () => {},
      onRefused: (_place, reason, address) => refuse(`the key ${showValue((address as KeyAddress).key)}`, reason),
    });
    this.#merging = { keys, extras: new ExtrasMerge(this.#options, space.key, refuse) };
  }
}
