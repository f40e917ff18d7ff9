import type { CounterEntryList, CounterParts } from '@memdb/protocol';
import { addToPart } from '@memdb/protocol';

const TWO_32 = 4294967296;
const INT64_HIGH_WORD_LIMIT: number = 2 ** 31;

/**
 * The value of a counter: what its entries added, less what they subtracted, plus its register. It may leave the signed
 * 64-bit range. To avoid bigints, the 32-bit halves are summed separately, which is exact for two million entries.
 *
 * ```ts
 * sum.setToSumOf(entries, wallMs);
 * if (!sum.canAdd(amountHigh, amountLow, subtracts)) refuse();
 * ```
 */
export class CounterSum {
  /** The upper part of the computed sum, which equals `high` × 2^32 + `low`, with `low` from 0 to 2^32 - 1. */
  high = 0;
  low = 0;

  clear(): void {
    this.high = this.low = 0;
  }

  /** Sets this sum to what a counter's entries count at `wallMs`. The list must have no entry that its removal has ended. */
  setToSumOf(entries: CounterEntryList, wallMs: number): void {
    let high = 0;
    let low = 0;
    for (let index = 0; index < entries.count; index++) {
      const weight = weightOf(entries, index, wallMs);
      high += weight * (entries.addedHigh(index) - entries.subtractedHigh(index));
      low += weight * (entries.addedLow(index) - entries.subtractedLow(index));
    }
    this.#setHalvesWithCarry(high, low);
  }

  /** Adds the signed 64-bit number `high` × 2^32 + `low` to this sum. Used for the Paxos-managed part of a counter. */
  addInt64(high: number, low: number): void {
    this.#setHalvesWithCarry(this.high + high, this.low + low);
  }

  /** Whether the value fits into a signed 64-bit integer. */
  get isInRange(): boolean {
    return this.high >= -INT64_HIGH_WORD_LIMIT && this.high < INT64_HIGH_WORD_LIMIT;
  }

  /**
   * Whether adding or subtracting an amount (0 to 2^63) keeps the sum within the signed 64-bit range, or moves an
   * overflowed sum back towards that range.
   */
  canAdd(amountHigh: number, amountLow: number, subtracts: boolean): boolean {
    const sign = subtracts ? -1 : 1;
    const high = this.high + sign * amountHigh + Math.floor((this.low + sign * amountLow) / TWO_32);
    return subtracts ? high >= -INT64_HIGH_WORD_LIMIT : high < INT64_HIGH_WORD_LIMIT;
  }

  /** Writes the sum at offset `at`, as a signed 64-bit integer. The caller has checked `isInRange`. */
  write(view: DataView, at: number): void {
    view.setUint32(at, this.low, true);
    view.setInt32(at + 4, this.high, true);
  }

  #setHalvesWithCarry(high: number, low: number): void {
    const carry = Math.floor(low / TWO_32);
    this.high = high + carry;
    this.low = low - carry * TWO_32;
  }
}

/** 1 for an entry that has not expired, -1 for the removal of an earlier state of it, and otherwise 0. Hot path. */
function weightOf(entries: CounterEntryList, index: number, wallMs: number): number {
  if (entries.hasExpired(index, wallMs)) return 0;
  if (!entries.isRemoval(index)) return 1;
  const entry = entries.counterpartOf(index);
  return entry !== -1 && entries.expiresAtMs(entry) === entries.expiresAtMs(index) ? -1 : 0;
}

/** Like `CounterSum.setToSumOf`, for each expiry. It leaves out the entries that are no newer than the Lamport counter `since`. */
export function partsOfEntries(entries: CounterEntryList, wallMs: number): CounterParts {
  const parts: CounterParts = new Map();
  for (let index = 0; index < entries.count; index++) {
    const weight = weightOf(entries, index, wallMs);
    if (weight === 0) continue;
    const high = BigInt(entries.addedHigh(index) - entries.subtractedHigh(index));
    const sum = (high << 32n) + BigInt(entries.addedLow(index) - entries.subtractedLow(index));
    addToPart(parts, entries.expiresAtMs(index), BigInt(weight) * sum);
  }
  return parts;
}

/**
 * Adds an amount to the total of additions (or of subtractions) of the counter entry at `index`, and sets the entry's
 * Lamport timestamp to `counter`. Returns false, and changes nothing, if the total would exceed 64 bits.
 */
export function addToEntry(
  entries: CounterEntryList,
  index: number,
  counter: number,
  amountHigh: number,
  amountLow: number,
  subtracts: boolean,
): boolean {
  const low = (subtracts ? entries.subtractedLow(index) : entries.addedLow(index)) + amountLow;
  const carry = low >= TWO_32 ? 1 : 0;
  const high = (subtracts ? entries.subtractedHigh(index) : entries.addedHigh(index)) + amountHigh + carry;
  if (high >= TWO_32) return false;
  const rest = low - carry * TWO_32;
  if (subtracts) entries.set(index, counter, entries.addedHigh(index), entries.addedLow(index), high, rest);
  else entries.set(index, counter, high, rest, entries.subtractedHigh(index), entries.subtractedLow(index));
  return true;
}
