import { FUEL_COSTS } from './fuel.js';
import type { LuaFunction, LuaStack } from './lua-stack.js';

/** Adding this rounds a number to an integer, and leaves that in the lowest bits of the double. */
const ROUNDING_OFFSET: number = 2 ** 52 + 2 ** 51;
const HEX_DIGITS_MAX = 8;
const double: DataView = new DataView(new ArrayBuffer(8));

/** Creates the global `bit`, which behaves as Lua BitOp does in Redis: all results are signed 32-bit integers. */
export function openBit(main: LuaStack): void {
  main.defineLibrary('bit', {
    tobit: unary((bits) => bits),
    bnot: unary((bits) => ~bits),
    bswap: unary((bits) => (bits << 24) | ((bits & 0xff00) << 8) | ((bits >>> 8) & 0xff00) | (bits >>> 24)),
    band: variadic((one, other) => one & other),
    bor: variadic((one, other) => one | other),
    bxor: variadic((one, other) => one ^ other),
    // Like JavaScript, the library uses the lowest five bits of the count.
    lshift: binary((bits, count) => bits << count),
    rshift: binary((bits, count) => (bits >>> count) | 0),
    arshift: binary((bits, count) => bits >> count),
    rol: binary((bits, count) => (bits << count) | (bits >>> -count)),
    ror: binary((bits, count) => (bits >>> count) | (bits << -count)),
    tohex: toHex,
  });
}

/** An argument, rounded to the nearest integer and reduced to 32 bits. */
function bitsAt(stack: LuaStack, index: number): number {
  stack.lua.spend(FUEL_COSTS.bitOperand);
  double.setFloat64(0, stack.numberArgument(index) + ROUNDING_OFFSET);
  return double.getInt32(4);
}

function unary(operation: (bits: number) => number): LuaFunction {
  return (stack) => {
    stack.push(operation(bitsAt(stack, 1)));
    return 1;
  };
}

function binary(operation: (bits: number, count: number) => number): LuaFunction {
  return (stack) => {
    stack.push(operation(bitsAt(stack, 1), bitsAt(stack, 2)));
    return 1;
  };
}

function variadic(operation: (one: number, other: number) => number): LuaFunction {
  return (stack) => {
    let result = bitsAt(stack, 1);
    // From the last, since of several bad arguments Redis reports that one.
    for (let index = stack.size; index > 1; index--) result = operation(result, bitsAt(stack, index));
    stack.push(result);
    return 1;
  };
}

/** `bit.tohex(bits, count)` gives the lowest `count` digits, in upper case if `count` is negative. */
function toHex(stack: LuaStack): number {
  stack.lua.spend(FUEL_COSTS.decimal);
  const all = (bitsAt(stack, 1) >>> 0).toString(16).padStart(HEX_DIGITS_MAX, '0');
  const count = stack.size < 2 ? HEX_DIGITS_MAX : bitsAt(stack, 2);
  const digits = all.slice(Math.max(0, HEX_DIGITS_MAX - Math.abs(count)));
  stack.push(count < 0 ? digits.toUpperCase() : digits);
  return 1;
}
