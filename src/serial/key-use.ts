import { SWEEP_INTERVAL_MS } from '../model/limits.js';

/** A key is idle when it was not written for this long, and has a sole writer when only one node wrote it for this long. */
const OBSERVATION_MS = 1000;
/** A sole writer has also made this many writes in a row. Several zones that share a key hardly do so by chance. */
const SOLE_WRITER_WRITES_MIN = 8;
/** Size of the table of writers, which is indexed by key hash; a power of two. */
const KEY_HASH_SLOTS = 4096;

/**
 * Tells when a serial key can move to a proposer in another zone without disturbing anybody: it is idle, or only that
 * zone writes it (docs/design/serial-keys.md#keys-move-to-the-zone-that-writes-them). Both are hints, and safety does
 * not depend on them. Hot path.
 */
export class KeyUse {
  /** The log's last LSN at each periodic check of the last `OBSERVATION_MS`, oldest first. */
  readonly #recentLastLsns: number[] = new Array(OBSERVATION_MS / SWEEP_INTERVAL_MS).fill(0);
  readonly #hashes: Uint32Array = new Uint32Array(KEY_HASH_SLOTS);
  /** For each slot, the member that forwarded the key's latest writes (0: none), since when, and how many. */
  readonly #writers: Uint16Array = new Uint16Array(KEY_HASH_SLOTS);
  readonly #sinceMs: Float64Array = new Float64Array(KEY_HASH_SLOTS);
  readonly #writes: Uint32Array = new Uint32Array(KEY_HASH_SLOTS);

  /** Called every `SWEEP_INTERVAL_MS`. */
  sweep(lastLsn: number): void {
    this.#recentLastLsns.shift();
    this.#recentLastLsns.push(lastLsn);
  }

  /** Whether the key whose newest record has this LSN is idle. */
  isIdle(lsn: number): boolean {
    return lsn <= this.#recentLastLsns[0];
  }

  /** Notes a write to the key. `writer` is the replica that forwarded it over a long link, or else 0. */
  onWrite(hash: number, writer: number, nowMs: number): void {
    const slot = hash & (KEY_HASH_SLOTS - 1);
    const isSameKey = this.#hashes[slot] === hash;
    if (isSameKey && this.#writers[slot] === writer) this.#writes[slot]++;
    else if (isSameKey || writer !== 0) {
      this.#hashes[slot] = hash;
      this.#writers[slot] = writer;
      this.#sinceMs[slot] = nowMs;
      this.#writes[slot] = 1;
    }
  }

  /** The replica in a distant zone that alone writes the key; 0 if there is none. */
  soleWriterOf(hash: number, nowMs: number): number {
    const slot = hash & (KEY_HASH_SLOTS - 1);
    const isSole = this.#writes[slot] >= SOLE_WRITER_WRITES_MIN && nowMs - this.#sinceMs[slot] >= OBSERVATION_MS;
    return isSole && this.#hashes[slot] === hash ? this.#writers[slot] : 0;
  }
}
