import type { Client, WatchEvent } from '@memdb/client';

interface Entry {
  readonly value: Promise<string | undefined>;
  /** Unix milliseconds; Infinity while it is not known, and where the value stays. */
  expiresAtMs: number;
}

/** Without any answer for so long the watch fails, and the cache is not used before it has begun again. */
const silenceMsMax = 5000;

/**
 * A cache in this process of the keys with a prefix, which needs no time to live: a watch drops each entry whose key changes. What
 * `get` gives is some milliseconds old, and five seconds at most where this process is cut off.
 */
export class Cache {
  /** Reads that went to the cluster. */
  misses = 0;
  readonly #db: Client;
  readonly #prefix: string;
  readonly #entriesMax: number;
  readonly #entries: Map<string, Entry> = new Map();
  #isWatched = false;

  constructor(db: Client, prefix: string, entriesMax = 100_000) {
    this.#db = db;
    this.#prefix = prefix;
    this.#entriesMax = entriesMax;
  }

  /** Keeps the cache right until `signal` fires or the client is closed. `onEvent` is called behind each event. */
  async follow(signal: AbortSignal, onEvent: (event: WatchEvent) => void = () => {}): Promise<void> {
    while (!signal.aborted) {
      try {
        for await (const event of this.#db.watch({
          prefix: this.#prefix,
          from: 'now',
          timeoutMs: silenceMsMax,
          signal,
        })) {
          // To forget all is quicker than to be told all, so the watch begins anew.
          if (event.kind === 'gap') throw new Error('changes may have been missed');
          if (event.key === undefined) this.#isWatched = true;
          else this.#entries.delete(event.key);
          onEvent(event);
        }
        return;
      } catch (error) {
        if (!signal.aborted && (error as { retryable?: boolean }).retryable === false) throw error;
      } finally {
        this.#isWatched = false;
        this.#entries.clear();
      }
    }
  }

  get(key: string): Promise<string | undefined> {
    const known = this.#entries.get(key);
    if (known !== undefined && known.expiresAtMs > Date.now()) return known.value;
    this.misses++;
    const version = this.#db.getVersion(key, { consistency: 'quorum' });
    const entry = { value: version.then(({ value }) => value), expiresAtMs: Number.POSITIVE_INFINITY };
    if (!this.#isWatched || !key.startsWith(this.#prefix)) return entry.value;
    // The entry is there before the read is answered: a change in between drops it, so no old value stays.
    this.#entries.set(key, entry);
    if (this.#entries.size > this.#entriesMax) this.#entries.delete(this.#entries.keys().next().value as string);
    version.then(
      ({ expiresAt }) => {
        entry.expiresAtMs = expiresAt?.getTime() ?? Number.POSITIVE_INFINITY;
      },
      () => this.#entries.delete(key),
    );
    return entry.value;
  }
}
