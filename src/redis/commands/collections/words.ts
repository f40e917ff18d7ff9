import { numberOf } from '../core/arguments.js';
import { RedisError } from '../core/reply.js';

/** Parsers for the arguments of commands on collections. Each throws RedisError. */

export const NOT_POSITIVE = 'ERR value is out of range, must be positive';

export function numberAtLeast(least: number, word: string, problem: string): number {
  const number = numberOf(word, problem);
  if (number < least) throw new RedisError(problem);
  return number;
}

/** A signed 64-bit integer that can be negated. */
export function negatableNumberOf(word: string): number {
  if (word !== '-9223372036854775808') return numberOf(word);
  throw new RedisError('ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807');
}

/** The ranks `[from, to)` of the indexes `first` to `last`. A negative index counts from the end. */
export function ranksOf(first: number, last: number, count: number): readonly [from: number, to: number] {
  const from = Math.max(0, first < 0 ? first + count : first);
  const to = Math.min(count, (last < 0 ? last + count : last) + 1);
  return from < to ? [from, to] : [0, 0];
}

/** A count that is stored, and so must be exact. */
export function storedCountOf(word: string, problem?: string): number {
  const count = numberOf(word, problem);
  if (count > Number.MAX_SAFE_INTEGER) throw new RedisError('ERR value is out of range, must be below 2^53');
  return count;
}
