import { isDate } from 'node:util/types';
import { badArgument } from './request/failures.js';
import { SEPARATOR } from './request/part-separator.js';

/** A part of a key. Dates sort before integers, and those before strings, which sort by their code points. */
export type KeyPart = string | number | bigint | Date;

const EMPTY_STRING = '%';
/** Each is written as the highest character of its run, followed by its code. That keeps their order. */
const ESCAPED = /[\0-%:;]/g;
const LONE_SURROGATE = /\p{Surrogate}/u;
/** The letter before an integer counts its digits: up from `a`, or for a negative one down from `Z`. */
const [BEFORE_A, AFTER_Z] = ['a'.charCodeAt(0) - 1, 'Z'.charCodeAt(0) + 1];
const DIGITS_MAX = 26;

/**
 * Makes a key of strings, integers and dates. Such keys sort as their parts do, and no part can reach into another.
 *
 * @example await db.set(keyOf('order', customer, 42), 'paid');
 */
export function keyOf(...parts: readonly KeyPart[]): string {
  if (parts.length === 0) throw badArgument("a key has at least one part, as in keyOf('user', 7).");
  return parts.map(encodePart).join(SEPARATOR);
}

/**
 * Makes the prefix of all keys that have these parts and further ones.
 *
 * @example for await (const { value } of db.range({ prefix: prefixOf('order', customer) })) …
 */
export function prefixOf(...parts: readonly KeyPart[]): string {
  return keyOf(...parts) + SEPARATOR;
}

/**
 * Takes a key or a prefix apart. An integer comes as a number, or as a bigint if no number holds it exactly. Throws MemDbError for
 * text that `keyOf` and `prefixOf` do not make.
 *
 * @example const [, customer, number] = partsOf(key);
 */
export function partsOf(key: string): KeyPart[] {
  if (typeof key !== 'string') throw badArgument(`partsOf takes a key as a string, not ${typeof key}.`);
  const texts = (key.endsWith(SEPARATOR) ? key.slice(0, -SEPARATOR.length) : key).split(SEPARATOR);
  return texts.map((text) => {
    const part = decodePart(text);
    if (part !== undefined && encodePart(part) === text) return part;
    throw badArgument(`${JSON.stringify(key)} is no key that keyOf has made.`);
  });
}

function encodePart(part: KeyPart): string {
  if (typeof part === 'string') return encodeString(part);
  if (typeof part === 'bigint' || Number.isSafeInteger(part)) return encodeInteger(BigInt(part as number | bigint));
  if (isDate(part)) return encodeDate(part);
  if (Array.isArray(part)) throw badArgument('the parts of a key are arguments of their own: write keyOf(...parts).');
  const given = typeof part === 'number' || part === null ? part : typeof part;
  throw badArgument(`a part of a key is a string, a safe integer, a bigint or a Date, not ${given}.`);
}

function encodeString(text: string): string {
  if (LONE_SURROGATE.test(text))
    throw badArgument('a part of a key has half of a surrogate pair, which UTF-8 cannot hold.');
  const escapeOf = (one: string): string =>
    (one <= '%' ? '%' : ';') + one.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0');
  return text.replace(ESCAPED, escapeOf) || EMPTY_STRING;
}

function encodeInteger(integer: bigint): string {
  const digits = `${integer < 0n ? -integer : integer}`;
  if (digits.length > DIGITS_MAX) throw badArgument(`an integer in a key has at most ${DIGITS_MAX} digits.`);
  return integer < 0n
    ? `#${String.fromCharCode(AFTER_Z - digits.length)}${complementOf(digits)}`
    : `#${String.fromCharCode(BEFORE_A + digits.length)}${digits}`;
}

function encodeDate(date: Date): string {
  const year = date.getUTCFullYear();
  if (year >= 0 && year <= 9999) return `#${date.toISOString().replaceAll(':', '.')}`;
  throw badArgument('a date in a key must be valid, and lie in the years 0 to 9999.');
}

/** The caller checks the result by encoding it. */
function decodePart(text: string): KeyPart | undefined {
  if (text === EMPTY_STRING) return '';
  if (!text.startsWith('#'))
    return text.replace(/[%;]([0-9A-F]{2})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
  if (/^#[A-Za-z]\d{1,26}$/.test(text)) {
    const integer = text < '#a' ? -BigInt(complementOf(text.slice(2))) : BigInt(text.slice(2));
    return Number.isSafeInteger(Number(integer)) ? Number(integer) : integer;
  }
  const date = new Date(text.replace(/^#(\d{4}-\d\d-\d\dT\d\d)\.(\d\d)\./, '$1:$2:'));
  return Number.isNaN(date.getTime()) ? undefined : date;
}

function complementOf(digits: string): string {
  return digits.replace(/\d/g, (digit) => `${9 - Number(digit)}`);
}
