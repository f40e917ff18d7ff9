import { BulkWriter, type BulkWriterOptions } from './bulk-writer.js';
import { CollectionWriter } from './collection-writer.js';
import type { KeyEntry } from './entry.js';

/** Writes strings and collections. The entries of one key take effect in their order, whatever their types are. */
export class KeyWriter {
  readonly #strings: BulkWriter;
  readonly #collections: CollectionWriter;
  readonly #options: BulkWriterOptions;
  /** The writer of each atomic database, by its number. */
  readonly #atomic: Map<number, CollectionWriter> = new Map();
  /** The one that got the last entry, or `#collections`. Only it may be waiting for a part. */
  #current: CollectionWriter;

  constructor(options: BulkWriterOptions) {
    this.#strings = new BulkWriter(options);
    this.#collections = new CollectionWriter(options);
    this.#current = this.#collections;
    this.#options = options;
  }

  get written(): number {
    return this.#writers.reduce((sum, { written }) => sum + written, 0);
  }

  get kept(): number {
    return this.#writers.reduce((sum, { kept }) => sum + kept, 0);
  }

  get #writers(): readonly (BulkWriter | CollectionWriter)[] {
    return [this.#strings, this.#collections, ...this.#atomic.values()];
  }

  /** Waits while too much is in flight; rejects once any write has failed permanently. */
  async add(entry: KeyEntry, place = ''): Promise<void> {
    const writer = this.#writerOf(entry.database);
    if (writer !== this.#current) await this.#current.refuseUnfinished();
    this.#current = writer;
    if (entry.database !== undefined)
      return entry.kind === 'key' ? writer.addString(entry, place) : writer.add(entry, place);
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

  #writerOf(database: number | undefined): CollectionWriter {
    if (database === undefined) return this.#collections;
    const writer = this.#atomic.get(database) ?? new CollectionWriter(this.#options, { database });
    this.#atomic.set(database, writer);
    return writer;
  }

  /** Waits for all writes. */
  async finish(): Promise<void> {
    for (const writer of this.#writers) await writer.finish();
  }
}
