import { isDate } from 'node:util/types';
import { CLAIM_SUFFIX } from '@memdb/protocol';
import type { Instant } from './options.js';
import { badArgument } from './request/failures.js';
import { DIGITS_MAX, decodeParts, encodePart, type KeyPart, SEPARATOR } from './request/part-text.js';
import { isInstant } from './request/time.js';

export type { KeyPart };

/**
 * Makes a key of strings, integers and dates. Such keys sort as their parts do, and no part can reach into another. A
 * `Temporal.Instant` counts as the `Date` of its millisecond.
 *
 * @example await db.set(keyOf('order', customer, 42), 'paid');
 */
export function keyOf(...parts: readonly (KeyPart | Instant)[]): string {
  if (parts.length === 0) throw badArgument("a key has at least one part, as in keyOf('user', 7).");
  return parts.length === 1 ? checkedText(parts[0] as KeyPart) : parts.map(checkedText).join(SEPARATOR);
}

/**
 * Makes the prefix of all keys that have these parts and further ones.
 *
 * @example for await (const { value } of db.range({ prefix: prefixOf('order', customer) })) …
 */
export function prefixOf(...parts: readonly (KeyPart | Instant)[]): string {
  return keyOf(...parts) + SEPARATOR;
}

/**
 * Takes a key or a prefix apart. An integer comes as a number, or as a bigint if no number holds it exactly. Throws MemDbError for
 * text that `keyOf` and `prefixOf` do not make. The key of a `claimPeriod` has the parts of its name.
 *
 * @example const [, customer, number] = partsOf(key);
 */
export function partsOf(key: string): KeyPart[] {
  if (typeof key !== 'string') throw badArgument(`partsOf takes a key as a string, not ${typeof key}.`);
  const parts =
    decodeParts(key) ?? (key.endsWith(CLAIM_SUFFIX) ? decodeParts(key.slice(0, -CLAIM_SUFFIX.length)) : undefined);
  if (parts === undefined) throw badArgument(`${JSON.stringify(key)} is no key that keyOf has made.`);
  return parts;
}

function checkedText(given: KeyPart | Instant): string {
  const part = isInstant(given) ? new Date(given.epochMilliseconds) : given;
  if (Array.isArray(part)) throw badArgument('the parts of a key are arguments of their own: write keyOf(...parts).');
  if (typeof part !== 'string' && typeof part !== 'bigint' && !Number.isSafeInteger(part) && !isDate(part)) {
    const given = typeof part === 'number' || part === null ? part : typeof part;
    throw badArgument(
      `a part of a key is a string, a safe integer, a bigint, a Date or a Temporal.Instant, not ${given}.`,
    );
  }
  const text = encodePart(part);
  if (text !== undefined) return text;
  if (isDate(part)) throw badArgument('a date in a key must be valid, and lie in the years 0 to 9999.');
  if (typeof part !== 'string') throw badArgument(`an integer in a key has at most ${DIGITS_MAX} digits.`);
  throw badArgument('a part of a key has half of a surrogate pair, which UTF-8 cannot hold.');
}
