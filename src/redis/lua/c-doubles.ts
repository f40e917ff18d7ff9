/** Converts between doubles and text as the C library of Redis does. */

import { FUEL_COSTS } from './fuel.js';
import type { LuaStack } from './lua-stack.js';

/** `%g` writes smaller numbers with an exponent. */
const PLAIN_MIN = 1e-4;
const PLAIN_EXPONENT_MIN = -4;
/** All the digits of a number that lies exactly halfway between two roundings, of which the lower one is even. */
const TIE_ABOVE_EVEN = /^([\d.]*[02468])\.?50*(e.*)$/;
const DECIMAL = /^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?/i;
const NOT_DECIMAL = /^[+-]?(?:0x(?:[\da-f]+\.?[\da-f]*|\.[\da-f]+)(?:p[+-]?\d+)?|inf(?:inity)?|nan(?:\(\w*\))?)/i;

/** Formats a finite number as `printf` does with `%.14g`, for a `precision` of 1 to 14 significant digits. */
export function printDouble(stack: LuaStack, value: number, precision: number): string {
  stack.lua.spend(FUEL_COSTS.decimal);
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  const magnitude = Math.abs(value);
  const shortest = `${magnitude}`;
  const isExact = shortest.length <= precision && magnitude >= PLAIN_MIN && magnitude < 1e21;
  if (!isExact) stack.lua.spend(FUEL_COSTS.roundedDecimal);
  const text = isExact ? shortest : printRounded(stack, magnitude, precision);
  return value < 0 ? `-${text}` : text;
}

function printRounded(stack: LuaStack, magnitude: number, precision: number): string {
  let rounded = magnitude.toExponential(precision - 1);
  // JavaScript rounds a tie up, and C to the even digit.
  const longer = magnitude.toExponential(precision);
  if (longer.includes('5e') && Number(longer) === magnitude) {
    stack.lua.spend(4 * FUEL_COSTS.roundedDecimal);
    const tie = TIE_ABOVE_EVEN.exec(magnitude.toExponential(60));
    if (tie !== null && longer.startsWith(tie[1])) rounded = tie[1] + tie[2];
  }
  const [digits, power] = rounded.split('e');
  const exponent = Number(power);
  if (exponent >= PLAIN_EXPONENT_MIN && exponent < precision) return `${Number(rounded)}`;
  return `${Number(digits)}e${power[0]}${power.slice(1).padStart(2, '0')}`;
}

/**
 * Pushes the number with which a text begins, as `strtod` reads it: it may be hexadecimal, `inf` or `nan`. Returns the
 * number of characters read. If that is 0, nothing is pushed.
 */
export function pushLeadingDouble(stack: LuaStack, text: string): number {
  stack.lua.spend(2 * FUEL_COSTS.decimal + text.length * FUEL_COSTS.textByte);
  const unusual = NOT_DECIMAL.exec(text)?.[0];
  if (unusual !== undefined) {
    // Lua can convert these, and JavaScript cannot.
    stack.push(unusual);
    stack.replace(-2, stack.numberAt(-1));
    return unusual.length;
  }
  const decimal = DECIMAL.exec(text)?.[0];
  if (decimal === undefined) return 0;
  stack.push(Number(decimal));
  return decimal.length;
}
