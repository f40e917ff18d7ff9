import type { Client, MemDbError } from '@memdb/client';
import { lifetimeUntil } from '@memdb/protocol';
import { latin1 } from '../../terminal/value-text.js';
import { ATTEMPTS_MAX } from './attempt.js';

interface PendingWrite {
  readonly key: Uint8Array;
  /** The key as a string, for use as a `Map` key. */
  readonly name: string;
  readonly value: Uint8Array;
  /** Expiry time in Unix milliseconds; undefined for a value that does not expire. */
  readonly expiresAtMs: number | undefined;
  /** True if the source gave a time to live, so `expiresAtMs` was computed from the clock of this process. */
  readonly isRelative: boolean;
  /** Where the item comes from, for the message about a refusal. */
  readonly place: string;
}

export interface BulkWriterOptions {
  readonly client: Client;
  /** If true, keys that already exist in the cluster are not overwritten. */
  readonly keepsExisting: boolean;
  /** Timeout of each request, in milliseconds. */
  readonly timeoutMs: number;
  /** Returns the current Unix time in milliseconds. */
  readonly nowMs: () => number;
  /** Called for an item that the cluster refuses, such as an oversized one. If unset, a refusal fails the writer. */
  readonly onRefused?: (place: string, reason: string) => void;
}

/** Maximum items per batch. With the next two limits, about 8 MiB are in flight, unless a single value is larger. */
const BATCH_ITEMS = 256;
const BATCH_BYTES: number = 1024 * 1024;
const BATCHES_IN_FLIGHT = 8;
/** Errors that concern one item, not the cluster. */
export const ITEM_ERRORS: ReadonlySet<string> = new Set([
  'bad-request',
  'key-empty',
  'key-too-large',
  'value-too-large',
]);

/**
 * Writes many keys, a few batches at a time. A write with an unknown outcome is repeated, which is safe as long as no
 * other program writes these keys meanwhile. If a key is given several times, the last value wins; with
 * `keepsExisting`, the first.
 */
export class BulkWriter {
  readonly #options: BulkWriterOptions;
  #batch: PendingWrite[] = [];
  #batchBytes = 0;
  readonly #inFlight: Set<Promise<void>> = new Set();
  /** The latest batch in flight for each key. A later batch with the same key waits for it. */
  readonly #batchOfKey: Map<string, Promise<void>> = new Map();
  #failure: unknown;
  written = 0;
  kept = 0;

  constructor(options: BulkWriterOptions) {
    this.#options = options;
  }

  /**
   * Queues a write, copying key and value. Waits while too many batches are in flight; rejects once any write has
   * failed permanently.
   */
  async add(
    key: Uint8Array,
    value: Uint8Array,
    expiresAtMs: number | undefined,
    place = '',
    isRelative = false,
  ): Promise<void> {
    this.#batch.push({
      key: Uint8Array.from(key),
      name: latin1(key),
      value: Uint8Array.from(value),
      expiresAtMs,
      isRelative,
      place,
    });
    this.#batchBytes += key.length + value.length;
    if (this.#batch.length < BATCH_ITEMS && this.#batchBytes < BATCH_BYTES) return;
    this.#sendBatch();
    while (this.#inFlight.size >= BATCHES_IN_FLIGHT) await Promise.race(this.#inFlight);
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Waits until no write of this key is queued or in flight. */
  async settle(key: Uint8Array): Promise<void> {
    const name = latin1(key);
    if (this.#batch.some((item) => item.name === name)) this.#sendBatch();
    await this.#batchOfKey.get(name);
  }

  /** Sends the last batch and waits for all writes. */
  async finish(): Promise<void> {
    this.#sendBatch();
    await Promise.all(this.#inFlight);
    if (this.#failure !== undefined) throw this.#failure;
  }

  #sendBatch(): void {
    const batch = this.#batch;
    this.#batch = [];
    this.#batchBytes = 0;
    if (batch.length === 0) return;
    const earlier = new Set(batch.map(({ name }) => this.#batchOfKey.get(name)));
    const work = Promise.all(earlier)
      .then(() => (this.#failure === undefined ? this.#writeBatch(batch) : undefined))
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
  async #writeBatch(batch: readonly PendingWrite[]): Promise<void> {
    const { keepsExisting } = this.#options;
    let left = keepsExisting ? [...batch].reverse() : batch;
    while (left.length > 0) {
      const staying = new Map(left.map((item) => [item.name, item]));
      const others = left.filter((item) => staying.get(item.name) !== item);
      const refused = await this.#writeDistinctKeys([...staying.values()]);
      left = others.filter(({ name }) => refused.has(name));
      if (keepsExisting) this.kept += others.length - left.length;
      else this.written += others.length - left.length;
    }
  }

  /** Writes items whose keys all differ. Returns the keys, as strings, that the cluster refused. */
  async #writeDistinctKeys(batch: readonly PendingWrite[]): Promise<ReadonlySet<string>> {
    const refused = new Set<string>();
    let left = this.#options.keepsExisting ? await this.#itemsWithAbsentKeys(batch) : batch;
    for (let attempt = 1; left.length > 0; attempt++) {
      const failed = await this.#tryWriteItems(left);
      this.written += left.length - failed.length;
      const again: PendingWrite[] = [];
      for (const { item, error } of failed) {
        if (error.retryable && attempt < ATTEMPTS_MAX) again.push(item);
        else if (this.#options.onRefused === undefined || !ITEM_ERRORS.has(error.code)) throw error;
        else {
          refused.add(item.name);
          this.#options.onRefused(item.place, error.message);
        }
      }
      left = again;
    }
    return refused;
  }

  async #itemsWithAbsentKeys(batch: readonly PendingWrite[]): Promise<readonly PendingWrite[]> {
    const { client, timeoutMs } = this.#options;
    const exists = await Promise.all(
      // An invalid key counts as missing, so that the write reports it as a refused item.
      batch.map(({ key }) =>
        client.contains(key, { timeoutMs, consistency: 'quorum' }).catch((error: MemDbError) => {
          if (ITEM_ERRORS.has(error.code)) return false;
          throw error;
        }),
      ),
    );
    const missing = batch.filter((_, index) => exists[index] !== true);
    this.kept += batch.length - missing.length;
    return missing;
  }

  async #tryWriteItems(items: readonly PendingWrite[]): Promise<{ item: PendingWrite; error: MemDbError }[]> {
    const { client, timeoutMs } = this.#options;
    const lasting = items.filter(({ expiresAtMs }) => expiresAtMs === undefined);
    const expiring = items.filter(({ expiresAtMs }) => expiresAtMs !== undefined);
    const [results, single] = await Promise.all([
      client.setMany(
        lasting.map(({ key, value }) => [key, value] as const),
        { timeoutMs },
      ),
      Promise.all(
        expiring.map((item) =>
          this.#setWithExpiry(item).then(
            () => undefined,
            (error: MemDbError) => error,
          ),
        ),
      ),
    ]);
    const errors = [...results.map(({ error }) => error), ...single];
    const sent = [...lasting, ...expiring];
    return errors.flatMap((error, at) => (error === undefined ? [] : { item: sent[at], error }));
  }

  #setWithExpiry({ key, value, expiresAtMs = 0, isRelative }: PendingWrite): Promise<void> {
    const { client, timeoutMs, nowMs } = this.#options;
    return client.set(key, value, { timeoutMs, ...lifetimeUntil(expiresAtMs, !isRelative, nowMs()) });
  }
}
