/**
 * The integers of C on x86-64, where Redis mostly runs. C does not define the conversion of a number that does not fit,
 * so these functions do what that processor does.
 */
import { INTEGER_MIN } from '../commands/core/arguments.js';

const UNSIGNED_MAX: bigint = 2n ** 64n - 1n;

/** Emulates C's `(long) value` on x86-64: drops the fraction, and gives the minimum 64-bit integer on overflow. */
export function toLong(value: number): bigint {
  return Math.abs(value) < 2 ** 63 ? BigInt(Math.trunc(value)) : INTEGER_MIN;
}

/** Emulates C's `(int) (long) value` on x86-64, which keeps the lower 32 bits. */
export function toInt(value: number): number {
  return Math.abs(value) < 2 ** 63 ? value | 0 : 0;
}

/** Emulates C's cast of a double to `unsigned long` on x86-64. */
export function toUnsigned(value: number): bigint {
  if (value >= 2 ** 64) return 0n;
  return BigInt.asUintN(64, value >= 2 ** 63 ? BigInt(value) : toLong(value));
}

/** A directive of `printf`, such as `%-8.3d`. */
export interface Directive {
  readonly flags: string;
  readonly width: number;
  readonly precision: number | undefined;
  readonly conversion: string;
}

/** The integer conversions of `printf` (`%d`, `%x` etc.), each with its numeric base. */
export const INTEGER_BASES: ReadonlyMap<string, number> = new Map(
  Object.entries({ d: 10, i: 10, u: 10, o: 8, x: 16, X: 16 }),
);

/** Formats a number as C's `printf` does for a 64-bit integer directive, such as `%5d` or `%x`. */
export function printInteger({ flags, width, precision, conversion }: Directive, value: number): string {
  const isSigned = conversion === 'd' || conversion === 'i';
  const whole = isSigned ? toLong(value) : toUnsigned(value);
  const magnitude = whole < 0n ? -whole : whole;
  // Zero is printed only as padding up to the precision.
  let digits = (whole === 0n ? '' : magnitude.toString(INTEGER_BASES.get(conversion))).padStart(precision ?? 1, '0');
  let prefix = '';
  if (isSigned) prefix = whole < 0n ? '-' : (['+', ' '].find((sign) => flags.includes(sign)) ?? '');
  else if (flags.includes('#') && conversion === 'o' && !digits.startsWith('0')) digits = `0${digits}`;
  else if (flags.includes('#') && conversion.toLowerCase() === 'x' && whole !== 0n) prefix = '0x';
  const fillsWithZeros = flags.includes('0') && !flags.includes('-') && precision === undefined;
  const text = prefix + (fillsWithZeros ? digits.padStart(width - prefix.length, '0') : digits);
  const padded = flags.includes('-') ? text.padEnd(width) : text.padStart(width);
  return conversion === 'X' ? padded.toUpperCase() : padded;
}

/** `strtoul` of a text that is known to be a number in this base, perhaps with spaces around it. */
export function parseUnsigned(text: string, base: number): bigint {
  const signed = text.trim();
  let value = 0n;
  for (const digit of signed.replace(base === 16 ? /^[+-]?(0x)?0*/i : /^[+-]?0*/, '')) {
    value = value * BigInt(base) + BigInt(Number.parseInt(digit, base));
    if (value > UNSIGNED_MAX) return UNSIGNED_MAX;
  }
  return signed.startsWith('-') ? BigInt.asUintN(64, -value) : value;
}
