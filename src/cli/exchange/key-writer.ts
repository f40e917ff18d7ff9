import { BulkWriter, type BulkWriterOptions } from './bulk-writer.js';
import { CollectionWriter } from './collection-writer.js';
import type { KeyEntry } from './entry.js';

/** Writes strings and collections. The entries of one key take effect in their order, whatever their types are. */
export class KeyWriter {
  readonly #strings: BulkWriter;
  readonly #collections: CollectionWriter;

  constructor(options: BulkWriterOptions) {
    this.#strings = new BulkWriter(options);
    this.#collections = new CollectionWriter(options);
  }

  get written(): number {
    return this.#strings.written + this.#collections.written;
  }

  get kept(): number {
    return this.#strings.kept + this.#collections.kept;
  }

  /** Waits while too much is in flight; rejects once any write has failed permanently. */
  async add(entry: KeyEntry, place = ''): Promise<void> {
    if (entry.kind === 'collection') {
      await this.#strings.settle(entry.key);
      return this.#collections.add(entry, place);
    }
    if (!this.#collections.isIdle) {
      await this.#collections.refuseUnfinished();
      await this.#collections.settle(entry.key);
    }
    return this.#strings.add(entry.key, entry.value, entry.expiresAtMs, place, entry.isRelative);
  }

  /** Waits for all writes. */
  async finish(): Promise<void> {
    await this.#strings.finish();
    await this.#collections.finish();
  }
}
