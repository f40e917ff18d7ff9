import { MemDbError } from '@memdb/client';
import { breakLock } from '@memdb/client/tools';
import { latin1Of } from '../../model/page.js';
import type { KeyEntry } from '../entry.js';
import type { KeyAddress } from '../key-address.js';
import { ATTEMPTS_MAX, withRetries } from './attempt.js';
import type { BatchStore } from './batch-stores.js';
import { isPassing } from './settled-relay.js';
import { isItemError, reportRefusal, type WriteOptions } from './write-options.js';
import { WriteWindow, weightOf } from './write-window.js';

interface PendingWrite<Item> {
  readonly entry: Item;
  /** The key as a string, for use as a `Map` key. */
  readonly name: string;
  /** Where the item comes from, for the message about a refusal. */
  readonly place: string;
}

/** A batch ends at this weight, so some MiB are in flight, unless a single value is larger. */
const BATCH_BYTES: number = 1024 * 1024;

/**
 * Writes many keys, a few batches at a time. A write with an unknown outcome is repeated, which is safe as long as
 * no other program writes these keys meanwhile. If a key is given several times, the last value wins; with
 * `keepsExisting`, the first.
 */
export class BulkWriter<Item extends KeyEntry> {
  readonly #store: BatchStore<Item>;
  readonly #options: WriteOptions;
  #batch: PendingWrite<Item>[] = [];
  #batchBytes = 0;
  readonly #inFlight: Set<Promise<void>> = new Set();
  /** The latest batch in flight for each key. A later batch with the same key waits for it. */
  readonly #batchOfKey: Map<string, Promise<void>> = new Map();
  readonly #window: WriteWindow;
  #failure: unknown;
  written = 0;
  kept = 0;

  constructor(store: BatchStore<Item>, options: WriteOptions) {
    this.#store = store;
    this.#window = new WriteWindow(store.batchesInFlight, options);
    this.#options = options;
  }

  /** Queues a write. Waits while too many batches are in flight; rejects once any write has failed permanently. */
  async add(given: Item, place: string): Promise<void> {
    // Key and value are copied, so that they do not keep the large buffers of their source alive.
    const key = Buffer.from(given.key);
    const entry = given.kind === 'key' ? { ...given, key, value: Buffer.from(given.value) } : { ...given, key };
    this.#batch.push({ entry, name: latin1Of(entry.key, 0, entry.key.length), place });
    this.#batchBytes += weightOf(entry);
    if (this.#batch.length < this.#store.batchItems && this.#batchBytes < BATCH_BYTES) return;
    this.#sendBatch();
    while (this.#inFlight.size >= this.#window.size) await Promise.race(this.#inFlight);
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Waits until no write of this key is queued or in flight. */
  async settle(key: Uint8Array): Promise<void> {
    const name = latin1Of(key, 0, key.length);
    if (this.#batch.some((item) => item.name === name)) this.#sendBatch();
    await this.#batchOfKey.get(name);
  }

  /** Sends the last batch and waits for all writes. */
  async flush(): Promise<void> {
    this.#sendBatch();
    await Promise.all(this.#inFlight);
    if (this.#failure !== undefined) throw this.#failure;
  }

  #keep(address: KeyAddress): void {
    this.kept++;
    this.#options.onKept?.(address);
  }

  #sendBatch(): void {
    const batch = this.#batch;
    this.#batch = [];
    this.#batchBytes = 0;
    if (batch.length === 0) return;
    const earlier = new Set(batch.map(({ name }) => this.#batchOfKey.get(name)));
    const work = Promise.all(earlier)
      .then(() => (this.#failure === undefined ? this.#window.measure(() => this.#writeBatch(batch)) : undefined))
      .catch((error: unknown) => {
        this.#failure ??= error;
      })
      .finally(() => {
        this.#inFlight.delete(work);
        for (const { name } of batch) if (this.#batchOfKey.get(name) === work) this.#batchOfKey.delete(name);
      });
    this.#inFlight.add(work);
    for (const { name } of batch) this.#batchOfKey.set(name, work);
  }

  /**
   * Writes a batch. Of several values for one key, only the winner (the last, or with `keepsExisting` the first) is
   * sent; if the cluster refuses it, the runner-up is tried.
   */
  async #writeBatch(batch: readonly PendingWrite<Item>[]): Promise<void> {
    const { keepsExisting } = this.#options;
    let left = keepsExisting ? [...batch].reverse() : batch;
    while (left.length > 0) {
      const staying = new Map(left.map((item) => [item.name, item]));
      const others = staying.size === left.length ? [] : left.filter((item) => staying.get(item.name) !== item);
      const refused = await this.#writeDistinctKeys([...staying.values()]);
      left = others.filter(({ name }) => refused.has(name));
      if (keepsExisting) this.kept += others.length - left.length;
      else this.written += others.length - left.length;
    }
  }

  /** Writes items whose keys all differ. Returns the keys, as strings, that the cluster refused. */
  async #writeDistinctKeys(batch: readonly PendingWrite<Item>[]): Promise<ReadonlySet<string>> {
    const refused = new Set<string>();
    const exists = this.#options.keepsExisting ? await this.#store.exist(batch.map(({ entry }) => entry)) : [];
    let left = batch.filter((_, index) => exists[index] !== true);
    for (const [index, isThere] of exists.entries()) if (isThere) this.#keep(batch[index].entry);
    for (let attempt = 1; left.length > 0; attempt++) {
      const { beforeRetry, breaksLocks, client, timeoutMs } = this.#options;
      const errors = await this.#store
        .write(left.map(({ entry }) => entry))
        .catch((error: Error) => left.map(() => error));
      const passing = errors.find(isPassing);
      if (passing instanceof MemDbError) await beforeRetry?.(passing);
      const breaks = (error: unknown): boolean =>
        breaksLocks === true && attempt < ATTEMPTS_MAX && error instanceof MemDbError && error.code === 'wrong-type';
      // A space is no lock, and stays.
      const orStays = (error: unknown): unknown => (breaks(error) ? undefined : Promise.reject(error));
      for (const [at, { entry }] of left.entries())
        if (breaks(errors[at]))
          await withRetries(() => breakLock(client, entry.key, 'all', { timeoutMs })).catch(orStays);
      left = left.filter((item, at) => {
        const error = errors[at];
        if (error === undefined) this.written++;
        else if (error === 'kept') this.#keep(item.entry);
        else if (breaks(error)) return true;
        else if (isPassing(error) && (beforeRetry !== undefined || attempt < ATTEMPTS_MAX)) return true;
        else if (!isItemError(error)) throw error;
        else {
          reportRefusal(this.#options, item.place, error, item.entry);
          refused.add(item.name);
        }
        return false;
      });
    }
    return refused;
  }
}
