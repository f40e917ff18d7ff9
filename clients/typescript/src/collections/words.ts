import { checkedName, comparedValue, isIterableObject, ownValue } from '../calls/arguments.js';
import type { Value } from '../options.js';
import { badArgument, shownArgument } from '../request/failures.js';
import { isBytes } from '../request/text.js';

// Turns the arguments of a call into the words of a Redis command. Each function throws MemDbError for a bad one.

/** One element, or several. A string or a `Uint8Array` is one element. */
export type Values = Value | Iterable<Value>;

export function valueWords(values: Values): Value[] {
  return isBytes(values) || !isIterableObject(values) ? [values] : [...values];
}

export function indexWord(name: string, index: number): string {
  if (Number.isSafeInteger(index)) return `${index}`;
  throw badArgument(`${name} must be a whole number, not ${shownArgument(index)}; -1 is the last element.`);
}

export function countWord(name: string, count: number): string {
  if (Number.isSafeInteger(count) && count >= 0) return `${count}`;
  throw badArgument(`${name} must be a whole number from 0 up, not ${shownArgument(count)}.`);
}

export function scoreWord(name: string, score: number): string {
  if (typeof score === 'number' && !Number.isNaN(score)) return `${score}`;
  throw badArgument(`${name} must be a number, not ${typeof score === 'number' ? 'NaN' : typeof score}.`);
}

export function amountWord(amount: bigint): string {
  if (typeof amount !== 'bigint') throw badArgument(`an amount is a bigint, not ${typeof amount}: write 1n, not 1.`);
  if (BigInt.asIntN(64, amount) !== amount) throw badArgument(`the amount ${amount} does not fit into 64 bits.`);
  return `${amount}`;
}

/** A copy of the word at `at` of a command, whose key is left out. All words are names, except the values of lists and hashes. Hot path. */
export function ownWord(command: readonly Value[], at: number): Value {
  const verb = command[0];
  const word = command[at] as Value;
  if (verb === 'lrem') return comparedValue(word);
  const isValue =
    verb === 'lpush' || verb === 'rpush' || verb === 'lset' || (at % 2 === 0 && (verb === 'hset' || verb === 'hsetnx'));
  return ownValue(isValue ? word : checkedName(word));
}
