import { latin1Of } from '../../../model/page.js';
import { RedisError } from '../core/reply.js';
import { estimate, REGISTERS } from './registers.js';
import { mergeRuns, NO_REGISTERS_SET, raiseInRuns } from './sparse.js';

/**
 * The header is `HYLL`, the encoding, three unused bytes, and the last count as a little-endian u64, whose highest bit
 * says that it is outdated. Dense registers have six bits each, the lowest first.
 */
const MAGIC = 'HYLL';
const [DENSE, SPARSE] = [0, 1];
const [ENCODING_AT, COUNT_AT, OUTDATED_AT, HEADER_BYTES] = [4, 8, 15, 16];
const RANK_BITS = 6;
const DENSE_BYTES: number = HEADER_BYTES + (REGISTERS * RANK_BITS) / 8;
/** The default of Redis's `hll-sparse-max-bytes`. */
const SPARSE_BYTES_MAX = 3000;
const EMPTY: string = `${MAGIC}${String.fromCharCode(SPARSE)}`.padEnd(HEADER_BYTES, '\0') + NO_REGISTERS_SET;

function isSketch(start: string, length: number): boolean {
  const encoding = start.charCodeAt(ENCODING_AT);
  return (
    start.startsWith(MAGIC) &&
    (encoding === SPARSE ? length >= HEADER_BYTES : encoding === DENSE && length === DENSE_BYTES)
  );
}

/** A value without the count that Redis caches in a HyperLogLog when it reads it. Any other value is returned as it is. */
export function withoutCachedCount(value: Uint8Array): Uint8Array {
  const isCached = isSketch(latin1Of(value, 0, Math.min(value.length, HEADER_BYTES)), value.length);
  return isCached ? Uint8Array.from(value).fill(0, COUNT_AT, HEADER_BYTES) : value;
}

/** A HyperLogLog, in the bytes of Redis. Its methods throw RedisError if it is corrupt. */
export class Sketch {
  /** The header, and the registers once they are dense. */
  #bytes: Buffer;
  /** Undefined once the registers are dense. */
  #runs: string | undefined;
  /** The offsets of the bytes that have changed, some perhaps twice. Undefined unless it has been dense all along. */
  readonly changedOffsets: number[] | undefined;

  /** `stored` is undefined for an absent key. */
  constructor(stored: string = EMPTY) {
    if (!isSketch(stored, stored.length))
      throw new RedisError('WRONGTYPE Key is not a valid HyperLogLog string value.');
    const isDense = stored.charCodeAt(ENCODING_AT) === DENSE;
    this.#bytes = Buffer.from(isDense ? stored : stored.slice(0, HEADER_BYTES), 'latin1');
    this.#runs = isDense ? undefined : stored.slice(HEADER_BYTES);
    this.changedOffsets = isDense ? [] : undefined;
  }

  get text(): string {
    return this.#bytes.toString('latin1') + (this.#runs ?? '');
  }

  get isDense(): boolean {
    return this.#runs === undefined;
  }

  /** About the fuel that `raise` takes. */
  get raiseCost(): number {
    return 5 + (this.#runs?.length ?? 0) / 2;
  }

  get count(): bigint {
    const cached = this.#bytes.readBigInt64LE(COUNT_AT);
    return cached >= 0n ? cached : estimate(this.mergeInto(new Uint8Array(REGISTERS)));
  }

  /** Raises each of the registers to its rank here. */
  mergeInto(registers: Uint8Array): Uint8Array {
    if (this.#runs !== undefined) mergeRuns(this.#runs, registers);
    else for (let at = 0; at < REGISTERS; at++) registers[at] = Math.max(registers[at], this.#denseRank(at));
    return registers;
  }

  /** Returns whether the register was below `rank`. */
  raise(index: number, rank: number): boolean {
    const before = this.#runs;
    const runs = before === undefined ? undefined : raiseInRuns(before, index, rank, SPARSE_BYTES_MAX - HEADER_BYTES);
    if (runs !== undefined) {
      this.#runs = runs;
      return runs !== before;
    }
    this.makeDense();
    const old = this.#denseRank(index);
    if (old >= rank) return false;
    const at = HEADER_BYTES + ((index * RANK_BITS) >>> 3);
    const flipped = (old ^ rank) << ((index * RANK_BITS) & 7);
    this.#flip(at, flipped & 255);
    this.#flip(at + 1, flipped >>> 8);
    return true;
  }

  forgetCount(): void {
    this.#flip(OUTDATED_AT, 128 & ~this.#bytes[OUTDATED_AT]);
  }

  makeDense(): void {
    if (this.#runs === undefined) return;
    const registers = this.mergeInto(new Uint8Array(REGISTERS));
    this.#bytes = Buffer.concat([this.#bytes], DENSE_BYTES);
    this.#bytes[ENCODING_AT] = DENSE;
    this.#runs = undefined;
    for (let at = 0; at < REGISTERS; at++) this.raise(at, registers[at]);
  }

  #denseRank(index: number): number {
    const bytes = this.#bytes;
    const at = HEADER_BYTES + ((index * RANK_BITS) >>> 3);
    const shift = (index * RANK_BITS) & 7;
    return ((shift > 8 - RANK_BITS ? bytes[at] | (bytes[at + 1] << 8) : bytes[at]) >>> shift) & 63;
  }

  #flip(at: number, mask: number): void {
    if (mask === 0) return;
    this.#bytes[at] ^= mask;
    this.changedOffsets?.push(at);
  }
}
