// How the parts of a key are written. The dashboard runs this in a browser, so it imports nothing.

/** A part of a key. Dates sort before integers, and those before strings, which sort by their code points. */
export type KeyPart = string | number | bigint | Date;

/**
 * Stands between two parts of a key (docs/reference/ranges.md#keys-with-parts). Its `#` is below all that a string may go on with, so `a` comes
 * before `a0`. Its `:` ends a folder and a scope.
 */
export const SEPARATOR = '#:';
export const DIGITS_MAX = 26;

const EMPTY_STRING = '%';
/** Each is written as the highest character of its run, followed by its code. That keeps their order. */
const ESCAPED = /[\0-%:;]/g;
const LONE_SURROGATE = /\p{Surrogate}/u;
/** The letter before an integer counts its digits: up from `a`, or for a negative one down from `Z`. */
const [BEFORE_A, AFTER_Z] = ['a'.charCodeAt(0) - 1, 'Z'.charCodeAt(0) + 1];

/** A number must be a safe integer. Undefined for a string with half of a surrogate pair, an integer with too many digits, and a date outside the years 0 to 9999. */
export function encodePart(part: KeyPart): string | undefined {
  if (typeof part === 'string') return encodeString(part);
  if (typeof part !== 'object') return encodeInteger(part);
  const year = part.getUTCFullYear();
  return year >= 0 && year <= 9999 ? encodeIsoDate(part.toISOString()) : undefined;
}

/** Also takes the beginning of a date, and then gives the beginning of its text. */
export function encodeIsoDate(date: string): string {
  return `#${date.replaceAll(':', '.')}`;
}

/** The parts of a key or prefix. Undefined for text that `encodePart` and `SEPARATOR` do not make. */
export function decodeParts(key: string): KeyPart[] | undefined {
  const parts: KeyPart[] = [];
  for (const text of (key.endsWith(SEPARATOR) ? key.slice(0, -SEPARATOR.length) : key).split(SEPARATOR)) {
    const part = decodePart(text);
    if (part === undefined) return undefined;
    parts.push(part);
  }
  return parts;
}

/** Undefined for text that `encodePart` does not make. Hot path. */
export function decodePart(text: string): KeyPart | undefined {
  const part = guessPart(text);
  return part !== undefined && encodePart(part) === text ? part : undefined;
}

function encodeString(text: string): string | undefined {
  if (LONE_SURROGATE.test(text)) return undefined;
  const escapeOf = (one: string): string =>
    (one <= '%' ? '%' : ';') + one.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0');
  return text.replace(ESCAPED, escapeOf) || EMPTY_STRING;
}

function encodeInteger(integer: number | bigint): string | undefined {
  const digits = `${integer < 0 ? -integer : integer}`;
  if (digits.length > DIGITS_MAX) return undefined;
  return integer < 0
    ? `#${String.fromCharCode(AFTER_Z - digits.length)}${complementOf(digits)}`
    : `#${String.fromCharCode(BEFORE_A + digits.length)}${digits}`;
}

/** The caller checks the result by encoding it. */
function guessPart(text: string): KeyPart | undefined {
  if (text === EMPTY_STRING) return '';
  if (!text.startsWith('#'))
    return text.replace(/[%;]([0-9A-F]{2})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));
  if (/^#[A-Za-z]\d{1,26}$/.test(text)) {
    const digits = text.charCodeAt(1) < AFTER_Z ? `-${complementOf(text.slice(2))}` : text.slice(2);
    const integer = Number(digits);
    return Number.isSafeInteger(integer) ? integer : BigInt(digits);
  }
  const date = new Date(text.replace(/^#(\d{4}-\d\d-\d\dT\d\d)\.(\d\d)\./, '$1:$2:'));
  return Number.isNaN(date.getTime()) ? undefined : date;
}

function complementOf(digits: string): string {
  return digits.replace(/\d/g, (digit) => `${9 - Number(digit)}`);
}
