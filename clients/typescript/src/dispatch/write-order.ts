import type { Link } from '../connection/link.js';

/** Size of the hash tables (192 KiB) that track writes by key. A collision costs time, but never reorders writes. */
export const BUCKETS = 16384;
/** The top bits of a hash choose the partition too. So a key that follows another of its bucket still goes to its own replica. */
const BUCKET_SHIFT: number = 32 - Math.log2(BUCKETS);
/** How many recent writes are remembered to detect a later write to the same key: 256 KiB, searched in 50 µs. */
const RECENT_WRITES_MAX = 65536;

export function bucketOf(hash: number): number {
  return hash >>> BUCKET_SHIFT;
}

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
  readonly #log: Uint32Array = new Uint32Array(RECENT_WRITES_MAX);
  #next = 0;

  /** Registers a write to a key with this hash; returns its sequence number. */
  registerWrite(hash: number): number {
    // The numbers wrap after 2^32 writes, skipping 0, which means that a write has not begun.
    this.#next = this.#next === 0xffffffff ? 1 : this.#next + 1;
    this.#last[bucketOf(hash)] = this.#next;
    this.#log[this.#next & (RECENT_WRITES_MAX - 1)] = hash;
    return this.#next;
  }

  /** Whether write number `sequence` is still the latest to the key with this hash. False if it is too old to check. */
  isLatestWrite(hash: number, sequence: number): boolean {
    if (this.#last[bucketOf(hash)] === sequence) return true;
    const later = (this.#next - sequence) >>> 0;
    if (later >= RECENT_WRITES_MAX) return false;
    for (let back = 0; back < later; back++) {
      if (this.#log[(this.#next - back) & (RECENT_WRITES_MAX - 1)] === hash >>> 0) return false;
    }
    return true;
  }

  /** Forgets all writes so far, so that none counts as the latest to its key and none is resent. */
  forgetAllWrites(): void {
    this.#last.fill(0);
    this.#next = (this.#next + RECENT_WRITES_MAX) >>> 0;
  }

  /** The connection that carries earlier writes to this key, or undefined when none is in flight. */
  linkInUse(hash: number): Link | undefined {
    const bucket = bucketOf(hash);
    return this.#inFlight[bucket] === 0 ? undefined : this.#links[bucket];
  }

  /**
   * The connection that a read must use to stay behind in-flight writes to its key. Undefined if there are none, if the
   * read is a retry, or if their node is unresponsive.
   */
  linkForRead(hash: number, attempts: number): Link | undefined {
    const link = this.linkInUse(hash);
    return link === undefined || link.isSilent || attempts > 0 ? undefined : link;
  }

  /** Records that a write to this key uses `link`. */
  bindKeyToLink(hash: number, link: Link): void {
    const bucket = bucketOf(hash);
    (this.#inFlight[bucket] as number)++;
    this.#links[bucket] = link;
  }

  /** Records that a write to the key with this hash has left its connection: answered, abandoned or rerouted. */
  unbindKeyFromLink(hash: number): void {
    const bucket = bucketOf(hash);
    if (--(this.#inFlight[bucket] as number) === 0) this.#links[bucket] = undefined;
  }
}
