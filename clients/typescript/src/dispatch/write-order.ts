import type { Link } from '../connection/link.js';

/** Buckets of key hashes, 192 KiB in all. A collision may cost an extra hop or a search, but never reorders writes. */
const BUCKETS = 16384;
/** How many recent writes `isLast` can search: 256 KiB, and 50 µs for a full search. */
const LOG_LENGTH = 65536;

/**
 * Keeps writes to one key in call order, even if the program does not await them. Reads and writes use the
 * connection of unfinished earlier writes to their key. A refused write is not resent once a later write to its key was
 * called, because it would overwrite that one. Hot path: `bench -- client` watches it.
 */
export class WriteOrder {
  readonly #inFlight: Uint32Array = new Uint32Array(BUCKETS);
  readonly #links: (Link | undefined)[] = new Array(BUCKETS).fill(undefined);
  readonly #last: Uint32Array = new Uint32Array(BUCKETS);
  /** Hash of each of the latest writes, by sequence number. */
  readonly #log: Uint32Array = new Uint32Array(LOG_LENGTH);
  #next = 0;

  /** Registers a write to a key with this hash; returns its sequence number. */
  begin(hash: number): number {
    // The numbers wrap after 2^32 writes, skipping 0, which means that a write has not begun.
    this.#next = this.#next === 0xffffffff ? 1 : this.#next + 1;
    this.#last[hash & (BUCKETS - 1)] = this.#next;
    this.#log[this.#next & (LOG_LENGTH - 1)] = hash;
    return this.#next;
  }

  /** Whether no later write to this key was called. False if the write is too old to check. */
  isLast(hash: number, sequence: number): boolean {
    if (this.#last[hash & (BUCKETS - 1)] === sequence) return true;
    const later = (this.#next - sequence) >>> 0;
    if (later >= LOG_LENGTH) return false;
    for (let back = 0; back < later; back++) {
      if (this.#log[(this.#next - back) & (LOG_LENGTH - 1)] === hash >>> 0) return false;
    }
    return true;
  }

  /** Makes all writes so far too old for `isLast`. */
  forget(): void {
    this.#last.fill(0);
    this.#next = (this.#next + LOG_LENGTH) >>> 0;
  }

  /** The connection that carries earlier writes to this key, or undefined when none is in flight. */
  linkInUse(hash: number): Link | undefined {
    const bucket = hash & (BUCKETS - 1);
    return this.#inFlight[bucket] === 0 ? undefined : this.#links[bucket];
  }

  /** `linkInUse` for a read. A read need not follow those writes if it is a retry or their node is silent. */
  linkForRead(hash: number, attempts: number): Link | undefined {
    const link = this.linkInUse(hash);
    return link === undefined || link.isSilent || attempts > 0 ? undefined : link;
  }

  /** Records that a write to this key uses `link`. */
  bind(hash: number, link: Link): void {
    const bucket = hash & (BUCKETS - 1);
    (this.#inFlight[bucket] as number)++;
    this.#links[bucket] = link;
  }

  /** Undoes `bind` when the write is answered, abandoned or taken off its connection. */
  unbind(hash: number): void {
    const bucket = hash & (BUCKETS - 1);
    if (--(this.#inFlight[bucket] as number) === 0) this.#links[bucket] = undefined;
  }
}
