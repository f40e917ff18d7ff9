import { FRAME_HEADER_BYTES, frameOpcode, keyHash, Opcode, VERSION_HEADER_BYTES } from '@memdb/protocol';
import { hasCommands } from '../model/operation-table.js';

/** The most requests whose keys are prefetched together: 64 × 4 cache lines fill half of the processor's L1 cache. */
export const PREFETCHED_REQUESTS_MAX = 64;

/** Prefetching does not pay for fewer requests than this. */
export const PREFETCHED_REQUESTS_MIN = 4;

/** The store's interface for prefetching the keys of pipelined requests into the CPU cache. */
export interface PrefetchTarget {
  readonly hashSeed: number;
  /** Whether the store is large enough for its lookups to miss the processor's cache. */
  readonly isPrefetchWorthwhile: boolean;
  /** Prefetches the first `count` keys of `hashes` into the processor's cache, with their values if `values` is set. */
  warm(hashes: Float64Array, count: number, values: boolean): void;
}

/** Offset of the key length in a request's body, after one byte each for consistency and options. */
const KEY_LENGTH_OFFSET_IN_BODY = 2;
const KEY_OFFSET_IN_BODY = 4;
/** Of a longer batch only so many keys are prefetched, since more would push the first out of the cache. */
const PREFETCHED_ITEMS_MAX = 512;

/**
 * Hashes the keys of pipelined requests before the first is handled, and has the store prefetch them all into the
 * processor's cache. A lookup costs two to four cache misses in sequence; this way those of 64 requests overlap. It
 * only affects speed, and ignores malformed frames. Hot path: `bench -- speed` measures it.
 */
export class Lookahead {
  readonly #getPrefetchTarget: () => PrefetchTarget | undefined;
  readonly #hashes: Float64Array = new Float64Array(PREFETCHED_REQUESTS_MAX);

  constructor(replication: () => PrefetchTarget | undefined) {
    this.#getPrefetchTarget = replication;
  }

  /** Prefetches the keys of the frames in `bytes[start, end)`; returns the offset of the first frame not examined. */
  prefetch(bytes: Uint8Array, view: DataView, start: number, end: number): number {
    const replication = this.#getPrefetchTarget();
    if (replication?.isPrefetchWorthwhile !== true) return end;
    const hashes = this.#hashes;
    const { hashSeed } = replication;
    let values = false;
    let count = 0;
    let at = start;
    while (count < PREFETCHED_REQUESTS_MAX && end - at >= FRAME_HEADER_BYTES + KEY_OFFSET_IN_BODY) {
      const next = at + view.getUint32(at, true) + 4;
      if (next > end || next < at + FRAME_HEADER_BYTES) break;
      const opcode = frameOpcode(view, at);
      if (opcode === Opcode.getMany || opcode === Opcode.compareVersions) {
        if (count !== 0) break;
        this.#prefetchItems(replication, opcode === Opcode.getMany, bytes, view, at + FRAME_HEADER_BYTES, next);
        return next;
      }
      const keyOffset = keyOffsetOf(opcode);
      if (keyOffset !== 0) {
        const body = at + FRAME_HEADER_BYTES;
        const keyLength = view.getUint16(body + KEY_LENGTH_OFFSET_IN_BODY, true);
        if (body + keyOffset + keyLength > next) break;
        if (opcode !== Opcode.set && opcode !== Opcode.delete && opcode !== Opcode.contains) values = true;
        hashes[count++] = keyHash(bytes, view, body + keyOffset, keyLength, hashSeed);
      }
      at = next;
    }
    if (count >= PREFETCHED_REQUESTS_MIN) replication.warm(hashes, count, values);
    return at === start ? end : at;
  }

  /** For the body of a `getMany`, whose items begin with their key's length, or of a `compareVersions`. */
  #prefetchItems(
    replication: PrefetchTarget,
    isGetMany: boolean,
    bytes: Uint8Array,
    view: DataView,
    body: number,
    end: number,
  ): void {
    const lengthOffset = isGetMany ? 0 : KEY_LENGTH_OFFSET_IN_BODY;
    const keyOffset = isGetMany ? 2 : VERSION_HEADER_BYTES;
    let count = 0;
    let item = isGetMany ? body + KEY_OFFSET_IN_BODY : body;
    for (let left = PREFETCHED_ITEMS_MAX; left > 0 && item + keyOffset <= end; left--) {
      const key = item + keyOffset;
      item = key + view.getUint16(item + lengthOffset, true);
      if (item > end) break;
      this.#hashes[count++] = keyHash(bytes, view, key, item - key, replication.hashSeed);
      if (count < PREFETCHED_REQUESTS_MAX) continue;
      replication.warm(this.#hashes, count, isGetMany);
      count = 0;
    }
    if (count >= PREFETCHED_REQUESTS_MIN) replication.warm(this.#hashes, count, isGetMany);
  }
}

/** Where the key begins in a request's body; 0 if it is not prefetched, as in a batch of writes. */
function keyOffsetOf(opcode: number): number {
  if ((opcode >= Opcode.get && opcode <= Opcode.contains) || opcode === Opcode.cas || opcode === Opcode.change)
    return KEY_OFFSET_IN_BODY;
  if (hasCommands(opcode)) return KEY_OFFSET_IN_BODY;
  return opcode === Opcode.readVersion ? VERSION_HEADER_BYTES : 0;
}
